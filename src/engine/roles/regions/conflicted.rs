//! The keys at which `losers.rs` looks when memory is full.

use std::collections::BTreeSet;

/// The memory of an entry beside its name.
const ENTRY_BYTES: usize = 48;

/// The keys that have had a conflict since this process started, each with its database. Some may have no loser any more.
#[derive(Default)]
pub(crate) struct Conflicted {
    keys: BTreeSet<(usize, Vec<u8>)>,
    bytes: usize,
}

impl Conflicted {
    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn add(&mut self, db: usize, name: &[u8]) {
        if self.keys.insert((db, name.to_vec())) {
            self.bytes += ENTRY_BYTES + name.len();
        }
    }

    pub fn pop(&mut self) -> Option<(usize, Vec<u8>)> {
        self.keys.pop_first().inspect(|(_, name)| self.bytes -= ENTRY_BYTES + name.len())
    }
}
