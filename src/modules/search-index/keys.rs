//! Finds the document of a key.
//!
//! The keys themselves are in the segments. A tree never grows in one large step, and keys that were chosen to have
//! equal hashes only cost a copy each.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use seawall_base::tuned;
use seawall_search_query::document::DocId;
use xxhash_rust::xxh3::xxh3_64;

use crate::collections::table::TREE_ENTRY_BYTES;
use crate::snapshot::State;

const HASH_BITS: u32 = 32;
/// With nodes that are two thirds full.
const HASHED_ENTRY_BYTES: usize = 16;

#[derive(Default, Debug)]
pub struct Keys {
    by_hash: BTreeMap<u32, DocId>,
    /// Keys whose hash was taken when they came.
    colliding: BTreeMap<Box<[u8]>, DocId>,
    colliding_bytes: usize,
}

fn hash_of(key: &[u8]) -> u32 {
    (xxh3_64(key) >> (64 - tuned!(HASH_BITS, 2..=6))) as u32
}

impl Keys {
    pub fn find(&self, state: &State, key: &[u8]) -> Option<DocId> {
        let hashed = self.by_hash.get(&hash_of(key)).filter(|doc| state.key(**doc) == key);
        hashed.or_else(|| self.colliding.get(key)).copied()
    }

    /// The key must be new.
    pub fn insert(&mut self, key: &[u8], doc: DocId) {
        if let Entry::Vacant(entry) = self.by_hash.entry(hash_of(key)) {
            entry.insert(doc);
        } else {
            self.colliding.insert(key.into(), doc);
            self.colliding_bytes += key.len() + TREE_ENTRY_BYTES;
        }
    }

    /// The key must be there.
    pub fn remove(&mut self, key: &[u8]) {
        if self.colliding.remove(key).is_some() {
            self.colliding_bytes -= key.len() + TREE_ENTRY_BYTES;
        } else {
            self.by_hash.remove(&hash_of(key));
        }
    }

    /// Returns whether there was a key.
    pub fn remove_any(&mut self) -> bool {
        let Some((key, _)) = self.colliding.pop_last() else { return self.by_hash.pop_last().is_some() };
        self.colliding_bytes -= key.len() + TREE_ENTRY_BYTES;
        true
    }

    pub fn memory_bytes(&self) -> usize {
        self.by_hash.len() * HASHED_ENTRY_BYTES + self.colliding_bytes
    }

    pub fn recount_bytes(&self) -> usize {
        let colliding_bytes: usize = self.colliding.keys().map(|key| key.len() + TREE_ENTRY_BYTES).sum();
        self.by_hash.len() * HASHED_ENTRY_BYTES + colliding_bytes
    }
}
