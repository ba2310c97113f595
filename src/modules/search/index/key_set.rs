//! A set of keys that knows its memory.

use std::collections::BTreeSet;

/// What a key takes in a tree beside its bytes.
pub const ENTRY_BYTES: usize = 48;

#[derive(Default, Debug)]
pub struct KeySet {
    keys: BTreeSet<Box<[u8]>>,
    bytes: usize,
}

impl KeySet {
    pub fn insert(&mut self, key: &[u8]) {
        if self.keys.insert(key.into()) {
            self.bytes += key.len() + ENTRY_BYTES;
        }
    }

    pub fn remove(&mut self, key: &[u8]) {
        if self.keys.remove(key) {
            self.bytes -= key.len() + ENTRY_BYTES;
        }
    }

    pub fn pop(&mut self) -> Option<Box<[u8]>> {
        self.keys.pop_first().inspect(|key| self.bytes -= key.len() + ENTRY_BYTES)
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        self.keys.contains(key)
    }

    /// In the order of [`KeySet::pop`].
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        self.keys.iter().map(|key| &**key)
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }
}
