//! Walks through a table: SCAN, the sweep of a point-in-time iteration, the search for expired entries, and
//! random samples.
//!
//! A *position* is a hash with its bits reversed. A bucket of depth `d` covers the positions that begin with
//! the `d` bits of its number, reversed. So in any state of the table, the buckets cover all positions from 0
//! up without gaps. Splits and merges only divide or join neighbours.
//!
//! A *cursor* is a position with its bits reversed again. This keeps cursors small in small tables.
#![allow(unsafe_code)]

use super::bucket::{LINK, SLOTS};
use super::chain::{self, Place};
use super::directory::CHUNK;
use super::handle::{EntryRef, OwnedEntry};
use super::store::Table;
use crate::types::Payload;

/// Chains with more entries than this are sampled as if they had only this many.
const SAMPLED_CHAIN_MAX: usize = 3 * SLOTS;

/// Limits for the work of one step of [`Table::expire_step`].
#[derive(Clone, Copy, Debug)]
pub struct ExpireLimits {
    /// The most buckets that a step may pass.
    pub buckets: usize,
    /// The most entries with an expiry that a step may check. It still finishes the bucket in which it
    /// reaches the limit.
    pub entries: usize,
}

/// The result of one step of [`Table::expire_step`].
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct ExpireStep {
    /// The cursor for the next step; 0 after the last bucket.
    pub cursor: u64,
    /// The number of buckets passed. A chunk of 1024 buckets without an expiry counts as one.
    pub buckets: usize,
    /// The number of entries with an expiry that were checked.
    pub volatile: usize,
    /// The number of expired entries among them.
    pub expired: usize,
    /// The sum of the remaining TTLs of the others, in milliseconds.
    pub left_ms: i64,
}

impl<V: Payload> Table<V> {
    /// Calls `each` for the entries of one bucket and returns the next cursor. A walk begins at cursor 0 and
    /// ends when 0 is returned.
    ///
    /// An entry that is present throughout a walk is shown at least once, whatever is inserted and removed
    /// between the steps. Any cursor is valid.
    pub fn scan<'t>(&'t self, cursor: u64, mut each: impl FnMut(EntryRef<'t, V>)) -> u64 {
        if self.directory.len() == 0 {
            return 0;
        }
        let index = self.directory.index_of(cursor);
        self.visit(index, |_, entry| each(entry));
        self.end_of(index).map_or(0, u64::reverse_bits)
    }

