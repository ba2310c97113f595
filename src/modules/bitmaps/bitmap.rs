//! The data structure: a length, and a tree of the chunks that have set bits.

use std::ops::{Range, RangeInclusive};

use roaring::RoaringBitmap;
use seawall_data::types::module::tree::{Item, Tree};

use crate::chunk::{CHUNK_BITS, CHUNK_BYTES, Chunk, bits_of_text};

/// A string of bits, numbered as GETBIT does. Clones share all their memory.
#[derive(Clone, Debug, Default)]
pub struct Bitmap {
    /// The length of the string that it stands for. All set bits lie within it.
    pub(crate) len_bytes: u64,
    /// In the order of their numbers.
    pub(crate) chunks: Tree<Chunk>,
}

impl Bitmap {
    /// The number of its bits fits into a signed integer.
    pub const BYTES_MAX: u64 = i64::MAX as u64 / 8;

    /// The bitmap of a string, with only the set bits of these bytes. `None` if it takes more memory than `bytes_max`.
    pub fn of_text(text: &[u8], part: Range<usize>, bytes_max: usize) -> Option<Bitmap> {
        let (mut chunks, mut start) = (Tree::default(), part.start);
        while start < part.end {
            let end = part.end.min((start + 1).next_multiple_of(CHUNK_BYTES));
            let bits = bits_of_text(start % CHUNK_BYTES, text.get(start..end)?);
            if let Some(chunk) = Chunk::compressed((start / CHUNK_BYTES) as u64, bits) {
                chunks.push(chunk);
            }
            if chunks.memory_bytes() > bytes_max {
                return None;
            }
            start = end;
        }
        Some(Bitmap { len_bytes: text.len() as u64, chunks })
    }

    /// The length of the string that it stands for.
    pub fn len_bytes(&self) -> u64 {
        self.len_bytes
    }

    /// The rank at which the chunk of this number stands or would stand, and the first chunk from there on.
    pub(crate) fn seek(&self, number: u64) -> (usize, Option<&Chunk>) {
        self.chunks.seek(&|chunk| chunk.number < number)
    }

    fn chunk_of(&self, bit: u64) -> (usize, Option<&Chunk>) {
        let (rank, chunk) = self.seek(bit / CHUNK_BITS);
        (rank, chunk.filter(|chunk| chunk.number == bit / CHUNK_BITS))
    }

    fn chunks_in(&self, bits: &RangeInclusive<u64>) -> impl Iterator<Item = &Chunk> {
        let last = *bits.end();
        self.chunks.iter_from(self.seek(bits.start() / CHUNK_BITS).0).take_while(move |it| it.start() <= last)
    }

    /// A bit. Those beyond the end are 0.
    pub fn get(&self, bit: u64) -> bool {
        self.chunk_of(bit).1.is_some_and(|chunk| chunk.bits().contains((bit % CHUNK_BITS) as u32))
    }

    /// Appends zero bytes until it contains a bit, which must lie within [`Bitmap::BYTES_MAX`]. True if it has grown.
    pub fn extend_to(&mut self, bit: u64) -> bool {
        let before = self.len_bytes;
        self.len_bytes = before.max(bit / 8 + 1);
        self.len_bytes > before
    }

    /// Sets or clears a bit within its length, and returns what it was.
    pub fn set(&mut self, bit: u64, value: bool) -> bool {
        let ((rank, chunk), offset) = (self.chunk_of(bit), (bit % CHUNK_BITS) as u32);
        let old = chunk.is_some_and(|chunk| chunk.bits().contains(offset));
        match chunk.map(Chunk::ones) {
            _ if old == value => {}
            Some(1) if old => drop(self.chunks.remove(rank..rank + 1)),
            Some(_) => _ = self.chunks.edit(rank, |chunk| chunk.set(offset, value)),
            None => {
                if let Some(chunk) = Chunk::compressed(bit / CHUNK_BITS, RoaringBitmap::from([offset])) {
                    self.chunks.insert(rank, chunk);
                }
            }
        }
        old
    }

    /// The number of set bits in a range.
    pub fn count(&self, bits: RangeInclusive<u64>) -> u64 {
        let count = |chunk: &Chunk| match chunk.part_of(&bits) {
            part if part == (0..=u16::MAX.into()) => chunk.ones(),
            part => chunk.bits().range_cardinality(part),
        };
        self.chunks_in(&bits).map(count).sum()
    }

    /// Calls `each` for the stretches of bits with this value in a range, in ascending order, until it returns false.
    /// One stretch may end where the next begins. True if `each` has never returned false.
    pub fn each_run(
        &self,
        value: bool,
        bits: RangeInclusive<u64>,
        each: &mut dyn FnMut(Range<u64>) -> bool,
    ) -> bool {
        if bits.is_empty() {
            return true;
        }
        let mut zeros_start = *bits.start();
        for chunk in self.chunks_in(&bits) {
            let mut offsets = chunk.bits().range(chunk.part_of(&bits));
            while let Some(run) = offsets.next_range() {
                let ones = chunk.start() + u64::from(*run.start())..chunk.start() + u64::from(*run.end()) + 1;
                let zeros = std::mem::replace(&mut zeros_start, ones.end)..ones.start;
                let found = if value { ones } else { zeros };
                if !found.is_empty() && !each(found) {
                    return false;
                }
            }
        }
        value || zeros_start > *bits.end() || each(zeros_start..bits.end() + 1)
    }

    /// The first bit with this value in a range.
    pub fn find(&self, value: bool, bits: RangeInclusive<u64>) -> Option<u64> {
        let mut found = None;
        self.each_run(value, bits, &mut |run| {
            found = Some(run.start);
            false
        });
        found
    }

    /// The bytes from this one on that the widest field of BITFIELD can touch.
    pub fn window(&self, first_byte: u64) -> [u8; 9] {
        let (mut bytes, start) = ([0; 9], first_byte * 8);
        self.each_run(true, start..=start + 71, &mut |run| {
            run.for_each(|bit| _ = seawall_data::types::bitmap::set(&mut bytes, bit - start, true));
            true
        });
        bytes
    }
}
