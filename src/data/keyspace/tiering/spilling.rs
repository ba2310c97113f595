//! Writes hot values to the file. A value becomes cold only when its write has ended, and only if it has not changed.
//!
//! The candidates are visited in turn, and one is spilled if it was not used since the last visit (the CLOCK algorithm).
//! The blocks of lists and streams go first, but for the newest ones, so that a short queue stays in memory.

use seawall_base::{sometimes, tuned};

use super::keyspaces::{KEYS_AHEAD, Keyspaces, prefetch};
use super::state::{Fetched, Memory, Slice, Tiering};
use crate::flex::extent::Owner;
use crate::flex::value::spillable_bytes;
use crate::flex::{Extent, Status};
use crate::keyspace::cleared::is_large_object;
use crate::keyspace::database::Database;
use crate::keyspace::tier::Backing;

/// A batch is at most this part of `maxmemory`.
const BATCH_DIVISOR: usize = 128;
/// Blocks may keep this part of the memory of all hot values.
const BLOCKS_DIVISOR: usize = 2;

impl Tiering {
    fn batch_bytes(&self, memory: Memory) -> usize {
        self.store.sizes.block_bytes().min(memory.limit / tuned!(BATCH_DIVISOR, 128..=4096)).max(1)
    }

    fn has_excess(&self, memory: Memory) -> bool {
        let counts = self.store.counts.borrow();
        let buffers = if memory.is_tight() { 0 } else { self.store.buffer_bytes() };
        (counts.candidates > 0 || self.store.unspilled_block_bytes() > 0)
            && memory.used > memory.threshold + counts.spilling_bytes + buffers
            && self.unwritten_bytes() > counts.spilling_bytes + memory.hot_bytes_min(self.unwritten_bytes())
    }

    /// Whether memory is tight, and spills would free enough of it to be worth a wait.
    pub(super) fn delays_writers(&self, memory: Memory) -> bool {
        memory.is_tight() && self.unwritten_bytes() > Memory::helpful_bytes_min(memory.limit)
    }

    /// Whether spills are under way or will begin, so that a wait for room ends.
    pub(super) fn is_making_room(&self, memory: Memory) -> bool {
        let will_begin = || self.has_excess(memory) && !self.spills.has_found_none;
        self.status() == Status::Ok && (self.store.counts().spilling_bytes > 0 || will_begin())
    }

    /// Whether a batch of spills should begin.
    pub(super) fn wants_batch(&self, memory: Memory) -> bool {
        let is_worth =
            || self.unwritten_bytes() >= self.store.counts().spilling_bytes + self.batch_bytes(memory);
        self.has_excess(memory)
            && (self.spills.is_due || is_worth())
            && self.store.room_bytes() > 0
            && !self.spills.is_blocked
            && self.may_append()
    }

    /// Whether the disk has to catch up first.
    pub(super) fn is_busy(&self) -> bool {
        self.appender.is_busy_with(&self.store.block_appender.borrow())
    }

    pub(super) fn may_append(&self) -> bool {
        !self.is_busy() && self.compaction.as_ref().is_none_or(|it| it.credit_bytes >= 0)
    }

    /// Keys for which `stays_hot` holds are passed over. True if more can be done.
    pub(super) fn spill(
        &mut self,
        keyspaces: &mut Keyspaces<'_>,
        memory: Memory,
        stays_hot: &dyn Fn(&[u8]) -> bool,
    ) -> bool {
        let mut slice = Slice::new();
        self.spills.has_found_none = false;
        while !slice.is_over() && self.may_append() && self.append_current(keyspaces, &mut slice) {
            if self.spills.owed_bytes == 0 && self.wants_batch(memory) {
                self.spills.owed_bytes = self.batch_bytes(memory);
            }
            let has_no_key = self.spills.passed_over >= self.store.counts().candidates;
            let block_bytes = self.store.unspilled_block_bytes();
            self.spills.has_found_none = has_no_key && block_bytes == 0;
            if self.spills.owed_bytes == 0 || self.spills.has_found_none {
                (self.spills.owed_bytes, self.spills.passed_over) = (0, 0);
                return false;
            }
            match has_no_key || block_bytes > self.unwritten_bytes() / BLOCKS_DIVISOR {
                true => self.append_block(&mut slice),
                false => self.visit_next(keyspaces, stays_hot),
            }
            slice.spend(None);
        }
        slice.is_over()
    }

    fn visit_next(&mut self, keyspaces: &mut Keyspaces<'_>, stays_hot: &dyn Fn(&[u8]) -> bool) {
        let Some((database, owner)) = self.next_candidate(keyspaces) else {
            return self.spills.passed_over = usize::MAX;
        };
        self.spills.visits += 1;
        if let Some(tier) = database.tier().filter(|_| self.spills.visits.is_multiple_of(KEYS_AHEAD)) {
            prefetch(database, tier.candidates.range(owner.hash..).map(|(hash, slot)| (*hash, *slot)));
        }
        if self.recency.take(owner.hash) > 0 && !self.is_last_resort() {
            return;
        }
        let entry = database.only_entry(owner);
        if self.waiters.is_pinned(owner) || entry.is_some_and(|it| stays_hot(it.key())) {
            return self.spills.passed_over += 1;
        }
        let bytes = entry.map_or(0, |it| spillable_bytes(it, self.store.sizes));
        if let Some(entry) = entry.filter(|_| bytes > 0) {
            self.spills.encoder.begin(owner.database, entry);
            (self.spills.current, self.spills.passed_over) = (Some((owner, bytes)), 0);
            database.tier_mut().set_backing(owner.hash, Backing::Encoding, bytes);
        }
        database.tier_mut().set_candidate(owner.hash, None);
    }

