//! The chunks of a bitmap. Concurrent writes of one chunk join bit by bit.
//!
//! Each bit has a *generation*: twice the number of times that it was cleared, plus its value. Each change raises that
//! number, so the highest one has seen the most changes, and wins. A payload is the chunk's bytes. If a bit was ever
//! cleared, *planes* stand before them: plane `n` has bit `n` of each bit's count.

use super::codec::{Buffer, Output};

pub const CHUNK_BYTES: usize = 64;
const CHUNK_BITS: usize = 8 * CHUNK_BYTES;
/// A string has at most 512 MB.
pub const CHUNKS_MAX: usize = (512 << 20) / CHUNK_BYTES;
const PLANES_MAX: usize = 48;

/// Whether a chunk can have this payload.
pub fn fits(payload: &[u8]) -> bool {
    (1..=(PLANES_MAX + 1) * CHUNK_BYTES).contains(&payload.len())
}

/// The planes and the bytes of a payload. Only the last chunk of a string has fewer than [`CHUNK_BYTES`].
pub fn split(payload: &[u8]) -> (&[u8], &[u8]) {
    payload.split_at(payload.len().saturating_sub(1) / CHUNK_BYTES * CHUNK_BYTES)
}

/// The index of the chunk that has a bit, and the place of the bit in it.
pub fn locate(offset: u64) -> (usize, usize) {
    ((offset / CHUNK_BITS as u64) as usize, (offset % CHUNK_BITS as u64) as usize)
}

fn bit(bytes: &[u8], at: usize) -> u64 {
    bytes.get(at / 8).map_or(0, |byte| u64::from(byte >> (7 - at % 8) & 1))
}

/// The generations of a chunk's bits.
pub struct Generations {
    of_bits: [u64; CHUNK_BITS],
    length: usize,
}

impl Generations {
    /// The highest generation that these payloads have for each bit.
    pub fn join<'p>(payloads: impl Iterator<Item = &'p [u8]>) -> Generations {
        let mut joined = Generations { of_bits: [0; _], length: 0 };
        for (planes, bytes) in payloads.map(split) {
            joined.length = joined.length.max(bytes.len());
            for (at, highest) in joined.of_bits.iter_mut().enumerate() {
                let clears = planes.rchunks(CHUNK_BYTES).fold(0, |count, plane| count << 1 | bit(plane, at));
                *highest = (*highest).max(clears << 1 | bit(bytes, at));
            }
        }
        joined
    }

    /// Counts that a bit was cleared.
    pub fn clear(&mut self, at: usize) {
        self.of_bits[at] = ((self.of_bits[at] | 1) + 1).min((2 << PLANES_MAX) - 2);
    }

    /// Gives the bits these values, and keeps their counts.
    pub fn set_bytes(&mut self, bytes: &[u8]) {
        self.length = bytes.len();
        self.of_bits.iter_mut().enumerate().for_each(|(at, it)| *it = *it & !1 | bit(bytes, at));
    }

    pub fn encode(&self) -> Buffer {
        let (mut out, used_bits) = (Buffer::new(), self.of_bits.iter().fold(1, |all, it| all | it).ilog2());
        (1..=used_bits).for_each(|level| out.raw(&self.plane(level)));
        out.raw(&self.plane(0)[..self.length]);
        out
    }

    fn plane(&self, level: u32) -> [u8; CHUNK_BYTES] {
        let byte = |eight: &[u64]| eight.iter().fold(0, |byte, it| byte << 1 | (it >> level & 1) as u8);
        std::array::from_fn(|at| byte(&self.of_bits[8 * at..][..8]))
    }
}
