//! 65,536 bits of a bitmap, in one of Roaring's containers: an array, a bitset or runs.
//!
//! Each container is a `RoaringBitmap` of its own. So a write beside a snapshot copies at most 8 KB, and a large bitmap
//! is saved, loaded and freed in slices.

use std::ops::RangeInclusive;
use std::rc::Rc;

use roaring::RoaringBitmap;
use seawall_data::types::module::pages::RC_BYTES;
use seawall_data::types::module::tree::Item;
use seawall_data::types::{Movable, Moves, size_class};

pub const CHUNK_BITS: u64 = 1 << 16;
pub const CHUNK_BYTES: usize = 1 << 13;
/// The most values of a container that is an array.
pub const ARRAY_VALUES_MAX: usize = 4096;

/// The first four bytes of a portable bitmap without runs, and the first two of one with runs.
pub const COOKIE: u32 = 12346;
pub const COOKIE_WITH_RUNS: u16 = 12347;

/// The size of the library's record of a container, which it keeps private.
const CONTAINER_BYTES: usize = 40;
/// The memory that a chunk may take beyond four times its saved size.
const SPARE_BYTES_MAX: u32 = 256;

/// The bits from `number * CHUNK_BITS` on. The chunks of a bitmap each have a set bit.
#[derive(Clone, Debug)]
pub struct Chunk {
    pub number: u64,
    /// The offsets of the set bits within the chunk.
    bits: Rc<RoaringBitmap>,
    // What the library would have to compute at each question.
    ones: u32,
    saved_bytes: u32,
    memory_bytes: u32,
    has_runs: bool,
}

impl Chunk {
    /// Chooses the smallest container. `None` if no bit is set.
    pub fn compressed(number: u64, mut bits: RoaringBitmap) -> Option<Chunk> {
        bits.optimize();
        // A clone has no spare capacity.
        (!bits.is_empty()).then(|| Chunk::new(number, bits.clone()))
    }

    fn new(number: u64, bits: RoaringBitmap) -> Chunk {
        let mut chunk =
            Chunk { number, bits: Rc::new(bits), ones: 0, saved_bytes: 0, memory_bytes: 0, has_runs: false };
        chunk.measure();
        chunk
    }

    fn measure(&mut self) {
        let figures = self.bits.statistics();
        (self.ones, self.has_runs) = (figures.cardinality as u32, figures.n_run_containers > 0);
        let saved_bytes = match self.has_runs {
            true => figures.n_bytes_run_containers as usize,
            false => CHUNK_BYTES.min(2 * self.ones as usize),
        };
        // The library reports four bytes for each place of an array, which takes two.
        let store_bytes = saved_bytes.max(figures.n_bytes_array_containers as usize / 2);
        let parts = [RC_BYTES + size_of::<RoaringBitmap>(), CONTAINER_BYTES, store_bytes];
        (self.saved_bytes, self.memory_bytes) =
            (saved_bytes as u32, parts.into_iter().map(size_class).sum::<usize>() as u32);
    }

    pub fn bits(&self) -> &RoaringBitmap {
        &self.bits
    }

    pub fn ones(&self) -> u64 {
        self.ones.into()
    }

    pub fn has_runs(&self) -> bool {
        self.has_runs
    }

    /// The length of [`Chunk::container`].
    pub fn saved_bytes(&self) -> usize {
        self.saved_bytes as usize
    }

    /// The offset of its first bit in the bitmap.
    pub fn start(&self) -> u64 {
        self.number * CHUNK_BITS
    }

    /// The part of a range of the bitmap that lies in this chunk, as offsets within it. The two must overlap.
    pub fn part_of(&self, bits: &RangeInclusive<u64>) -> RangeInclusive<u32> {
        let within = |bit: u64| bit.saturating_sub(self.start()).min(CHUNK_BITS - 1) as u32;
        within(*bits.start())..=within(*bits.end())
    }

    pub fn set(&mut self, offset: u32, value: bool) {
        let bits = Rc::make_mut(&mut self.bits);
        if value {
            bits.insert(offset);
        } else {
            bits.remove(offset);
        }
        // Single writes never make the library choose runs or give them up.
        let is_full = !self.has_runs && bits.len() == CHUNK_BITS;
        if is_full || (self.has_runs && self.saved_bytes as usize > CHUNK_BYTES) {
            bits.optimize();
        } else if self.memory_bytes > 4 * self.saved_bytes + SPARE_BYTES_MAX {
            // The library keeps the capacity of an array that shrinks, but a clone has none to spare.
            *bits = bits.clone();
        }
        self.measure();
    }

    /// Its container in the portable form.
    pub fn container(&self) -> Vec<u8> {
        let mut bytes = portable(&self.bits);
        bytes.drain(..bytes.len().saturating_sub(self.saved_bytes()));
        bytes
    }

    /// Reads a container in the portable form, which must have `ones` bits. `None` if it is malformed.
    pub fn of_container(number: u64, ones: usize, has_runs: bool, container: &[u8]) -> Option<Chunk> {
        let [low, high] = u16::try_from(ones.checked_sub(1)?).ok()?.to_le_bytes();
        // The library reads only whole bitmaps, so this is the head of one whose only container has the key 0.
        let head = match has_runs {
            true => [&COOKIE_WITH_RUNS.to_le_bytes()[..], &[0, 0, 1], &[0, 0, low, high]].concat(),
            false => [&COOKIE.to_le_bytes()[..], &[1, 0, 0, 0], &[0, 0, low, high], &[16, 0, 0, 0]].concat(),
        };
        let bits = RoaringBitmap::deserialize_from(&[&head, container].concat()[..]).ok()?;
        (bits.len() == ones as u64).then(|| Chunk::new(number, bits))
    }

    /// Bytes that depend only on which bits are set, and not on the kind of container.
    pub fn canonical_bytes(&self) -> Vec<u8> {
        if self.ones() == CHUNK_BITS {
            return Vec::new();
        }
        let mut bits = self.bits().clone();
        bits.remove_run_compression();
        portable(&bits)
    }
}

fn portable(bits: &RoaringBitmap) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(bits.serialized_size());
    // Writing to memory cannot fail.
    let _ = bits.serialize_into(&mut bytes);
    bytes
}

/// The set bits of a part of a string that lies within one chunk, and begins at this byte of it.
pub fn bits_of_text(first_byte: usize, text: &[u8]) -> RoaringBitmap {
    // Unlike `all`, this compiles to vector instructions.
    if text.iter().fold(0, |any, byte| any | byte) == 0 {
        return RoaringBitmap::new();
    }
    // A string counts the bits of a byte from the highest.
    let reversed: Vec<u8> = text.iter().map(|byte| byte.reverse_bits()).collect();
    RoaringBitmap::from_lsb0_bytes(8 * first_byte as u32, &reversed)
}

impl Item for Chunk {
    fn memory_bytes(&self) -> usize {
        self.memory_bytes as usize
    }

    fn unshared_bytes(&self) -> usize {
        if Rc::strong_count(&self.bits) == 1 { self.memory_bytes() } else { 0 }
    }
}

/// The library's own allocations stay where they are.
impl Movable for Chunk {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.rc(&mut self.bits);
        true
    }
}
