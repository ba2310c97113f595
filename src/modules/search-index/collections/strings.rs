//! Many byte strings in one allocation.

use std::ops::Range;

use super::bytes_of;

/// Adjacent ranges from 0 on, in four bytes each, however far they reach.
#[derive(Clone, Default, Debug)]
pub struct Ranges {
    low_ends: Vec<u32>,
    /// For each multiple of 2^32, the first range that ends at or beyond it.
    carries: Vec<usize>,
}

impl Ranges {
    pub fn with_capacity(len: usize) -> Ranges {
        Ranges { low_ends: Vec::with_capacity(len), carries: Vec::new() }
    }

    #[inline]
    pub fn push(&mut self, end: usize) {
        while (self.carries.len() as u64) < end as u64 >> 32 {
            self.carries.push(self.low_ends.len());
        }
        self.low_ends.push(end as u32);
    }

    #[inline]
    pub fn get(&self, at: usize) -> Range<usize> {
        if !self.carries.is_empty() {
            return self.get_with_carries(at);
        }
        at.checked_sub(1).map_or(0, |before| self.low_ends[before] as usize)..self.low_ends[at] as usize
    }

    #[cold]
    fn get_with_carries(&self, at: usize) -> Range<usize> {
        let high = |at| self.carries.partition_point(|first| *first <= at) as u64;
        let end = |at| (high(at) << 32 | u64::from(self.low_ends[at])) as usize;
        at.checked_sub(1).map_or(0, end)..end(at)
    }

    pub fn shrink(&mut self) {
        self.low_ends.shrink_to_fit();
    }

    pub fn memory_bytes(&self) -> usize {
        bytes_of(&self.low_ends)
    }
}

#[derive(Clone, Default, Debug)]
pub struct Strings {
    bytes: Vec<u8>,
    ranges: Ranges,
}

impl Strings {
    /// Empty, with the capacity for all of these.
    pub fn sized_for<'a>(all: impl Iterator<Item = &'a Strings>) -> Strings {
        let (len, bytes) = all.fold((0, 0), |sum, it| (sum.0 + it.len(), sum.1 + it.bytes.len()));
        Strings { bytes: Vec::with_capacity(bytes), ranges: Ranges::with_capacity(len) }
    }

    pub fn len(&self) -> usize {
        self.ranges.low_ends.len()
    }

    #[inline]
    pub fn push(&mut self, string: &[u8]) {
        self.bytes.extend_from_slice(string);
        self.ranges.push(self.bytes.len());
    }

    #[inline]
    pub fn get(&self, at: usize) -> &[u8] {
        &self.bytes[self.ranges.get(at)]
    }

    /// The [`head`] of a string without its first `skipped` bytes.
    #[inline]
    pub fn head(&self, at: usize, skipped: usize) -> u64 {
        let Range { start, end } = self.ranges.get(at);
        let start = start + skipped;
        match self.bytes[start..].first_chunk() {
            Some(bytes) if start < end => {
                u64::from_be_bytes(*bytes) & u64::MAX << (64 - 8 * (end - start).min(8))
            }
            _ => head(&self.bytes[start..end]),
        }
    }

    pub fn shrink(&mut self) {
        self.bytes.shrink_to_fit();
        self.ranges.shrink();
    }

    pub fn memory_bytes(&self) -> usize {
        bytes_of(&self.bytes) + self.ranges.memory_bytes()
    }
}

/// The first eight bytes as a number. Where heads differ, they have the order of their strings.
#[inline]
pub fn head(string: &[u8]) -> u64 {
    match string.first_chunk() {
        Some(bytes) => u64::from_be_bytes(*bytes),
        None => string.iter().rev().fold(0, |head, byte| head >> 8 | u64::from(*byte) << 56),
    }
}

#[cfg(all(test, target_pointer_width = "64"))]
mod tests {
    use super::*;

    #[test]
    fn ranges_reach_beyond_four_gigabytes() {
        let ends = [0, 7, (1 << 32) - 1, 1 << 32, 1 << 32, (5 << 32) + 3, (5 << 32) + 9];
        let mut ranges = Ranges::default();
        ends[1..].iter().for_each(|end| ranges.push(*end));
        for (at, pair) in ends.windows(2).enumerate() {
            assert_eq!(ranges.get(at), pair[0]..pair[1]);
        }
    }
}
