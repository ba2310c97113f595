//! What reads, writes and loads do for compression.

use seawall_base::{sometimes, tuned};
use seawall_data::keyspace::{Key, Policy};

use super::compressing::Compressing;
use crate::keys::eviction_policy::policy;

/// A value becomes plain at this many reads in a row. They have cost about as much as compressing it again will, and a
/// scan through all keys leaves them compressed.
const READS_MAX: u8 = 4;
/// While an urgent pass runs, the data may grow by this part before keys are evicted.
const TOLERATED_DIVISOR: usize = 64;
/// Data that take more than so many times the limit are not expected to fit.
const RATIO_MAX: usize = 16;
/// For each byte that it has added, a writer does so much of the pass. A pass over the smallest keys then ends in time.
const WORK_FACTOR: usize = 32;
/// The least and the most work for one request.
const WORK_BYTES: (usize, usize) = (4 << 10, 2 << 20);

impl Compressing<'_> {
    /// Call it before a command reads a compressed value, and before its access clock is set.
    #[cold]
    pub fn before_read(self, db: usize, key: &Key<'_>, now_ms: i64) {
        self.state.close_if_many(self.keyspace);
        let Some(entry) = self.keyspace.databases[db].get(key) else { return };
        let idle_ms = self.idle(self.is_short_of_memory()).as_millis() as i64;
        let reads = entry.count_read(self.access.used_before_ms(entry.clock(), now_ms) + idle_ms > now_ms);
        // A read must not cost a key, nor make writes fail.
        let fits = self.room_bytes().is_some_and(|bytes| bytes >= entry.plain_memory_bytes());
        if reads >= tuned!(READS_MAX, 1..=2) && fits && !self.config.value_compression.all {
            sometimes!("compression: value in use becomes plain");
            self.keyspace.databases[db].decompress(key);
            self.state.schedule.has_news = true;
        }
    }

    /// Call it before a command writes to a compressed value. An earlier one may have made its value plain, and changed nothing.
    #[cold]
    pub fn before_write(mut self) {
        self.state.close_if_many(self.keyspace);
        self.make_up_for_growth();
    }

    /// Call it after each change of a key. Replicas, scripts and replays evict nothing, so they make room here.
    pub fn after_write(mut self, db: usize, key: &Key<'_>) {
        if self.config.value_compression.all && !self.has_lent_string {
            self.state.compressor.iter_mut().for_each(|it| _ = self.keyspace.databases[db].compress(key, it));
        }
        if self.seems_tried(db, key) {
            self.state.forget_attempts();
        }
        self.state.schedule.has_news = true;
        self.make_up_for_growth();
    }

    fn make_up_for_growth(&mut self) {
        let added_bytes = self.note_growth();
        if added_bytes > 0 && self.room_bytes().is_none() {
            self.work_for(added_bytes);
        }
    }

    /// Returns what was added to the data since the last call or step.
    fn note_growth(&mut self) -> usize {
        let data_bytes = self.keyspace.memory_bytes();
        let added_bytes =
            data_bytes.saturating_sub(std::mem::replace(&mut self.state.data_bytes_seen, data_bytes));
        self.state.schedule.on_growth(added_bytes);
        added_bytes
    }

    /// Whether passes would skip a new value, because it has an old access clock. RESTORE can give it one.
    fn seems_tried(&self, db: usize, key: &Key<'_>) -> bool {
        let of_pass = self.state.pass.as_ref().and_then(|pass| pass.tries_until_ms);
        let found = self.state.tried_until_ms.max(of_pass).zip(self.keyspace.databases[db].get(key));
        found.is_some_and(|(until_ms, it)| {
            self.access.used_before_ms(it.clock(), self.state.now.1) <= until_ms
        })
    }

    /// A loaded value is compressed at once. The data have fitted into memory that way, and may not fit otherwise.
    pub fn after_load(self, db: usize, key: &Key<'_>) {
        let database = &mut self.incoming.unwrap_or(self.keyspace).databases[db];
        let Some(compressor) = self.state.compressor.as_mut().filter(|_| !self.has_lent_string) else {
            return;
        };
        if !compressor.wants_samples() {
            compressor.begin_samples();
        }
        database.get(key).into_iter().for_each(|entry| _ = compressor.offer(entry));
        database.compress(key, compressor);
        self.state.schedule.has_news = true;
    }

    /// Call it when `maxmemory` is exceeded. True if that has ended or will end soon, so that no key has to go.
    pub fn make_room(mut self) -> bool {
        // With cold values, other memory than that of the data may be in excess.
        if self.room_bytes().is_some() {
            return false;
        }
        let added_bytes = self.note_growth();
        self.work_for(added_bytes);
        let may_wait =
            || self.state.is_making_room() && self.keyspace.memory_bytes() <= self.tolerated_bytes();
        self.room_bytes().is_some() || may_wait()
    }

    /// What the data may take during an urgent pass or a training. After a load or a lowered limit, keys that could be evicted
    /// wait for those too. Without such keys that would only admit writes, and the data would grow with each pass.
    fn tolerated_bytes(&self) -> usize {
        let limit = self.state.data_bytes_max.unwrap_or(0);
        let most = if self.can_evict() { limit.saturating_mul(RATIO_MAX) } else { limit };
        let bytes = self.state.first_data_bytes.clamp(limit, most);
        bytes + bytes / TOLERATED_DIVISOR
    }

    fn can_evict(&self) -> bool {
        match policy(self.config.maxmemory_policy) {
            Policy::NoEviction => false,
            policy => !policy.is_volatile() || self.keyspace.databases.iter().any(|it| it.volatile_len() > 0),
        }
    }

    /// Takes steps of urgent passes until the data fit, within a bound.
    fn work_for(&mut self, added_bytes: usize) {
        let (least, most) = WORK_BYTES;
        let (work_bytes_max, mut work_bytes) =
            (added_bytes.saturating_mul(WORK_FACTOR).clamp(least, most), 0);
        // In this order, the pass that has just ended is followed by the next even if no work is left for that.
        while self.room_bytes().is_none() && self.keep_urgent_pass() && work_bytes < work_bytes_max {
            sometimes!("compression: writer makes room");
            work_bytes += self.step().unwrap_or(1);
        }
    }

    /// Begins one unless it is under way. False if none may run.
    fn keep_urgent_pass(&mut self) -> bool {
        let may_run = self.is_enabled() && !self.has_lent_string && self.state.schedule.admits_urgent_pass();
        if may_run && !self.state.has_urgent_pass() {
            self.begin_pass(true);
        }
        may_run
    }
}
