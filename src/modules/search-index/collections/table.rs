//! Finds the number of a string in [`Strings`].
//!
//! The hash is not secret. So a search tries only a few buckets, and strings that find none free go to a tree.

use std::collections::BTreeMap;
use std::mem;

use seawall_base::tuned;
use xxhash_rust::xxh3::xxh3_64;

use super::bytes_of;
use super::strings::Strings;

const PROBES_MAX: usize = 32;
/// An estimate for an entry of a tree whose keys are allocated, without the key's bytes.
pub const TREE_ENTRY_BYTES: usize = 64;

#[derive(Clone, Default, Debug)]
pub struct Table {
    /// A power of two, and at most half full. Each has a hash, which is odd, and a string's number; or zeros.
    buckets: Vec<(u32, u32)>,
    overflow: BTreeMap<Box<[u8]>, u32>,
    overflow_bytes: usize,
    probes_max: usize,
}

fn hash_of(string: &[u8]) -> u32 {
    xxh3_64(string) as u32 | 1
}

impl Table {
    pub fn find(&self, strings: &Strings, string: &[u8]) -> Option<u32> {
        self.find_hashed(strings, string, hash_of(string))
    }

    /// Appends the string to `strings` if it is new.
    #[inline]
    pub fn find_or_add(&mut self, strings: &mut Strings, string: &[u8]) -> u32 {
        let hash = hash_of(string);
        self.find_hashed(strings, string, hash).unwrap_or_else(|| {
            let number = strings.len() as u32;
            strings.push(string);
            if 2 * strings.len() > self.buckets.len() {
                self.grow(strings);
            }
            self.insert(strings, hash, number);
            number
        })
    }

    #[inline]
    fn probes(&self, hash: u32) -> impl Iterator<Item = usize> + use<> {
        let mask = self.buckets.len().wrapping_sub(1);
        (0..self.probes_max).map(move |probe| (hash as usize / 2 + probe) & mask)
    }

    #[inline]
    fn find_hashed(&self, strings: &Strings, string: &[u8], hash: u32) -> Option<u32> {
        let mut taken = self.probes(hash).map(|at| self.buckets[at]).take_while(|bucket| bucket.0 != 0);
        let found = taken.find(|bucket| bucket.0 == hash && strings.get(bucket.1 as usize) == string);
        found.map(|bucket| bucket.1).or_else(|| self.overflow.get(string).copied())
    }

    #[inline]
    fn insert(&mut self, strings: &Strings, hash: u32, number: u32) {
        match self.probes(hash).find(|at| self.buckets[*at].0 == 0) {
            Some(at) => self.buckets[at] = (hash, number),
            None => self.insert_overflow(strings.get(number as usize), number),
        }
    }

    #[cold]
    fn insert_overflow(&mut self, string: &[u8], number: u32) {
        self.overflow_bytes += string.len() + TREE_ENTRY_BYTES;
        self.overflow.insert(string.into(), number);
    }

    fn grow(&mut self, strings: &Strings) {
        self.probes_max = tuned!(PROBES_MAX, 1..=2);
        let larger = vec![(0, 0); (2 * self.buckets.len()).max(16)];
        for (hash, number) in mem::replace(&mut self.buckets, larger).into_iter().filter(|it| it.0 != 0) {
            self.insert(strings, hash, number);
        }
    }

    pub fn memory_bytes(&self) -> usize {
        bytes_of(&self.buckets) + self.overflow_bytes
    }
}
