//! A count-min sketch as the value of a key, and its fields in RDB files.

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};
use seawall_data::types::{Movable, Moves};

use super::sketch::CountMinSketch;
use crate::fields::{ArrivingString, Position, narrow, once};

static TYPE: ValueType = ValueType::of_module("CMSk-TYPE");
const VERSION: u16 = 0;

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| (version == VERSION).then(|| Box::new(Builder::default()) as _),
};

#[derive(Debug, Default)]
struct Builder {
    head: Option<(usize, usize, u64)>,
    counters: ArrivingString,
}

impl ValueBuilder for Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        let (width, depth, total) =
            once(&mut self.head, from, |from| Some((narrow(from)?, narrow(from)?, from.unsigned()?)))?;
        let bytes = CountMinSketch::bytes_for(width as u64, depth as u64)?;
        self.counters.go_on(from)?;
        let (_, counters) = self.counters.take()?;
        (counters.len() as u64 == bytes)
            .then(|| Module::new(CountMinSketch { width, depth, total, counters }))
    }
}

impl ModuleValue for CountMinSketch {
    type Progress = Position;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        VERSION
    }

    fn len(&self) -> usize {
        self.width * self.depth
    }

    fn memory_bytes(&self) -> usize {
        self.counters.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.counters.unshared_bytes()
    }

    fn save(&self, position: &mut Position, out: &mut Fields<'_>) -> bool {
        if position.is_at_start() {
            [self.width as u64, self.depth as u64, self.total].into_iter().for_each(|it| out.unsigned(it));
        }
        position.save_string(&[], &self.counters, out)
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.counters.dismantle(pages)
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.counters.defrag(moves)
    }
}
