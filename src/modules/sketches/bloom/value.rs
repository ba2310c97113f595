//! A Bloom filter as the value of a key.

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::filter::{BloomFilter, Format};
use super::layer::{Layer, ValkeyFormat};
use super::{redis, valkey};
use crate::fields::Position;
use crate::pages::Pages;

static REDIS_TYPE: ValueType = ValueType::of_module("MBbloom--");
static VALKEY_TYPE: ValueType = ValueType::of_module("bloomfltr");

pub const REDIS_LOADER: TypeLoader = TypeLoader {
    value_type: &REDIS_TYPE,
    begin: |version| (version <= redis::VERSION).then(|| Box::new(redis::Builder::new(version)) as _),
};

pub const VALKEY_LOADER: TypeLoader = TypeLoader {
    value_type: &VALKEY_TYPE,
    begin: |version| (version == valkey::VERSION).then(|| Box::new(valkey::Builder::default()) as _),
};

impl ValueBuilder for redis::Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        self.read(from).map(Module::new)
    }
}

impl ValueBuilder for valkey::Builder {
    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        self.read(from).map(Module::new)
    }
}

impl BloomFilter {
    pub(crate) fn is_valkeys(&self) -> bool {
        matches!(self.format, Format::Valkey(_))
    }

    fn bytes_beside_pages(&self) -> usize {
        let format = if self.is_valkeys() { size_class(size_of::<ValkeyFormat>()) } else { 0 };
        format + size_class(self.layers.capacity() * size_of::<Layer>())
    }
}

impl ModuleValue for BloomFilter {
    type Progress = Position;

    fn value_type(&self) -> &'static ValueType {
        if self.is_valkeys() { &VALKEY_TYPE } else { &REDIS_TYPE }
    }

    fn encoding_version(&self) -> u16 {
        if self.is_valkeys() { valkey::VERSION } else { redis::VERSION }
    }

    fn len(&self) -> usize {
        self.items() as usize
    }

    fn memory_bytes(&self) -> usize {
        self.bytes_beside_pages() + self.pages().map(Pages::memory_bytes).sum::<usize>()
    }

    fn unshared_bytes(&self) -> usize {
        self.bytes_beside_pages() + self.pages().map(Pages::unshared_bytes).sum::<usize>()
    }

    fn save(&self, position: &mut Position, out: &mut Fields<'_>) -> bool {
        match &self.format {
            Format::Redis { .. } => redis::save(self, position, out),
            Format::Valkey(format) => valkey::save(self, format, position, out),
        }
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.layers.pop_if(|layer| layer.bytes.dismantle(pages));
        self.layers.is_empty()
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.layers);
        moves.each(&mut self.layers, |layer, moves| layer.bytes.defrag(moves))
    }
}
