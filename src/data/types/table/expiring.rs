//! The expiries in a large hash or set. Each stands in the entry of its field or member, and in an ordered set.

use std::collections::BTreeSet;

use super::walked::Walked;
use crate::types::reallocation::Reallocations;

/// Estimated bytes for each expiry in the ordered set. Its nodes take 192 bytes for up to 11 elements, and
/// are about half full after adding in order.
const EXPIRY_BYTES: usize = 32;

/// Every expiry, with the hash of its entry. Two entries with the same expiry and the same hash would
/// share an element. The chance is one in 2^64 for each pair. One of the two is then only hidden
/// when it has expired, and is not removed until it is overwritten.
#[derive(Default)]
pub(super) struct Expiries(BTreeSet<(i64, u64)>);

impl Expiries {
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.0.len() * EXPIRY_BYTES
    }

    #[inline]
    pub fn note_change(&mut self, hash: u64, old: Option<i64>, new: Option<i64>) {
        if old == new {
            return;
        }
        if let Some(at_ms) = old {
            self.0.remove(&(at_ms, hash));
        }
        if let Some(at_ms) = new {
            self.0.insert((at_ms, hash));
        }
    }

    pub fn defrag(&mut self, counts: &mut Reallocations) {
        if !self.0.is_empty() && counts.admit(self.memory_bytes()) {
            self.0 = self.0.iter().copied().collect();
        }
    }

    /// Frees this many elements. True if fewer were left.
    pub fn dismantle(&mut self, elements: usize) -> bool {
        self.0.is_empty() || (0..elements).any(|_| self.0.pop_first().is_none())
    }
}

impl Walked {
    /// The earliest expiry among all entries.
    #[inline]
    pub(in crate::types) fn soonest(&self) -> Option<i64> {
        self.expiries.0.first().map(|(at_ms, _)| *at_ms)
    }

    /// The number of entries that have expired.
    pub(in crate::types) fn due_len(&self, now_ms: i64) -> usize {
        self.expiries.0.range(..(now_ms, 0)).count()
    }

    /// Sets or removes the expiry of an entry. Returns false if there is no such entry.
    pub(in crate::types) fn set_expiry(&mut self, key: &[u8], expiry_ms: Option<i64>) -> bool {
        let hash = self.hash_of(key);
        let Some(mut occupied) = self.occupied(hash, key) else { return false };
        let old = occupied.entry().expiry();
        if old != expiry_ms {
            occupied.set_expiry(expiry_ms);
            self.expiries.note_change(hash, old, expiry_ms);
        }
        true
    }

    /// Removes up to `count` expired entries, and calls `each` with their keys.
    pub(in crate::types) fn expire(&mut self, now_ms: i64, count: usize, each: &mut dyn FnMut(&[u8])) {
        for _ in 0..count {
            let Some((at_ms, hash)) = self.expiries.0.first().copied().filter(|it| it.0 < now_ms) else {
                return;
            };
            self.expiries.0.pop_first();
            let Some(key) = self.key_of(hash, at_ms) else { continue };
            each(&key);
            if let Some(occupied) = self.occupied(hash, &key) {
                drop(occupied.remove());
            }
        }
    }

    fn key_of(&self, hash: u64, expiry_ms: i64) -> Option<Vec<u8>> {
        let mut key = None;
        self.each_of_hash(hash, |entry| {
            if entry.expiry() == Some(expiry_ms) {
                key = Some(entry.key().to_vec());
            }
        });
        key
    }
}
