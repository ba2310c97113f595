//! A top-k sketch as the value of a key, and its fields in RDB files.
//!
//! Redis saves its heap as that stands in memory, with pointers that it ignores when it loads them. The first of them
//! holds the state of our generator.

use seawall_data::dump::{Reader, TypeLoader, ValueBuilder};
use seawall_data::types::HashKey;
use seawall_data::types::Moves;
use seawall_data::types::module::{Fields, Module, ModuleValue, ValueType};

use super::decay::Generator;
use super::heap::{Entry, Heap};
use super::sketch::{Dimensions, TopK, fingerprint_of};
use crate::fields::{ArrivingString, Position, WHOLE_BYTES_MAX, narrow, once};
use crate::pages::Pages;

static TYPE: ValueType = ValueType::of_module("TopK-TYPE");
const VERSION: u16 = 0;

/// An entry of the heap: the fingerprint, the item's length, the pointer, the count, and padding.
const ENTRY_BYTES: usize = 24;
const POINTER_OFFSET: usize = 8;
const COUNT_OFFSET: usize = 16;

pub const LOADER: TypeLoader = TypeLoader {
    value_type: &TYPE,
    begin: |version| (version == VERSION).then(|| Box::new(Builder::default()) as _),
};

#[derive(Debug, Default)]
struct Builder {
    dimensions: Option<Dimensions>,
    buckets: ArrivingString,
    table: ArrivingString,
    /// The two strings, once they are complete.
    strings: Option<(Pages, Pages)>,
    heap: Option<Heap>,
    loaded_entries: usize,
    secret: u64,
}

fn read_dimensions(from: &mut Reader<'_>) -> Option<Dimensions> {
    let (k, width, depth) = (narrow(from)?, narrow(from)?, narrow(from)?);
    Some(Dimensions { k, width, depth, decay: from.double()? }).filter(Dimensions::are_valid)
}

/// Reads the item of the entry at this offset of the table. It ends with a zero byte.
fn read_entry(from: &mut Reader<'_>, table: &Pages, at: usize) -> Option<Entry> {
    let (fingerprint, count) = (table.u32(at), table.u32(at + COUNT_OFFSET));
    let string = from.whole(Reader::string)?;
    let item = string.strip_suffix(&[0])?;
    // Only the fingerprint tells the empty item from none.
    let has_item = !item.is_empty() || fingerprint == fingerprint_of(b"");
    Some(Entry { fingerprint, count, item: has_item.then(|| item.into()) })
}

impl Builder {
    fn read_strings(&mut self, from: &mut Reader<'_>, dimensions: &Dimensions) -> Option<(Pages, Pages)> {
        self.buckets.go_on(from)?;
        self.table.go_on(from)?;
        let ((_, buckets), (_, table)) = (self.buckets.take()?, self.table.take()?);
        let expected = (dimensions.bucket_bytes(), u64::from(dimensions.k) * ENTRY_BYTES as u64);
        ((buckets.len() as u64, table.len() as u64) == expected).then_some((buckets, table))
    }
}

impl ValueBuilder for Builder {
    fn set_hash_key(&mut self, key: HashKey) {
        self.secret = key.hash(b"");
    }

    fn go_on(&mut self, from: &mut Reader<'_>) -> Option<Module> {
        let dimensions = once(&mut self.dimensions, from, read_dimensions)?;
        if self.strings.is_none() {
            self.strings = Some(self.read_strings(from, &dimensions)?);
        }
        let heap = self.heap.get_or_insert_with(|| Heap::new(dimensions.k as usize, self.secret));
        for at in self.loaded_entries..heap.len() {
            heap.load(at, read_entry(from, &self.strings.as_ref()?.1, at * ENTRY_BYTES)?);
            self.loaded_entries += 1;
        }
        let (buckets, table) = self.strings.take()?;
        let generator = Generator(u64::from_le_bytes(*table.run(POINTER_OFFSET).first_chunk()?));
        Some(Module::new(TopK { dimensions, buckets, heap: self.heap.take()?, generator }))
    }
}

impl TopK {
    fn save_buckets(&self, position: &mut Position, out: &mut Fields<'_>) {
        if position.is_at_start() {
            let Dimensions { k, width, depth, decay } = self.dimensions;
            [k, width, depth].into_iter().for_each(|it| out.unsigned(it.into()));
            out.double(decay);
        }
        position.save_string(&[], &self.buckets, out);
    }

    fn save_entry(&self, number: usize, out: &mut Fields<'_>) {
        let Entry { fingerprint, count, item } = self.heap.entry(number);
        if number == 0 {
            out.begin_string(self.heap.len() * ENTRY_BYTES);
        }
        let pointer = if number == 0 { self.generator.0 } else { 0 };
        let len = item.as_ref().map_or(0, |item| item.len() as u64);
        out.bytes(
            [u64::from(*fingerprint) | len << 32, pointer, (*count).into()]
                .map(u64::to_le_bytes)
                .as_flattened(),
        );
    }

    /// Writes an item, or the next portion of a long one. True if it is complete.
    fn save_item(&self, number: usize, offset: &mut usize, out: &mut Fields<'_>) -> bool {
        let item = self.heap.entry(number).item.as_deref().unwrap_or_default();
        if item.len() <= WHOLE_BYTES_MAX {
            out.string(&[item, &[0]].concat());
            return true;
        }
        if *offset == 0 {
            out.begin_string(item.len() + 1);
        }
        let start = std::mem::replace(offset, item.len().min(*offset + WHOLE_BYTES_MAX));
        out.bytes(&item[start..*offset]);
        (*offset == item.len()).then(|| out.bytes(&[0])).is_some()
    }
}

impl ModuleValue for TopK {
    type Progress = Position;

    fn value_type(&self) -> &'static ValueType {
        &TYPE
    }

    fn encoding_version(&self) -> u16 {
        VERSION
    }

    fn len(&self) -> usize {
        self.dimensions.k as usize
    }

    fn memory_bytes(&self) -> usize {
        self.buckets.memory_bytes() + self.heap.memory_bytes()
    }

    fn unshared_bytes(&self) -> usize {
        self.buckets.unshared_bytes() + self.heap.unshared_bytes()
    }

    /// The parts are the buckets, each entry of the heap, and each item.
    fn save(&self, position: &mut Position, out: &mut Fields<'_>) -> bool {
        let k = self.heap.len();
        let Some(number) = position.part.checked_sub(1) else {
            self.save_buckets(position, out);
            return false;
        };
        if number < k {
            self.save_entry(number, out);
        } else if !self.save_item(number - k, &mut position.offset, out) {
            return false;
        }
        position.next_part();
        position.part > 2 * k
    }

    fn dismantle(&mut self, pages: usize) -> bool {
        self.buckets.dismantle(pages) && self.heap.dismantle(pages)
    }

    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.buckets, &mut self.heap])
    }
}
