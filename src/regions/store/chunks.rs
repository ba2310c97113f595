//! Strings whose elements are chunks: bitmaps and HyperLogLogs. `format/bitmap.rs` and `format/sketch.rs` have their payloads.
//!
//! A chunk exists only by its stored cells. The real string has zeros in place of the others, and ends with the last chunk.

use std::collections::BTreeMap;

use seawall_data::keyspace::{Entry, NewValue};

use super::recording::{Recorder, Write};
use super::stored::Stored;
use super::values::{Target, string_bytes};
use crate::format::bitmap::{self, Generations};
use crate::format::cell::{Cell, Payload};
use crate::format::kind::PartKind;
use crate::format::operation::{chunk_index, chunk_name};
use crate::format::sketch;

/// What a command has done to one bit.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BitEdit {
    Kept,
    /// The bit was set, or the string has grown for it.
    Written,
    Cleared,
}

/// The length that the cells of a bitmap give it. `length` is that of the real string, which is not less.
pub fn bitmap_length(stored: Stored<'_>, length: usize) -> usize {
    let end_of = |index: usize| {
        let bytes =
            |cell: Cell<'_>| cell.payload().map_or(bitmap::CHUNK_BYTES, |it| bitmap::split(it.bytes).1.len());
        Some(index * bitmap::CHUNK_BYTES + stored.cells(&chunk_name(index)).map(bytes).max()?)
    };
    // Only if the last chunk has gone, all others have to be looked at.
    let last_of_all = || {
        let mut last = None;
        stored.names(|name, _| {
            last = last.max(chunk_index(name));
            false
        });
        end_of(last?)
    };
    end_of(length.saturating_sub(1) / bitmap::CHUNK_BYTES).or_else(last_of_all).unwrap_or(0)
}

impl Target<'_> {
    /// Changes a string in place. A missing one begins empty.
    pub fn edit_string(self, edit: impl FnOnce(&mut Vec<u8>)) {
        match self.database.entry(&self.key) {
            Entry::Occupied(mut occupied) => occupied.with_bytes(edit),
            Entry::Vacant(vacant) => {
                let mut bytes = Vec::new();
                edit(&mut bytes);
                vacant.insert(NewValue::Heap(bytes), None, self.clock);
            }
        }
    }

    /// Sets a chunk, or makes it zero. Afterwards a bitmap may be too long, and a sketch may not have its normal form.
    pub fn write_chunk(self, kind: PartKind, index: usize, payload: Option<Payload<'_>>) {
        self.edit_string(|bytes| match (kind, payload) {
            (PartKind::Bitmap, _) => {
                write_bits(bytes, index, payload.map_or(b"", |it| bitmap::split(it.bytes).1))
            }
            (_, Some(payload)) => sketch::write_chunk(bytes, index, payload.bytes),
            (_, None) => sketch::write_chunk(bytes, index, &[0; sketch::CHUNK_BYTES]),
        });
    }
}

fn write_bits(bytes: &mut Vec<u8>, index: usize, chunk: &[u8]) {
    let start = index * bitmap::CHUNK_BYTES;
    bytes.iter_mut().skip(start).take(bitmap::CHUNK_BYTES).for_each(|byte| *byte = 0);
    if !chunk.is_empty() {
        bytes.resize(bytes.len().max(start + chunk.len()), 0);
        bytes[start..][..chunk.len()].copy_from_slice(chunk);
    }
}

#[doc(hidden)]
impl Recorder<'_> {
    /// Records a command that has changed single bits of a string, or its length. `bits` has the offsets that it names.
    pub fn bits_written(self, bits: &[(u64, BitEdit)]) {
        self.edited_as(Some(PartKind::Bitmap), false, |write, _, value| {
            let digits = &mut itoa::Buffer::new();
            let bytes = string_bytes(value, digits);
            for (index, cleared) in written_chunks(bytes, bits, write.is_new) {
                let chunk = bytes.chunks(bitmap::CHUNK_BYTES).nth(index).unwrap_or_default();
                write.bits(index, chunk, &cleared);
            }
        });
    }

    /// Records a command that has raised registers of a HyperLogLog, which was `old` before. False if the string is
    /// corrupted: then it counts as replaced. Otherwise the real value needs [`super::Store::normalize_sketch`].
    pub fn registers_raised(self, old: &[u8]) -> bool {
        let (database, digits) = (self.database, &mut itoa::Buffer::new());
        let Some(new) =
            database.get(&self.key).and_then(|it| sketch::registers(string_bytes(it.value(), digits)))
        else {
            self.replaced();
            return false;
        };
        self.edited_as(Some(PartKind::Sketch), false, |write, _, _| write.registers(old, &new)).is_some()
    }
}

/// The chunks of a bitmap that get a new cell, each with the places of its bits that were cleared. A string that has
/// just become a bitmap has no cells yet.
fn written_chunks(bytes: &[u8], bits: &[(u64, BitEdit)], is_new: bool) -> BTreeMap<usize, Vec<usize>> {
    let mut chunks = BTreeMap::<usize, Vec<usize>>::new();
    for &(offset, edit) in bits.iter().filter(|(_, edit)| is_new || *edit != BitEdit::Kept) {
        let (index, place) = bitmap::locate(offset);
        chunks.entry(index).or_default().extend((edit == BitEdit::Cleared).then_some(place));
    }
    if is_new {
        let last = bytes.len().saturating_sub(1) / bitmap::CHUNK_BYTES;
        let all = bytes.chunks(bitmap::CHUNK_BYTES).enumerate();
        let needed = all.filter(|(index, chunk)| *index == last || chunk.iter().any(|byte| *byte != 0));
        needed.for_each(|(index, _)| _ = chunks.entry(index).or_default());
    }
    chunks
}

impl Write<'_> {
    /// Writes a chunk of a bitmap that has these bytes now.
    fn bits(&mut self, index: usize, bytes: &[u8], cleared: &[usize]) {
        let name = chunk_name(index);
        let cells = self.open.stored(PartKind::Bitmap).into_iter().flat_map(|it| it.cells(&name));
        // A payload without planes has no counts to pass on, and its bits are in `bytes`.
        let with_planes =
            cells.filter_map(|it| it.payload()).filter(|it| it.bytes.len() > bitmap::CHUNK_BYTES);
        let earlier = Vec::from_iter(with_planes.map(|it| it.bytes));
        if earlier.is_empty() && cleared.is_empty() {
            return self.element(PartKind::Bitmap, &name, Some(Payload::of(bytes)));
        }
        let mut generations = Generations::join(earlier.into_iter());
        cleared.iter().for_each(|place| generations.clear(*place));
        generations.set_bytes(bytes);
        self.element(PartKind::Bitmap, &name, Some(Payload::of(&generations.encode())));
    }

    /// Writes the chunks in which the dense registers `new` differ from the sketch `old`. A string that has just become a
    /// sketch counts as zero before, and gets its first chunk in any case, so that it exists.
    fn registers(&mut self, old: &[u8], new: &[u8]) {
        let old = if self.is_new { None } else { sketch::registers(old) };
        for (index, chunk) in new.chunks(sketch::CHUNK_BYTES).enumerate() {
            let is_written = match &old {
                Some(old) => old[index * sketch::CHUNK_BYTES..][..sketch::CHUNK_BYTES] != *chunk,
                None => index == 0 || *chunk != [0; sketch::CHUNK_BYTES],
            };
            if is_written {
                self.element(PartKind::Sketch, &chunk_name(index), Some(Payload::of(chunk)));
            }
        }
    }
}
