//! A vector set as the keyspace sees it.

use std::cell::Cell;
use std::rc::Rc;

use seawall_base::tuned;
use seawall_base::work::SLICE_UNITS;
use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::pages::Page;
use seawall_data::types::module::{DigestSum, Fields, Module, ModuleValue, ValueType};
use seawall_data::types::{Movable, Moves};

use super::contents::Contents;
use super::load::Loading;
use super::metered::{Allowance, BYTES_PER_UNIT};
use super::save::Progress;
use crate::hnsw::{Node, Space};
use crate::vectors::Parts;

static TYPE: ValueType = ValueType::of_module("vectorset");

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| (version == 0).then(|| Box::new(Loading::default()) as Box<dyn ValueBuilder>),
};

/// After this much work on a set, about two milliseconds, a pipeline lets other clients run.
const TURN_WORK_BYTES: usize = 16 * 1024 * 1024;

/// A vector set. A clone costs nothing until one of the two changes, which then copies the tables of pages.
#[derive(Clone, Debug)]
pub struct VectorSet {
    contents: Rc<Contents>,
    /// The work since other clients have last had a turn. It is no part of the data.
    turn_work_bytes: Cell<usize>,
}

impl VectorSet {
    pub(crate) fn new(contents: Contents) -> VectorSet {
        VectorSet { contents: Rc::new(contents), turn_work_bytes: Cell::new(0) }
    }

    pub(crate) fn contents(&self) -> &Contents {
        &self.contents
    }

    pub(crate) fn contents_mut(&mut self) -> &mut Contents {
        Rc::make_mut(&mut self.contents)
    }

    /// Changes the graph within `slices` of a quarter of a millisecond, or not at all. A change that may take longer is
    /// tried on a clone.
    pub(crate) fn change_within<R>(
        &mut self,
        slices: u64,
        ef: usize,
        change: impl FnOnce(&mut Contents, &Allowance) -> R,
    ) -> Option<R> {
        let work_bytes = slices.saturating_mul((SLICE_UNITS * BYTES_PER_UNIT) as u64);
        if self.contents.change_bytes_max(ef) <= work_bytes {
            return Some(change(self.contents_mut(), &Allowance::unlimited()));
        }
        let (mut changed, allowance) = (self.contents().clone(), Allowance::of(work_bytes));
        let result = change(&mut changed, &allowance);
        (!allowance.is_spent()).then(|| self.contents = Rc::new(changed))?;
        Some(result)
    }

    /// Counts the work of a command. True if other clients should run after it.
    pub(crate) fn ends_turn(&self, work_bytes: usize) -> bool {
        let total = self.turn_work_bytes.get().saturating_add(work_bytes);
        let ends = total >= tuned!(TURN_WORK_BYTES, 1..=20_000);
        self.turn_work_bytes.set(if ends { 0 } else { total });
        ends
    }
}

impl ValueBuilder for Loading {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        self.read(from).map(|contents| Module::new(VectorSet::new(contents)))
    }
}

/// All that is saved is a function of the writes, so the default fingerprint is right.
impl ModuleValue for VectorSet {
    type Progress = Progress;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        0
    }

    fn len(&self) -> usize {
        self.contents.len()
    }

    fn memory_bytes(&self) -> usize {
        self.contents.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.contents.unshared_bytes()
    }

    fn save(&self, progress: &mut Progress, out: &mut Fields<'_>) -> bool {
        progress.save(&self.contents, out)
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.contents.free_step(&mut pages.max(1))
    }

    fn is_gone(&self) -> bool {
        self.contents.len() == 0
    }

    fn digest(&self, sum: &mut dyn DigestSum) {
        let Contents { elements, vectors, .. } = self.contents();
        let [len, dimensions] = [elements.len(), vectors.encoding().dimensions].map(|it| it.to_string());
        sum.unordered(&[len.as_bytes(), dimensions.as_bytes()]);
        for node in 0..elements.len() as Node {
            let words =
                [Parts::of(vectors.vector(node)).components, elements.name(node), elements.attribute(node)];
            sum.unordered(if words[2].is_empty() { &words[..2] } else { &words });
        }
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.contents.defrag(moves)
    }
}
