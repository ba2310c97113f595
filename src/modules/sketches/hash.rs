//! The hashes with which Redis places items. Other hashes would give other answers from the same file.

use seawall_base::tuned;
use seawall_base::work::Work;
pub use seawall_data::types::hyperloglog::murmur64;

use crate::work::PROBE_UNITS;

const FACTOR: u32 = 0x5bd1_e995;
const PORTION_WORDS: usize = 16 << 10;

/// MurmurHash2 (Appleby, public domain), which has 32 bits. It reads the item as little endian.
pub fn murmur32(item: &[u8], seed: u32) -> u32 {
    let (words, rest) = item.as_chunks();
    finish(mix(seed ^ item.len() as u32, words), rest)
}

fn mix(hash: u32, words: &[[u8; 4]]) -> u32 {
    words.iter().fold(hash, |hash, word| {
        let word = u32::from_le_bytes(*word).wrapping_mul(FACTOR);
        hash.wrapping_mul(FACTOR) ^ (word ^ word >> 24).wrapping_mul(FACTOR)
    })
}

fn finish(mut hash: u32, rest: &[u8]) -> u32 {
    if !rest.is_empty() {
        let word = rest.iter().rev().fold(0, |word, byte| word << 8 | u32::from(*byte));
        hash = (hash ^ word).wrapping_mul(FACTOR);
    }
    hash = (hash ^ hash >> 13).wrapping_mul(FACTOR);
    hash ^ hash >> 15
}

/// The cells of an item in a table that is stored row by row: one in each row.
pub fn cells(item: &[u8], width: usize, depth: usize) -> impl Iterator<Item = usize> {
    (0..depth).map(move |row| row * width + murmur32(item, row as u32) as usize % width)
}

/// The cost of one cell of an item of this length. Each row hashes the whole item.
pub fn cell_units(item_bytes: usize) -> usize {
    PROBE_UNITS + item_bytes / 20
}

/// [`cells`] in slices, which may end within a hash.
#[derive(Default, Debug)]
pub struct CellWalk {
    row: usize,
    hashed_words: usize,
    hash: u32,
}

impl CellWalk {
    /// Passes on the next cells. `Some` after the last.
    pub fn go_on(
        &mut self,
        item: &[u8],
        (width, depth): (usize, usize),
        work: &mut Work,
        mut each: impl FnMut(usize),
    ) -> Option<()> {
        let (words, rest) = item.as_chunks();
        while self.row < depth {
            let portion =
                &words[self.hashed_words..words.len().min(self.hashed_words + tuned!(PORTION_WORDS, 1..=4))];
            work.begin_step(cell_units(size_of_val(portion)))?;
            let before = if self.hashed_words == 0 { self.row as u32 ^ item.len() as u32 } else { self.hash };
            (self.hash, self.hashed_words) = (mix(before, portion), self.hashed_words + portion.len());
            if self.hashed_words == words.len() {
                each(self.row * width + finish(self.hash, rest) as usize % width);
                (self.row, self.hashed_words) = (self.row + 1, 0);
            }
        }
        Some(())
    }
}
