//! The steps of the work in the background.

use std::io;
use std::time::Duration;

use seawall_base::injected;
use seawall_base::time::Monotonic;
use seawall_base::tuned;

use super::keyspaces::{KEYS_AHEAD, Keyspaces, prefetch};
use super::state::{Memory, Slice, Tiering};
use crate::flex::Extent;
use crate::flex::appending::Appended;
use crate::flex::store::{Held, Loss};
use crate::keyspace::databases::Keyspace;

/// A command that replaces blocks takes at most this part of `maxmemory` before it spills them itself.
const GROWTH_DIVISOR: usize = 8;

/// A record that cannot be read.
pub struct LostValue {
    /// Where it is.
    pub extent: Extent,
    /// What the last read has said.
    pub error: io::Error,
    /// The number of the database and the name of the key that still has it.
    pub key: Option<(usize, Vec<u8>)>,
}

impl Tiering {
    /// Acts on the operations that have ended. True if more can be done.
    pub fn finish(&mut self, keyspaces: &mut Keyspaces<'_>, now: Monotonic) -> bool {
        let mut slice = Slice::new();
        self.end_writes(keyspaces, &mut slice);
        self.store.end_block_reads();
        self.end_reads(keyspaces, now) | slice.is_over()
    }

    /// Returns the number of records.
    fn end_writes(&mut self, keyspaces: &mut Keyspaces<'_>, slice: &mut Slice) -> usize {
        let mut count = 0;
        while !slice.is_over()
            && let Some(Appended { owner, extent, original }) = self.appender.next_written(&self.store)
        {
            if count % KEYS_AHEAD == 0
                && let Some(database) = keyspaces.find(owner, |_| true)
            {
                prefetch(database, self.appender.written_owners().map(|it| (it.hash, it.slot)));
            }
            count += 1;
            match original {
                Some(original) => self.on_copied(keyspaces, owner, (original, extent)),
                None => self.on_spilled(keyspaces, owner, extent),
            }
            slice.spend(None);
        }
        while !slice.is_over() && self.store.end_block_write() {
            count += 1;
            slice.spend(None);
        }
        count
    }

    /// Orders the next operations. True if more can be done.
    pub fn begin(
        &mut self,
        keyspaces: &mut Keyspaces<'_>,
        memory: Memory,
        stays_hot: &dyn Fn(&[u8]) -> bool,
        now: Monotonic,
    ) -> bool {
        self.drop_outdated_reads();
        // Delayed reads wait for the spills, so these cannot wait for a whole batch.
        let had_delayed = !self.fetches.delayed.is_empty();
        self.spills.is_due |= had_delayed && !injected!("flex-reads-wait-for-tick");
        let has_more = self.begin_writes(keyspaces, memory, stays_hot);
        self.begin_reads(memory, now);
        let has_more = has_more || !had_delayed && !self.fetches.delayed.is_empty();
        debug_assert!(has_more || !self.delays_in_vain(), "reads wait for room that nothing makes");
        has_more
    }

    /// Whether reads are delayed although nothing is under way whose end would bring another step.
    fn delays_in_vain(&self) -> bool {
        let is_writing =
            self.store.counts().spilling_bytes > 0 || self.spills.is_blocked || !self.may_append();
        !self.fetches.delayed.is_empty()
            && self.fetches.running.is_empty()
            && !is_writing
            && !self.waiters.has_ready()
    }

    /// Takes a step toward free memory while the whole node waits. False if no further step would free any.
    pub fn free_blocking(&mut self, keyspaces: &mut Keyspaces<'_>, memory: Memory) -> bool {
        self.hurry();
        let has_more =
            self.release_fetched(keyspaces, memory) | self.begin_writes(keyspaces, memory, &|_| false);
        let has_waited = !has_more && self.is_making_room(memory) && self.store.wait_blocking();
        self.end_writes(keyspaces, &mut Slice::new()) > 0
            || has_more
            || has_waited
            || self.waits_for_held_segments() && self.drop_queued_reads()
    }

    fn begin_writes(
        &mut self,
        keyspaces: &mut Keyspaces<'_>,
        memory: Memory,
        stays_hot: &dyn Fn(&[u8]) -> bool,
    ) -> bool {
        self.fit_into(memory);
        self.store.tend_space();
        let has_more = self.compact(keyspaces) | self.spill(keyspaces, memory, stays_hot);
        if !has_more && !self.is_busy() {
            self.appender.flush(&self.store);
        }
        if !has_more && !self.is_busy() {
            self.store.flush_blocks();
        }
        if self.spills.current.is_some() || self.spills.is_blocked || has_more {
            self.store.tend_space();
        }
        has_more
    }

    fn fit_into(&mut self, memory: Memory) {
        let (store, buffer_bytes) = (&self.store, memory.limit - memory.tight_bytes());
        self.appender.fit_into(store, buffer_bytes);
        store.block_appender.borrow_mut().fit_into(store, buffer_bytes);
        let room_bytes =
            memory.ceiling.saturating_sub(memory.used).max(Memory::helpful_bytes_min(memory.limit));
        // The cache takes half of the free memory, and gives way before any value is spilled.
        let free_bytes = (memory.threshold + store.block_buffer_bytes()).saturating_sub(memory.used);
        store.limit_blocks(
            memory.read_bytes_max().max(free_bytes / 2),
            room_bytes.min(memory.limit / tuned!(GROWTH_DIVISOR, 256..=4096)),
        );
    }

    /// Call it when neither step has more to do.
    pub fn rest(&mut self) {
        self.spills.is_due &= self.spills.owed_bytes > 0 || self.is_busy();
    }

    /// Whether requests have left work for a step.
    pub fn has_work(&self, memory: Memory) -> bool {
        self.fetches.has_news
            || self.has_loss()
            || self.store.has_operations()
            || self.wants_batch(memory)
            || self.has_too_many_fetched(memory)
    }

    /// The next steps spill what is above the threshold, however little.
    pub fn hurry(&mut self) {
        self.spills.is_due = true;
    }

    /// Time has passed.
    pub fn tick(&mut self, passed: Duration) {
        self.store.tick(passed);
        self.waiters.tick(passed);
        self.tick_compaction(passed);
        self.hurry();
    }

    /// Whether [`Tiering::take_loss`] has one.
    pub fn has_loss(&self) -> bool {
        !self.store.losses.borrow().is_empty()
    }

    /// Those who wait for it go on. So the caller must remove its key, or end the process.
    pub fn take_loss(&mut self, keyspace: &Keyspace) -> Option<LostValue> {
        let Loss { record: Held { owner, extent, .. }, error, is_of_snapshot } =
            self.store.losses.borrow_mut().pop()?;
        if !is_of_snapshot {
            self.end_waits(extent, 0);
        }
        let name = |number: usize| {
            Some((number, keyspace.databases[number].cold_entry(owner, extent)?.key().to_vec()))
        };
        Some(LostValue { extent, error, key: keyspace.databases.number_of(owner.database).and_then(name) })
    }
}
