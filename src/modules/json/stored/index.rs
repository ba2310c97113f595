//! Finds the page of a member in a wide object, for six bytes a member.
//!
//! An entry has 24 bits of the name's hash above 24 bits of the page's number. Entries are sorted, and stand in shared
//! chunks. Two members may have the same entry, and a name may lead to pages that do not have it.

use std::rc::Rc;

use seawall_data::types::module::pages::Pages;
use seawall_data::types::{Movable, Moves};
use siphasher::sip::SipHasher13;

use super::layout::{chunk_entries, fit, vec_bytes};

/// Page numbers are stored modulo this.
pub const PAGE_NUMBERS: u64 = 1 << 24;

/// Keys the hash of names, so that clients cannot choose names that collide.
#[derive(Clone, Copy, Debug, Default)]
pub struct Secret(pub u64);

type Chunk = Vec<[u16; 3]>;

#[derive(Clone, Debug)]
pub struct Index {
    secret: Secret,
    chunks: Pages<Rc<Chunk>>,
    /// For each chunk but the first: no entry before it is larger, and none in it is smaller.
    bounds: Vec<u64>,
}

#[inline]
fn widen(entry: &[u16; 3]) -> u64 {
    u64::from(entry[0]) << 32 | u64::from(entry[1]) << 16 | u64::from(entry[2])
}

fn narrow(entry: u64) -> [u16; 3] {
    [(entry >> 32) as u16, (entry >> 16) as u16, entry as u16]
}

fn entry_of(whole_hash: u64, page: u64) -> u64 {
    (whole_hash >> 40) * PAGE_NUMBERS + page % PAGE_NUMBERS
}

impl Index {
    pub fn new(secret: Secret) -> Index {
        Index { secret, chunks: Pages::default(), bounds: Vec::new() }
    }

    /// The entry of a name in page 0.
    pub fn hash(&self, name: &[u8]) -> u64 {
        entry_of(self.whole_hash(name), 0)
    }

    fn whole_hash(&self, name: &[u8]) -> u64 {
        SipHasher13::new_with_keys(self.secret.0, 0).hash(name)
    }

    /// Fills an empty index with names and their pages. Sorting misses the cache far less often than inserting.
    /// False, and it stays empty, if a name may occur twice.
    pub fn fill<'n>(&mut self, names: impl Iterator<Item = (&'n [u8], u64)>) -> bool {
        let mut hashes: Vec<_> = names.map(|(name, page)| (self.whole_hash(name), page)).collect();
        hashes.sort_unstable_by_key(|(hash, _)| *hash);
        if hashes.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return false;
        }
        let mut entries: Vec<_> = hashes.into_iter().map(|(hash, page)| entry_of(hash, page)).collect();
        entries
            .chunk_by_mut(|one, other| one / PAGE_NUMBERS == other / PAGE_NUMBERS)
            .for_each(<[_]>::sort_unstable);
        for (number, chunk) in entries.chunks(chunk_entries()).enumerate() {
            self.bounds.extend((number > 0).then_some(chunk[0]));
            self.insert_chunk(number, chunk.iter().copied().map(narrow).collect());
        }
        true
    }

    /// The entries from the first that is not smaller, each with its chunk and its place there.
    fn entries_from(&self, entry: u64) -> impl Iterator<Item = (u64, usize, usize)> {
        let first = self.bounds.partition_point(|bound| *bound < entry);
        (first..self.chunks.len()).flat_map(move |number| {
            let chunk = &self.chunks[number];
            let start = chunk.partition_point(|it| widen(it) < entry);
            (start..chunk.len()).map(move |at| (widen(&chunk[at]), number, at))
        })
    }

    /// The numbers of the pages that may have a name with this hash.
    pub fn pages(&self, hash: u64) -> impl Iterator<Item = u64> {
        self.entries_from(hash).map(move |(entry, ..)| entry - hash).take_while(|page| *page < PAGE_NUMBERS)
    }

    pub fn insert(&mut self, hash: u64, page: u64) {
        let entry = hash + page % PAGE_NUMBERS;
        if self.chunks.is_empty() {
            self.insert_chunk(0, Chunk::new());
        }
        let number = self.bounds.partition_point(|bound| *bound < entry);
        let upper = self.edit(number, |chunk| {
            let at = chunk.partition_point(|it| widen(it) < entry);
            chunk.insert(at, narrow(entry));
            (chunk.len() > chunk_entries()).then(|| chunk.split_off(chunk.len() / 2))
        });
        if let Some(upper) = upper {
            self.bounds.insert(number, widen(&upper[0]));
            self.insert_chunk(number + 1, upper);
        }
    }

    /// Removes an entry that was inserted.
    pub fn remove(&mut self, hash: u64, page: u64) {
        let Some((_, number, at)) = self.entries_from(hash + page % PAGE_NUMBERS).next() else { return };
        self.edit(number, |chunk| chunk.remove(at));
        if self.chunks[number].is_empty() {
            self.chunks.remove(number);
            self.bounds.drain(number.saturating_sub(1)..number.max(1).min(self.bounds.len()));
            fit(&mut self.bounds);
        }
    }

    fn edit<R>(&mut self, number: usize, edit: impl FnOnce(&mut Chunk) -> R) -> R {
        self.chunks.edit(number, |chunk| {
            let result = edit(chunk);
            fit(chunk);
            result
        })
    }

    fn insert_chunk(&mut self, number: usize, chunk: Chunk) {
        self.chunks.insert(number, Rc::new(chunk));
        fit(&mut self.bounds);
    }

    pub fn memory_bytes(&self) -> usize {
        vec_bytes(&self.bounds) + self.chunks.memory_bytes()
    }

    pub fn unshared_bytes(&self) -> usize {
        vec_bytes(&self.bounds) + self.chunks.unshared_bytes()
    }

    /// Frees chunks while `pages` lasts.
    pub fn dismantle(&mut self, pages: &mut usize) {
        self.bounds = Vec::new();
        self.chunks.free_step(pages);
    }
}

impl Movable for Index {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.bounds);
        self.chunks.defrag(moves)
    }
}