    /// Walks from a position to the end of its bucket. Calls `each` for entries without a mark, and clears
    /// the marks of the others. Returns the next position, or `None` at the end of the table. All positions
    /// before the returned one are then *passed*.
    ///
    /// Point-in-time iterations are built on this. They must follow two rules. Before an entry that is
    /// neither passed nor marked changes, copy it, and mark the entry if it stays. Mark every new entry at a
    /// position that is not passed.
    pub fn sweep(&self, position: u64, mut each: impl FnMut(EntryRef<'_, V>)) -> Option<u64> {
        if self.directory.len() == 0 {
            return None;
        }
        let index = self.directory.index_of(position.reverse_bits());
        // A merge may have joined this bucket with one that was already passed.
        let partly_passed = self.start_of(index) < position;
        self.fetch_ahead(index);
        self.visit(index, |place, entry| {
            if partly_passed && self.hash_of(entry.key()).reverse_bits() < position {
                return;
            }
            if entry.is_marked() {
                // SAFETY: the place holds this entry. An EntryRef does not promise that the mark stays the
                // same, and tables are not shared between threads.
                unsafe { self.entry_at(place).set_mark(false) };
            } else {
                each(entry);
            }
        });
        self.end_of(index)
    }

    /// Prefetches what the steps of [`Table::scan`] after this cursor will read.
    pub(crate) fn prefetch_after(&self, cursor: u64) {
        if self.directory.len() > 0 {
            self.fetch_ahead(self.directory.index_of(cursor));
        }
    }

    /// Prefetches the entries of the bucket that the walk visits next, and the bucket after that one. The
    /// processor cannot predict them, because the walk does not follow the order in memory.
    #[inline]
    fn fetch_ahead(&self, index: usize) {
        let next =
            |index| self.end_of(index).map(|position| self.directory.index_of(position.reverse_bits()));
        let Some(following) = next(index) else { return };
        self.prefetch_entries(following);
        if let Some(later) = next(following) {
            self.prefetch_first(later);
        }
    }

    /// Calls `each` for entries that have expired at `now_ms`. The walk follows the numbers of the buckets.
    /// It may miss entries that move between buckets meanwhile; the next walk finds them.
    pub fn expire_step(
        &self,
        cursor: u64,
        now_ms: i64,
        limits: ExpireLimits,
        mut each: impl FnMut(EntryRef<'_, V>),
    ) -> ExpireStep {
        let mut step = ExpireStep::default();
        let mut index = cursor as usize;
        while index < self.directory.len() && self.volatile != 0 {
            if step.buckets >= limits.buckets || step.volatile >= limits.entries {
                step.cursor = index as u64;
                return step;
            }
            step.buckets += 1;
            if self.directory.chunk_volatile(index) == 0 {
                index = (index / CHUNK + 1) * CHUNK;
                continue;
            }
            self.visit_volatile(index, |entry| {
                step.volatile += 1;
                let left_ms = entry.expiry().unwrap_or(i64::MAX).saturating_sub(now_ms);
                if left_ms <= 0 {
                    step.expired += 1;
                    each(entry);
                } else {
                    step.left_ms = step.left_ms.saturating_add(left_ms);
                }
            });
            index += 1;
        }
        step
    }

    /// A random entry. All are equally likely, except those in chains of more than 21 entries. `random` must
    /// return uniformly distributed numbers.
    pub fn random(&self, random: &mut impl FnMut() -> u64) -> Option<EntryRef<'_, V>> {
        // SAFETY: the place holds an entry, which stays while the table is borrowed.
        self.random_place(random).map(|place| unsafe { EntryRef::new(self.entry_at(place)) })
    }

    /// Removes a random entry and returns it. The choice is that of [`random`](Self::random).
    pub fn take_random(&mut self, random: &mut impl FnMut() -> u64) -> Option<OwnedEntry<V>> {
        let place = self.random_place(random)?;
        // SAFETY: the place holds an entry, whose hash is computed from its key. Nothing else refers to it
        // after its release.
        unsafe {
            let hash = self.hash_of(self.entry_at(place).key());
            Some(OwnedEntry::new(self.release(place, hash)))
        }
    }

    fn random_place(&self, random: &mut impl FnMut() -> u64) -> Option<Place> {
        if self.len == 0 {
            return None;
        }
        // Rejection sampling: each place of each chain is equally likely. After 100 empty ones, the first entry
        // found is good enough.
        for _ in 0..100 {
            let drawn = below(random(), self.directory.len() * SAMPLED_CHAIN_MAX);
            if let Some(place) = self.filled_place(drawn / SAMPLED_CHAIN_MAX, drawn % SAMPLED_CHAIN_MAX) {
                return Some(place);
            }
        }
        let start = below(random(), self.directory.len());
        self.circle(start).find_map(|index| self.nth(index, 0))
    }

    /// The place with this number in the chain of bucket `index`, if it holds an entry. Links have no number.
    #[inline]
    fn filled_place(&self, index: usize, mut number: usize) -> Option<Place> {
        let mut bucket = self.directory.bucket(index);
        // SAFETY: the chain is alive and unchanged while the table is borrowed.
        unsafe {
            while number >= LINK
                && let Some(next) = (*bucket).link()
            {
                (bucket, number) = (next, number - LINK);
            }
            (*bucket).occupied().contains(number).then_some(Place { bucket, index: number })
        }
    }

    /// A random entry with an expiry. Chunks of 1024 buckets are chosen exactly in proportion to their number
    /// of such entries. Within a chunk, the search begins at a random bucket. So an entry after a gap is more
    /// likely than others.
    pub fn random_volatile(&self, random: &mut impl FnMut() -> u64) -> Option<EntryRef<'_, V>> {
        if self.volatile == 0 {
            return None;
        }
        let first = self.directory.volatile_chunk(below(random(), self.volatile))?;
        let len = CHUNK.min(self.directory.len() - first);
        let start = below(random(), len);
        let indices = (0..len).map(|step| first + (start + step) % len);
        indices.into_iter().find_map(|index| {
            let rank = below(random(), self.directory.count(index).1.max(1));
            self.nth_volatile(index, rank)
        })
    }

