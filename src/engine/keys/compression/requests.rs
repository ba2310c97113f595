//! What reads, writes and loads do for compression.

use std::mem::take;

use seawall_base::{sometimes, tuned};
use seawall_data::keyspace::{EntryRef, Key, Policy};

use super::compressing::Compressing;
use crate::keys::eviction_policy::policy;

/// A value becomes plain at this many reads in a row. They have cost about as much as compressing it again will, and a
/// scan through all keys leaves them compressed.
const READS_MAX: u8 = 4;
/// While an urgent pass runs, the data may grow by this part before keys are evicted.
const TOLERATED_DIVISOR: usize = 64;
/// Data that take more than this multiple of the limit are not expected to fit.
const RATIO_MAX: usize = 16;
/// For each byte that it has added, a writer does this number of bytes of work. A pass over the smallest keys then ends in time.
const WORK_FACTOR: usize = 32;
/// The least and the most work for one request.
const WORK_BYTES: (usize, usize) = (4 << 10, 2 << 20);
/// A request that adds much may do more than that: this multiple of its own bytes.
const WORK_FACTOR_MIN: usize = 4;
/// At the limit, a new value that takes this part of the data is compressed by its writer.
const LARGE_DIVISOR: usize = 256;

impl Compressing<'_> {
    /// Call it before a command reads a compressed value, and before its access clock is set.
    #[cold]
    pub fn before_read(self, db: usize, key: &Key<'_>, now_ms: i64) {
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
    pub fn before_write(mut self, db: usize, key: Key<'_>, uses_value: bool, now_ms: i64) {
        self.state.close_if_many(self.keyspace);
        self.state.may_have_expanded = uses_value;
        let added_bytes = self.note_growth();
        self.make_up_for(added_bytes);
        // GETEX and the like leave the value as it is.
        if uses_value {
            self.before_read(db, &key, now_ms);
        }
    }

    /// Call it after each change of a key. Replicas, scripts and replays evict nothing, so they make room here.
    pub fn after_write(mut self, db: usize, key: &Key<'_>, is_imported: bool) {
        let (added_bytes, may_have_expanded) = (self.note_growth(), take(&mut self.state.may_have_expanded));
        let bytes = self.note_written(db, key);
        // To compress a value after each small edit would take time in proportion to its size.
        let is_new = !may_have_expanded && added_bytes > bytes / 2;
        if is_new && (is_imported || self.cannot_wait(bytes)) {
            self.compress_at_once(db, key, false);
        } else if self.config.value_compression.all && !self.has_lent_string {
            self.state.compressor.iter_mut().for_each(|it| _ = self.keyspace.databases[db].compress(key, it));
        }
        self.state.data_bytes_seen = self.keyspace.memory_bytes();
        self.make_up_for(added_bytes);
        if self.is_loading {
            self.tolerate_loaded_data();
        }
    }

    /// Tells the schedule of a value that was written, and returns the memory of its entry.
    fn note_written(&mut self, db: usize, key: &Key<'_>) -> usize {
        self.state.schedule.has_news = true;
        let Some(entry) = self.keyspace.databases[db].get(key) else { return 0 };
        if self.seems_tried(entry) {
            self.state.forget_attempts();
        }
        if self.state.schedule.is_futile() && self.state.compressor.iter().any(|it| it.may_shrink(entry)) {
            self.state.schedule.on_promising_value(entry.memory_bytes());
        }
        entry.memory_bytes()
    }

    /// Whether a few values of this size would use up the tolerated excess before a pass has come to them.
    fn cannot_wait(&self, bytes: usize) -> bool {
        bytes >= self.keyspace.memory_bytes() / tuned!(LARGE_DIVISOR, 2..=256) && self.room_bytes().is_none()
    }

    fn make_up_for(&mut self, added_bytes: usize) {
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
    fn seems_tried(&self, entry: EntryRef<'_>) -> bool {
        let of_pass = self.state.pass.as_ref().and_then(|pass| pass.tries_until_ms);
        let used_before_ms = || self.access.used_before_ms(entry.clock(), self.state.now.1);
        self.state.tried_until_ms.max(of_pass).is_some_and(|until_ms| used_before_ms() <= until_ms)
    }

    /// A loaded value is compressed at once. The data have fitted into memory that way, and may not fit otherwise.
    pub fn after_load(mut self, db: usize, key: &Key<'_>) {
        self.compress_at_once(db, key, true);
        self.state.schedule.has_news = true;
        // The value leaves nothing for a pass to free. If it counted as growth, new values would seem not to shrink.
        self.state.data_bytes_seen = self.keyspace.memory_bytes();
        self.tolerate_loaded_data();
    }

    /// A pass or a training may outlast the load in which it began. Eviction must then wait for it, although the data have
    /// grown meanwhile.
    fn tolerate_loaded_data(&mut self) {
        self.state.first_data_bytes = self.incoming.as_deref().unwrap_or(self.keyspace).memory_bytes();
    }

    /// The value is also offered as a sample, since no pass will find it plain.
    fn compress_at_once(&mut self, db: usize, key: &Key<'_>, is_loaded: bool) {
        let keyspace = self.incoming.as_deref_mut().filter(|_| is_loaded).unwrap_or(self.keyspace);
        let Some(compressor) = self.state.compressor.as_mut().filter(|_| !self.has_lent_string) else {
            return;
        };
        if !compressor.wants_samples() {
            compressor.begin_samples();
        }
        keyspace.databases[db].get(key).into_iter().for_each(|entry| _ = compressor.offer(entry));
        keyspace.databases[db].compress(key, compressor);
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
        let (least, most) = (WORK_BYTES.0, WORK_BYTES.1.max(added_bytes.saturating_mul(WORK_FACTOR_MIN)));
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
