//! Finds the entries of a large heap by their items. It is not saved, and no result depends on its secret.
//!
//! It is a hash table whose chains are linked in both directions. So an entry moves in constant time, also in a loaded
//! heap that has one item many times.

use std::hash::Hasher;

use siphasher::sip::SipHasher13;

use crate::pages::Pages;

/// Row N has the first entry of chain N, and the hash and the neighbours of entry N. A link is a position plus 1, or 0.
pub const ROW_BYTES: usize = 16;
const FIRST: usize = 0;
const HASH: usize = 4;
const PREVIOUS: usize = 8;
const NEXT: usize = 12;

#[derive(Clone)]
pub struct Index {
    pub rows: Pages,
    len: usize,
    secret: u64,
}

impl std::fmt::Debug for Index {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.rows.fmt(f)
    }
}

impl Index {
    pub fn new(len: usize, secret: u64) -> Index {
        Index { rows: Pages::zeros(len * ROW_BYTES), len, secret }
    }

    /// Clients can choose items with equal fingerprints, so those alone will not do.
    pub fn hash(&self, item: &[u8], fingerprint: u32) -> u32 {
        let mut hasher = SipHasher13::new_with_keys(self.secret, fingerprint.into());
        hasher.write(item);
        hasher.finish() as u32
    }

    fn link(&self, row: usize, field: usize) -> Option<usize> {
        (self.rows.u32(row * ROW_BYTES + field) as usize).checked_sub(1)
    }

    fn set_link(&mut self, row: usize, field: usize, to: Option<usize>) {
        self.rows.set_u32(row * ROW_BYTES + field, to.map_or(0, |at| at as u32 + 1));
    }

    fn hash_at(&self, at: usize) -> u32 {
        self.rows.u32(at * ROW_BYTES + HASH)
    }

    /// The positions of the entries with this hash.
    pub fn find(&self, hash: u32) -> impl Iterator<Item = usize> {
        let chain =
            std::iter::successors(self.link(hash as usize % self.len, FIRST), |at| self.link(*at, NEXT));
        chain.filter(move |at| self.hash_at(*at) == hash)
    }

    pub fn insert(&mut self, at: usize, hash: u32) {
        let chain = hash as usize % self.len;
        let next = self.link(chain, FIRST);
        self.rows.set_u32(at * ROW_BYTES + HASH, hash);
        self.join(chain, None, Some(at));
        self.join(chain, Some(at), next);
    }

    /// Removes a position that was inserted, and returns its hash.
    pub fn remove(&mut self, at: usize) -> u32 {
        let hash = self.hash_at(at);
        self.join(hash as usize % self.len, self.link(at, PREVIOUS), self.link(at, NEXT));
        hash
    }

    /// Makes two entries neighbours. `None` stands for an end of the chain.
    fn join(&mut self, chain: usize, previous: Option<usize>, next: Option<usize>) {
        let (row, field) = previous.map_or((chain, FIRST), |at| (at, NEXT));
        self.set_link(row, field, next);
        if let Some(next) = next {
            self.set_link(next, PREVIOUS, previous);
        }
    }
}