    /// Calls `each` for about `count` entries, from a random bucket on. There are fewer if `10 * count`
    /// buckets do not hold that many.
    pub fn sample(
        &self,
        count: usize,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(EntryRef<'_, V>),
    ) {
        if self.len == 0 {
            return;
        }
        let mut left = count.min(self.len);
        let start = below(random(), self.directory.len());
        for index in self.circle(start).take(count.saturating_mul(10)) {
            self.prefetch_entries(index);
            self.visit(index, |_, entry| {
                if left > 0 {
                    left -= 1;
                    each(entry);
                }
            });
            if left == 0 {
                return;
            }
        }
    }

    /// All bucket numbers, beginning with `start` and wrapping around.
    fn circle(&self, start: usize) -> impl Iterator<Item = usize> + use<V> {
        let len = self.directory.len();
        (start..len).chain(0..start)
    }

    fn nth(&self, index: usize, rank: usize) -> Option<Place> {
        let (mut found, mut at) = (None, 0);
        self.visit_places(index, false, |place| {
            if at == rank {
                found = Some(place);
            }
            at += 1;
        });
        found
    }

    fn nth_volatile(&self, index: usize, rank: usize) -> Option<EntryRef<'_, V>> {
        let (mut found, mut at) = (None, 0);
        self.visit_places(index, true, |place| {
            if at == rank {
                found = Some(place);
            }
            at += 1;
        });
        // SAFETY: the place holds an entry, which stays while the table is borrowed.
        found.map(|place| unsafe { EntryRef::new(self.entry_at(place)) })
    }

    pub(super) fn visit_volatile(&self, index: usize, mut each: impl FnMut(EntryRef<'_, V>)) {
        // SAFETY: the place holds an entry, which stays while the table is borrowed.
        self.visit_places(index, true, |place| each(unsafe { EntryRef::new(self.entry_at(place)) }));
    }

    fn visit<'t>(&'t self, index: usize, mut each: impl FnMut(Place, EntryRef<'t, V>)) {
        // SAFETY: the place holds an entry, which stays while the table is borrowed.
        self.visit_places(index, false, |place| each(place, unsafe { EntryRef::new(self.entry_at(place)) }));
    }

    /// Calls `each` for the places of a bucket's entries, including those in overflow buckets. With
    /// `volatile_only`, entries without an expiry are skipped.
    fn visit_places(&self, index: usize, volatile_only: bool, mut each: impl FnMut(Place)) {
        // SAFETY: the chain is alive and unchanged while the table is borrowed.
        for bucket in unsafe { chain::buckets(self.directory.bucket(index)) } {
            // SAFETY: the chain is alive and unchanged while the table is borrowed.
            let view = unsafe { &*bucket };
            for index in view.occupied() {
                if !volatile_only || view.is_volatile(index) {
                    each(Place { bucket, index });
                }
            }
        }
    }

    /// The first position that a bucket covers.
    fn start_of(&self, index: usize) -> u64 {
        (index as u64).reverse_bits()
    }

    /// The first position after those that a bucket covers. `None` for the last bucket.
    fn end_of(&self, index: usize) -> Option<u64> {
        let covered = 1_u64.checked_shl(64 - self.directory.depth(index))?;
        self.start_of(index).checked_add(covered)
    }
}

/// Maps a random word to a number below `bound` (Lemire's multiplication). The bias is below `bound / 2^64`.
#[inline]
pub fn below(word: u64, bound: usize) -> usize {
    ((u128::from(word) * bound as u128) >> 64) as usize
}
