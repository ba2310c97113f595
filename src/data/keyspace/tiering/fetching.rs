//! Brings cold values back.
//!
//! A fetched value keeps its record for a while. If it is not used again by then, it becomes cold without a write. So a
//! scan through all keys neither wears the disk nor displaces the hot ones.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use super::keyspaces::Keyspaces;
use super::state::{Fetched, Memory, Slice, Tiering};
use super::waiters::WaiterId;
use crate::flex::reading::{Progress, Reading};
use crate::flex::store::Held;
use crate::flex::{Extent, Status};
use crate::keyspace::cleared::is_large_object;
use crate::keyspace::database::Database;
use crate::keyspace::key::Key;
use crate::keyspace::tier::Backing;
use crate::types::OwnedEntry;

impl Tiering {
    /// Pins a key, and has it read if it is cold. All who ask for it share one read.
    pub fn fetch(&mut self, waiter: WaiterId, database: &Database, key: &Key<'_>) {
        self.waiters.pin(waiter, database, key.hash);
        let Some(mut record) = database.cold_record(key) else { return };
        if injected!("flex-reuse-under-read") {
            record.hold = Rc::new(*record.hold);
        }
        let waits = self.fetches.waits.entry(record.extent).or_default();
        waits.push(self.waiters.expect(waiter, record.extent.bytes()));
        sometimes!("flex: requests share a read", waits.len() > 1);
        if let [first] = &waits[..] {
            first.note_asked(record.extent.bytes());
            self.fetches.queued.push_back(record);
            self.fetches.has_news = true;
        }
    }

    /// Pins a hot key. One that was fetched counts like a read, or each new try of a pipeline would fetch further ahead.
    pub fn pin(&mut self, waiter: WaiterId, database: &Database, key: &Key<'_>) {
        let record = database.tier().and_then(|tier| tier.backing(key.hash)?.extent());
        self.waiters.pin_fetched(waiter, database, key.hash, record.map_or(0, Extent::bytes));
    }

    /// Makes a key hot while the whole node waits. False if it was not cold.
    pub fn fetch_blocking(&mut self, database: &mut Database, key: &Key<'_>) -> bool {
        let Some(record) = database.cold_record(key) else { return false };
        self.install(database, &record, self.store.read_blocking(record.extent));
        true
    }

    /// Returns the memory of the value.
    fn install(
        &mut self,
        database: &mut Database,
        &Held { owner, extent, .. }: &Held,
        value: OwnedEntry,
    ) -> usize {
        let bytes = database.install(owner, extent, value).max(extent.bytes());
        self.recency.take(owner.hash);
        self.add_fetched(Fetched { owner, extent, bytes });
        bytes
    }

    pub(super) fn add_fetched(&mut self, fetched: Fetched) {
        self.fetches.fetched_bytes += fetched.bytes;
        self.fetches.fetched.push_back(fetched);
    }

    /// True if more can be done.
    pub(super) fn end_reads(&mut self, keyspaces: &mut Keyspaces<'_>, now: Monotonic) -> bool {
        let (mut running, mut slice) = (std::mem::take(&mut self.fetches.running), Slice::new());
        running.retain_mut(|(reading, since)| {
            let has_ended = !slice.is_over() && self.advance_read(keyspaces, reading, &mut slice);
            if has_ended {
                self.fetches.running_bytes -= reading.record.extent.bytes();
                self.read_times.push(now - *since);
            }
            !has_ended
        });
        // A large value must not hold up the reads behind it.
        let first = usize::from(slice.is_over()).min(running.len());
        running.rotate_left(first);
        self.fetches.running = running;
        slice.is_over()
    }

    /// True if it has ended. Those who wait for a lost value go on when that is dealt with.
    fn advance_read(
        &mut self,
        keyspaces: &mut Keyspaces<'_>,
        reading: &mut Reading,
        slice: &mut Slice,
    ) -> bool {
        match reading.step(&self.store) {
            Progress::Waiting => return false,
            Progress::Working => {
                slice.end();
                return false;
            }
            Progress::Done(value) => self.on_read(keyspaces, &reading.record, value),
            Progress::Lost => {}
        }
        slice.spend(Some(reading.record.extent));
        true
    }

