//! A set of rows of one segment: at most 8 KB, so an operation on a whole set needs no slices.

use super::bytes_of;

#[derive(Clone, Default, Debug)]
pub struct Bitmap {
    /// Missing words are zero.
    words: Vec<u64>,
    len: usize,
}

/// A bitmap without its empty words.
#[derive(Default, Debug)]
pub struct SparseBitmap(Vec<(usize, u64)>);

#[inline]
fn place(row: u16) -> (usize, u64) {
    (usize::from(row / 64), 1 << (row % 64))
}

#[inline]
fn set_bits(mut word: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (word != 0).then(|| word.trailing_zeros() as usize)?;
        word &= word - 1;
        Some(lowest)
    })
}

impl Bitmap {
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    #[inline]
    pub fn contains(&self, row: u16) -> bool {
        let (at, bit) = place(row);
        self.words.get(at).is_some_and(|word| word & bit != 0)
    }

    #[inline]
    pub fn insert(&mut self, row: u16) {
        let (at, bit) = place(row);
        if at >= self.words.len() {
            self.grow(at + 1);
        }
        self.len += usize::from(self.words[at] & bit == 0);
        self.words[at] |= bit;
    }

    /// The row must be in the set.
    pub fn remove(&mut self, row: u16) {
        let (at, bit) = place(row);
        self.words[at] &= !bit;
        self.len -= 1;
    }

    /// Allocates at once for any subset of `other`.
    pub fn reserve_for(&mut self, other: &Bitmap) {
        if self.words.len() < other.words.len() {
            self.grow(other.words.len());
        }
    }

    #[inline(never)]
    fn grow(&mut self, words: usize) {
        self.words.resize(words, 0);
    }

    /// Its lowest row that is at least `from`.
    #[inline]
    pub fn first_from(&self, from: usize) -> Option<u16> {
        let mut at = from / 64;
        let mut word = self.words.get(at)? & u64::MAX << (from % 64);
        while word == 0 {
            at += 1;
            word = *self.words.get(at)?;
        }
        Some(at as u16 * 64 + word.trailing_zeros() as u16)
    }

    /// Its rows, ascending. A mask finds the words that have any, since a test of each would often be mispredicted.
    pub fn to_vec(&self) -> Vec<u16> {
        let mut rows = Vec::with_capacity(self.len);
        for (chunk, words) in self.words.chunks(64).enumerate() {
            let used = words.iter().rev().fold(0, |mask, word| mask * 2 + u64::from(*word != 0));
            for at in set_bits(used) {
                set_bits(words[at]).for_each(|bit| rows.push(((chunk * 64 + at) * 64 + bit) as u16));
            }
        }
        rows
    }

    /// How many rows of the same word of 64 are lower than this row of the set.
    #[inline]
    pub fn rank_in_word(&self, row: u16) -> usize {
        let (at, bit) = place(row);
        (self.words[at] & (bit - 1)).count_ones() as usize
    }

    pub fn add_all(&mut self, other: Bitmap) {
        if self.is_empty() {
            *self = other;
        } else if !other.is_empty() {
            self.reserve_for(&other);
            self.combine(&other, |own, other| own | other);
        }
    }

    pub fn without(&self, other: &Bitmap) -> Bitmap {
        let mut rest = self.clone();
        rest.combine(other, |own, other| own & !other);
        rest
    }

    fn combine(&mut self, other: &Bitmap, operation: impl Fn(u64, u64) -> u64) {
        self.words.iter_mut().zip(&other.words).for_each(|(own, other)| *own = operation(*own, *other));
        self.len = self.words.iter().map(|word| word.count_ones() as usize).sum();
    }

    pub fn to_sparse(&self) -> SparseBitmap {
        SparseBitmap(self.words.iter().copied().enumerate().filter(|(_, word)| *word != 0).collect())
    }

    pub fn intersection(&self, other: &SparseBitmap) -> Bitmap {
        let mut common = Bitmap::default();
        for (at, word) in other.0.iter().filter_map(|&(at, word)| Some((at, word & self.words.get(at)?))) {
            common.reserve_for(self);
            common.words[at] = word;
            common.len += word.count_ones() as usize;
        }
        common
    }

    /// The work of one operation on the whole set.
    pub fn pass_units(&self) -> usize {
        2 + self.words.len() / 16
    }

    pub fn memory_bytes(&self) -> usize {
        self.words.len() * 8
    }
}

impl SparseBitmap {
    pub fn memory_bytes(&self) -> usize {
        bytes_of(&self.0)
    }
}