    /// Whether all candidates have to go, used or not.
    fn is_last_resort(&self) -> bool {
        self.unwritten_bytes() <= self.store.counts().spilling_bytes + self.spills.owed_bytes
    }

    fn next_candidate<'k>(&mut self, keyspaces: &'k mut Keyspaces<'_>) -> Option<(&'k mut Database, Owner)> {
        let mut has_wrapped = false;
        loop {
            let (number, from) = self.spills.next;
            let tier = keyspaces.get(number).map(|database| database.tier());
            match tier.map(|it| it.and_then(|tier| Some((tier.id, tier.candidates.range(from..).next()?)))) {
                Some(Some((database, (&hash, &slot)))) => {
                    self.spills.next = hash.checked_add(1).map_or((number + 1, 0), |next| (number, next));
                    return Some((keyspaces.get(number)?, Owner { database, slot, hash }));
                }
                Some(None) => self.spills.next = (number + 1, 0),
                None if has_wrapped => return None,
                None => (self.spills.next, has_wrapped) = ((0, 0), true),
            }
        }
    }

    /// Continues with the record in the encoder. True if the encoder is free.
    fn append_current(&mut self, keyspaces: &mut Keyspaces<'_>, slice: &mut Slice) -> bool {
        let Some((owner, bytes)) = self.spills.current else {
            if self.spills.is_blocked {
                self.append_block(slice);
            }
            return !self.spills.is_blocked;
        };
        if !self.spills.encoder.step(self.store.sizes.record_bytes_max()) {
            sometimes!("flex: value is encoded in slices");
            slice.end();
            return false;
        }
        let database = keyspaces.with_backing(owner, Backing::Encoding);
        self.spills.is_blocked = database.is_some_and(|it| !self.append(it, (owner, bytes), slice));
        if !self.spills.is_blocked {
            self.spills.current = None;
            self.spills.encoder.record.clear();
            self.spills.encoder.record.shrink_to(self.store.sizes.block_bytes());
        }
        !self.spills.is_blocked
    }

    /// False if the file has no room now.
    fn append(&mut self, database: &mut Database, (owner, bytes): (Owner, usize), slice: &mut Slice) -> bool {
        let record = &self.spills.encoder.record;
        if record.len() > self.store.sizes.record_bytes_max() {
            // It stays hot, and is no candidate any more.
            return database.tier_mut().end_backing(owner.hash);
        }
        let Some(extent) = self.appender.append(&self.store, record, owner, None) else { return false };
        database.tier_mut().set_backing(owner.hash, Backing::Writing(extent), bytes);
        self.store.counters.borrow_mut().spilled_bytes += extent.bytes() as u64;
        self.on_appended(extent, bytes, slice);
        true
    }

    fn append_block(&mut self, slice: &mut Slice) {
        let extent = self.store.spill_block();
        self.spills.is_blocked = extent.is_none() && self.store.unspilled_block_bytes() > 0;
        extent.into_iter().for_each(|extent| self.on_appended(extent, extent.bytes(), slice));
    }

    /// The record will free `bytes` of memory.
    fn on_appended(&mut self, extent: Extent, bytes: usize, slice: &mut Slice) {
        self.spills.owed_bytes = self.spills.owed_bytes.saturating_sub(bytes);
        self.compaction.iter_mut().for_each(|it| it.credit_bytes -= extent.bytes() as isize);
        slice.spend(Some(extent));
    }

    pub(super) fn on_spilled(&mut self, keyspaces: &mut Keyspaces<'_>, owner: Owner, extent: Extent) {
        let Some(database) = keyspaces.with_backing(owner, Backing::Writing(extent)) else {
            return sometimes!("flex: value has changed during its write");
        };
        if self.waiters.is_pinned(owner) {
            sometimes!("flex: value is pinned during its write");
            return self.keep_as_fetched(database, owner, extent);
        }
        sometimes!("flex: value is spilled");
        self.discarded.extend(database.make_cold(owner, extent).filter(|it| is_large_object(it)));
    }

    /// A hot value has got a record.
    pub(super) fn keep_as_fetched(&mut self, database: &mut Database, owner: Owner, extent: Extent) {
        let bytes = database.only_entry(owner).map_or(0, |it| spillable_bytes(it, self.store.sizes));
        database.tier_mut().set_backing(owner.hash, Backing::Written(extent), bytes);
        self.add_fetched(Fetched { owner, extent, bytes: bytes.max(extent.bytes()) });
    }
}