    fn on_read(&mut self, keyspaces: &mut Keyspaces<'_>, record: &Held, value: OwnedEntry) {
        self.store.counters.borrow_mut().reads += 1;
        let database = match injected!("flex-late-fetch-overwrites") {
            true => keyspaces.find(record.owner, |it| it.may_be_overwritten(record)),
            false => keyspaces.with_cold(record.owner, record.extent),
        };
        sometimes!("flex: key has changed during its read", database.is_none());
        let bytes = database.map_or(0, |database| self.install(database, record, value));
        self.end_waits(record.extent, bytes);
    }

    /// The value takes this memory.
    pub(super) fn end_waits(&mut self, extent: Extent, bytes: usize) {
        let waits = self.fetches.waits.remove(&extent).unwrap_or_default();
        // A request that names a key twice has its value once.
        for same in waits.chunk_by(Rc::ptr_eq) {
            self.waiters.on_read(&same[0], same.len(), bytes);
        }
    }

    /// Lets go of their segments. Those who wait for them are woken, and ask again. False if there was none.
    pub(super) fn drop_queued_reads(&mut self) -> bool {
        let records = Vec::from_iter(self.fetches.delayed.drain(..).chain(self.fetches.queued.drain(..)));
        records.iter().for_each(|record| self.end_waits(record.extent, 0));
        !records.is_empty()
    }

    /// The same for the reads that keep a segment without live records from a spill. They may wait for that very spill.
    pub(super) fn drop_outdated_reads(&mut self) {
        if !self.fetches.delayed.is_empty() && self.waits_for_held_segments() {
            let is_outdated = |record: &Held| self.store.segments.borrow().is_drained(&record.hold);
            let outdated: VecDeque<Held>;
            (outdated, self.fetches.delayed) =
                std::mem::take(&mut self.fetches.delayed).into_iter().partition(is_outdated);
            outdated.iter().for_each(|record| self.end_waits(record.extent, 0));
        }
    }

    /// Whether fetched values have to leave their queue.
    pub(super) fn has_too_many_fetched(&self, memory: Memory) -> bool {
        let is_short = memory.is_tight()
            || self.spills.is_due && memory.used > memory.threshold + self.unwritten_bytes();
        let bytes_max = if is_short { memory.hot_bytes_min(0) / 2 } else { usize::MAX };
        self.fetches.fetched_bytes > bytes_max.min(memory.fetched_bytes_max())
    }

    /// Makes the oldest fetched values cold, or hot for good. It needs no disk. True if more can be done.
    pub fn release_fetched(&mut self, keyspaces: &mut Keyspaces<'_>, mut memory: Memory) -> bool {
        let mut slice = Slice::new();
        for _ in 0..self.fetches.fetched.len() {
            let goes_on = !slice.is_over() && self.has_too_many_fetched(memory);
            let Some(fetched) = self.fetches.fetched.pop_front_if(|_| goes_on) else { break };
            self.fetches.fetched_bytes -= fetched.bytes;
            if self.waiters.is_pinned(fetched.owner) {
                self.add_fetched(fetched);
                continue;
            }
            slice.spend(None);
            memory.used = memory.used.saturating_sub(self.release(keyspaces, fetched, memory));
        }
        slice.is_over()
    }

    fn is_used_again(&mut self, hash: u64) -> bool {
        self.recency.take(hash) > 1 || self.fetches.before.replace(hash, self.store.counts().candidates)
    }

    /// Returns the memory that this has freed.
    fn release(&mut self, keyspaces: &mut Keyspaces<'_>, fetched: Fetched, memory: Memory) -> usize {
        let Fetched { owner, extent, bytes } = fetched;
        let Some(database) = keyspaces.with_backing(owner, Backing::Written(extent)) else { return 0 };
        let has_room = memory.used + memory.fetched_bytes_max() < memory.threshold;
        let may_displace =
            || memory.threshold > 0 && !self.delays_writers(memory) && self.status() == Status::Ok;
        if has_room || may_displace() && self.is_used_again(owner.hash) {
            sometimes!("flex: fetched value stays hot");
            self.recency.note(owner.hash);
            database.keep_hot(owner);
            return 0;
        }
        sometimes!("flex: fetched value becomes cold without a write");
        self.discarded.extend(database.make_cold(owner, extent).filter(|it| is_large_object(it)));
        bytes
    }
}
