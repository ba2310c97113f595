//! The expiries in a large hash or set. Each stands in the entry of its field or member, and in an ordered set.

use std::collections::BTreeSet;

use super::handle::EntryRef;
use super::ranked::Ranked;
use super::walk::below;
use super::walked::Walked;
use crate::types::hash::is_due;
use crate::types::payload::Never;
use crate::types::reallocation::Reallocations;

/// Estimated bytes for each expiry in the ordered set. It takes 16, and nodes are half full after adding in order.
const EXPIRY_BYTES: usize = 32;
/// After this many expired entries in a row, a random entry is chosen by its rank among the others.
const DUE_DRAWS_MAX: usize = 64;

/// Every expiry, with the hash of its entry. Two entries with the same expiry and the same hash would
/// share an element. The chance is one in 2^64 for each pair. One of the two is then only hidden
/// when it has expired, and is not removed until it is overwritten.
#[derive(Default)]
pub(super) struct Expiries {
    /// It is boxed, so that the many tables without expiries stay small.
    ordered: Option<Box<Ranked<(i64, u64)>>>,
    len: usize,
}

impl Expiries {
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.len * EXPIRY_BYTES
    }

    #[inline]
    pub fn note_change(&mut self, hash: u64, old: Option<i64>, new: Option<i64>) {
        if old != new {
            self.change(hash, old, new);
        }
    }

    fn change(&mut self, hash: u64, old: Option<i64>, new: Option<i64>) {
        let ordered = self.ordered.get_or_insert_default();
        self.len -= usize::from(old.is_some_and(|at_ms| ordered.remove((at_ms, hash))));
        self.len += usize::from(new.is_some_and(|at_ms| ordered.insert((at_ms, hash))));
        if self.len == 0 {
            self.ordered = None;
        }
    }

    #[inline]
    fn first(&self) -> Option<(i64, u64)> {
        self.ordered.as_ref()?.first()
    }

    fn pop_first(&mut self) -> Option<(i64, u64)> {
        self.first().inspect(|(at_ms, hash)| self.change(*hash, Some(*at_ms), None))
    }

    pub fn defrag(&mut self, counts: &mut Reallocations) {
        if self.len > 0 && counts.admit(self.memory_bytes()) {
            self.ordered = self.ordered.clone();
        }
    }

    /// Frees this many elements. True if fewer were left.
    pub fn dismantle(&mut self, elements: usize) -> bool {
        self.len == 0 || (0..elements).any(|_| self.pop_first().is_none())
    }
}

impl Walked {
    /// The earliest expiry among all entries.
    #[inline]
    pub(in crate::types) fn soonest(&self) -> Option<i64> {
        self.expiries.first().map(|(at_ms, _)| at_ms)
    }

    /// The number of entries that have expired. It takes logarithmic time.
    pub(in crate::types) fn due_len(&self, now_ms: i64) -> usize {
        self.expiries.ordered.as_ref().map_or(0, |ordered| ordered.rank((now_ms, 0)))
    }

    /// A random entry that has not expired. All are equally likely. Only if nearly all have expired, and the choice falls
    /// on one without an expiry, the table is searched for it.
    pub(in crate::types) fn random_live(
        &self,
        now_ms: i64,
        random: &mut impl FnMut() -> u64,
    ) -> Option<EntryRef<'_, Never>> {
        let mut draws = (0..DUE_DRAWS_MAX).map_while(|_| self.random(random));
        if let Some(entry) = draws.find(|entry| !is_due(entry.expiry(), now_ms)) {
            return Some(entry);
        }
        let due = self.due_len(now_ms);
        let rank = due + below(random(), Some(self.len() - due).filter(|live| *live > 0)?);
        match self.expiries.ordered.as_ref()?.get(rank) {
            Some((at_ms, hash)) => self.entry_of(hash, at_ms),
            None => self.nth_without_expiry(rank - self.expiries.len),
        }
    }

    fn nth_without_expiry(&self, rank: usize) -> Option<EntryRef<'_, Never>> {
        let (mut cursor, mut passed, mut found) = (0, 0, None);
        loop {
            cursor = self.scan(cursor, |entry| {
                if entry.expiry().is_none() {
                    (found, passed) = (found.or((passed == rank).then_some(entry)), passed + 1);
                }
            });
            if cursor == 0 || found.is_some() {
                return found;
            }
        }
    }

    /// Calls `each` for `count` different random entries that have not expired. It takes time in proportion to the share
    /// of those that is wanted, which must be at most a third.
    pub(in crate::types) fn choose_few_live<'t>(
        &'t self,
        (count, now_ms): (usize, i64),
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(EntryRef<'t, Never>),
    ) {
        // Otherwise each of several draws could search the table.
        let has_only_timed = self.expiries.len == self.len();
        let mut chosen = BTreeSet::new();
        while chosen.len() < count {
            let drawn = if has_only_timed { self.random_live(now_ms, random) } else { self.random(random) };
            let Some(entry) = drawn else { return };
            if !is_due(entry.expiry(), now_ms) && chosen.insert(entry.key()) {
                each(entry);
            }
        }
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
            let Some((at_ms, hash)) = self.expiries.first().filter(|it| it.0 < now_ms) else { return };
            self.expiries.pop_first();
            let Some(key) = self.entry_of(hash, at_ms).map(|entry| entry.key().to_vec()) else { continue };
            each(&key);
            if let Some(occupied) = self.occupied(hash, &key) {
                drop(occupied.remove());
            }
        }
    }

    fn entry_of(&self, hash: u64, expiry_ms: i64) -> Option<EntryRef<'_, Never>> {
        let mut found = None;
        self.each_of_hash(hash, |entry| {
            if entry.expiry() == Some(expiry_ms) {
                found = Some(entry);
            }
        });
        found
    }
}
