//! Copies the live rows of some segments to a new, sealed one. Sealing is a merge of unsorted segments.
//!
//! The new segment joins the index without live rows. The documents then move to it one by one, unless they have been
//! removed or replaced meanwhile. So the index is complete between any two steps.

mod columns;
pub mod compaction;
mod dictionaries;
pub mod policy;
mod source;

use std::mem;
use std::rc::Rc;

use seawall_search_query::work::Work;

use self::columns::ColumnMerge;
use self::dictionaries::DictionaryMerge;
use self::source::Source;
use crate::collections::bytes_of;
use crate::collections::strings::Strings;
use crate::retired::Retired;
use crate::segment::Segment;
use crate::segment::dictionary::TermKind;
use crate::slices::{copy_units, repeat};
use crate::snapshot::{Location, State};

#[derive(Debug)]
pub struct Merge {
    sources: Vec<Source>,
    target: Segment,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Rows,
    Dictionary(Box<DictionaryMerge>),
    Column(Box<ColumnMerge>),
    /// To this part. Rows are taken from the end of `sources`.
    Moving(usize),
}

impl Merge {
    pub fn new(state: &State, parts: Vec<usize>) -> Merge {
        let rows = parts.iter().map(|part| state.part(*part).live.len()).sum();
        let target = Segment {
            is_sealed: true,
            rows: Vec::with_capacity(rows),
            lengths: Vec::with_capacity(rows),
            keys: Strings::sized_for(parts.iter().map(|part| &state.segment(*part).keys)),
            ..Segment::default()
        };
        let source =
            |part| Source { part, segment: Rc::clone(&state.part(part).segment), new_rows: Vec::new() };
        Merge { sources: parts.into_iter().map(source).collect(), target, stage: Stage::Rows }
    }

    pub fn step(&mut self, state: &mut Rc<State>, retired: &mut Retired, work: &mut Work) -> bool {
        if self.sources.iter().all(|source| state.part(source.part).live.is_empty()) && !self.is_moving() {
            (0..self.sources.len()).for_each(|_| self.retire_source(Rc::make_mut(state), retired, work));
            return true;
        }
        let is_stage_done = match &mut self.stage {
            Stage::Rows => repeat(work, |work| self.copy_row(state, work)),
            Stage::Dictionary(merge) => merge.step(&self.sources, work),
            Stage::Column(merge) => merge.step(&self.sources, work),
            &mut Stage::Moving(part) => {
                return repeat(work, |work| self.move_row(Rc::make_mut(state), part, retired, work));
            }
        };
        if is_stage_done {
            self.stage = self.next_stage(state);
            work.spend(50);
        }
        false
    }

    fn is_moving(&self) -> bool {
        matches!(self.stage, Stage::Moving(_))
    }

    fn next_stage(&mut self, state: &mut Rc<State>) -> Stage {
        let dictionary = |kind| Stage::Dictionary(Box::new(DictionaryMerge::new(kind, &self.sources)));
        let next_field = match mem::replace(&mut self.stage, Stage::Rows) {
            Stage::Rows | Stage::Moving(_) => return dictionary(TermKind::Text),
            Stage::Dictionary(merge) => match merge.finish(&mut self.target) {
                TermKind::Text => return dictionary(TermKind::Tag),
                TermKind::Tag => 0,
            },
            Stage::Column(merge) => merge.finish(&mut self.target) + 1,
        };
        match ColumnMerge::first_from(next_field, &self.sources) {
            Some(merge) => Stage::Column(Box::new(merge)),
            None => Stage::Moving(Rc::make_mut(state).add_part(self.take_target())),
        }
    }

    fn take_target(&mut self) -> Segment {
        self.target.keys.shrink();
        self.target.scores.shrink_to_fit();
        self.target.columns.shrink_to_fit();
        mem::take(&mut self.target)
    }

    fn copy_row(&mut self, state: &State, work: &mut Work) -> bool {
        let Some(source) = self.sources.iter_mut().find(|it| it.new_rows.len() < it.segment.rows.len())
        else {
            return true;
        };
        let (segment, row) = (&source.segment, source.new_rows.len() as u16);
        let is_live = state.part(source.part).live.contains(row);
        source.new_rows.push(is_live.then_some(self.target.rows.len() as u16));
        if is_live {
            self.target.push_row(
                segment.key(row),
                *segment.row(row),
                segment.length(row),
                segment.score(row),
            );
            work.spend(3 + copy_units(segment.key(row).len()));
        }
        false
    }

    fn move_row(&mut self, state: &mut State, part: usize, retired: &mut Retired, work: &mut Work) -> bool {
        let Some(source) = self.sources.last_mut() else { return true };
        match source.new_rows.pop() {
            Some(Some(row)) => {
                let from = Location::new(source.part, source.new_rows.len() as u16);
                move_document(state, from, Location::new(part, row), work);
            }
            Some(None) => {}
            None => self.retire_source(state, retired, work),
        }
        false
    }

    fn retire_source(&mut self, state: &mut State, retired: &mut Retired, work: &mut Work) {
        if let Some(part) = self.sources.pop().map(|it| it.part) {
            retired.add(state.remove_part(part), work);
        }
    }

    /// What the end of the merge frees, if the new segment is as large as its sources.
    pub fn transient_bytes(&self) -> usize {
        let replaced = self.sources.iter().filter(|_| self.is_moving()).map(|it| it.segment.memory_bytes());
        self.memory_bytes() + replaced.sum::<usize>()
    }

    pub fn memory_bytes(&self) -> usize {
        let stage_bytes = match &self.stage {
            Stage::Dictionary(merge) => merge.memory_bytes(),
            Stage::Column(merge) => merge.memory_bytes(),
            Stage::Rows | Stage::Moving(_) => 0,
        };
        let source_bytes: usize = self.sources.iter().map(|it| bytes_of(&it.new_rows)).sum();
        self.target.memory_bytes() + stage_bytes + source_bytes
    }
}

fn move_document(state: &mut State, from: Location, to: Location, work: &mut Work) {
    if !state.part(from.part()).live.contains(from.row) {
        return state.count_dead(to);
    }
    let doc = state.segment(to.part()).row(to.row).doc;
    work.spend(3 + copy_units(state.locations.shared_bytes(doc as usize)));
    state.mark_dead(from);
    state.mark_live(to);
}
