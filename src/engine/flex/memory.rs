//! `maxmemory` at a node with cold values. While spills can help, writers wait, and nothing is evicted or refused.

use std::rc::Rc;

use seawall_data::flex::{BlockingDisk, Sizes, Status, Store};
use seawall_data::keyspace::tiering::{Memory, Tiering};
use tracing::info;

use super::state::Flex;
use crate::{Engine, Failure};

const STAYS_HOT: &str = "Memory is full of what cannot be cold: keys, short streams, pending entries, indexes, values \
    above 8 MB other than lists and streams, or the writes of one transaction or script. Raise 'maxmemory'.";
/// With less, even an empty server is full.
const EXPLAINED_LIMIT_BYTES_MIN: u64 = 4 << 20;

#[doc(hidden)]
impl Engine {
    /// Lets values be spilled, before any is loaded. `default_storage_bytes` stands for `flex-max-storage 0`.
    pub fn enable_flex(&mut self, mut sizes: Sizes, disk: Box<dyn BlockingDisk>, default_storage_bytes: u64) {
        let is_all_cold = self.config.flex().is_some_and(|it| it.is_all_cold);
        sizes.value_bytes_min *= usize::from(!is_all_cold);
        let store = Rc::new(Store::new(sizes, self.load_limits(), disk));
        self.keyspace.attach(&store);
        self.flex = Some(Box::new(Flex::new(Tiering::new(store), default_storage_bytes, is_all_cold)));
        self.memory_policy_changed();
    }

    pub(crate) fn configure_flex(&mut self) {
        let half = self.usable_memory_bytes() / 2;
        let Some((flex, settings)) = self.flex.as_mut().zip(self.config.flex()) else { return };
        if self.config.maxmemory_bytes == 0 {
            info!(
                "enable-flex needs a maxmemory. It is {half} bytes now, half of the memory that this process may use."
            );
            self.config.maxmemory_bytes = half;
        }
        let part = if flex.is_all_cold { 0.0 } else { settings.hot_threshold };
        flex.threshold_bytes = (self.config.maxmemory_bytes as f64 * part) as usize;
        flex.tiering.resize(flex.threshold_bytes);
        flex.default_limit.is_in_force = settings.storage_bytes_max.is_none();
        flex.tiering.store.set_limit(settings.storage_bytes_max.unwrap_or(flex.default_limit.bytes));
    }

    /// Values also make way for the buffers, snapshots, merges of indexes and holes in pages that `maxmemory` does not count.
    pub(super) fn flex_memory(&self) -> Memory {
        self.flex.as_ref().map_or_else(Memory::default, |flex| Memory {
            used: self.used_memory().saturating_sub(self.garbage.bytes() + self.transfer.trimmed_bytes)
                + flex.snapshot_bytes
                + flex.reading.excess_bytes,
            threshold: flex.threshold_bytes + flex.reading.harmless_bytes,
            limit: self.config.maxmemory_bytes as usize,
            ceiling: flex.ceiling_bytes,
        })
    }

    /// The hot and the cold data together, as an estimate of the room that a snapshot needs.
    pub fn stored_bytes(&self) -> u64 {
        let outside = |store: &Store| store.live_bytes() + store.hot_block_bytes() as u64;
        self.keyspace.snapshot_bytes() as u64 + self.flex.as_ref().map_or(0, |it| outside(&it.tiering.store))
    }

    /// Whether memory comes free by waiting for the disk.
    #[inline]
    pub fn can_spill(&self) -> bool {
        self.spillable_bytes() > Memory::helpful_bytes_min(self.config.maxmemory_bytes as usize)
    }

    /// The memory of the values that the file can take now.
    #[inline]
    pub(crate) fn spillable_bytes(&self) -> usize {
        self.flex
            .as_ref()
            .filter(|it| it.tiering.status() == Status::Ok)
            .map_or(0, |it| it.tiering.unwritten_bytes())
    }

    /// How many more bytes of values the file can take.
    pub(crate) fn file_room_bytes(&self) -> usize {
        let flex = self.flex.as_ref().filter(|it| it.tiering.status() == Status::Ok);
        flex.map_or(0, |it| it.tiering.store.room_bytes() as usize)
    }

    /// True if a node with cold values has so much room that nothing waits or is evicted.
    #[inline(always)]
    pub(crate) fn sees_room(&mut self) -> bool {
        let has_room = self.flex.is_some() && !self.flex_memory().is_tight();
        self.flex.iter_mut().for_each(|flex| flex.has_seen_room = has_room);
        has_room
    }

    /// Whether writers and loads have to wait.
    pub fn waits_for_spills(&self) -> bool {
        self.flex_memory().is_tight() && self.can_spill()
    }

    /// Whether a write that adds nothing, such as HDEL, may make a cold value hot although memory is full. The value gives
    /// its place in the file up, but the disk may take nothing.
    pub(super) fn may_rewrite(&self) -> bool {
        let Memory { used, limit, .. } = self.flex_memory();
        used <= limit + limit / 16 || self.why_not_spilled().is_none()
    }

    /// The error for a request that needs memory.
    #[cold]
    pub(crate) fn out_of_memory(&self) -> Failure {
        let is_hot = self.flex.is_some() && self.config.maxmemory_bytes >= EXPLAINED_LIMIT_BYTES_MIN;
        match self.why_not_spilled().or_else(|| is_hot.then(|| STAYS_HOT.to_owned())) {
            Some(why) => Failure::new([Failure::OOM.text(), b" ", why.as_bytes()].concat()),
            None => Failure::OOM,
        }
    }

    /// A sentence, unless the status is `Ok`.
    pub(crate) fn why_not_spilled(&self) -> Option<String> {
        let tiering = &self.flex.as_ref().filter(|flex| flex.tiering.status() != Status::Ok)?.tiering;
        Some(match tiering.store.error() {
            Some(error) => format!("Values can't be written to flex-storage-path: {error}."),
            None => format!(
                "The file of cold values is full: flex-max-storage allows {} bytes.",
                tiering.store.limit_bytes()
            ),
        })
    }

    /// As in Redis a load goes beyond `maxmemory`. With a file that takes no more, it fails before the process is killed.
    pub fn check_room_for_load(&self) -> Result<(), String> {
        let Memory { used, limit, .. } = self.flex_memory();
        let is_too_much =
            used > limit.saturating_add(limit / 8) && used as u64 > self.usable_memory_bytes() / 4 * 3;
        let why = is_too_much.then(|| self.why_not_spilled()).flatten();
        why.map_or(Ok(()), |why| Err(format!("the data do not fit. {}", why.trim_end_matches('.'))))
    }

    /// Checks the bookkeeping of cold values against entries and file. For tests.
    pub fn check_flex(&self) -> Result<(), String> {
        let keyspaces = Vec::from_iter([&self.keyspace].into_iter().chain(&self.following.incoming));
        self.flex.as_ref().map_or(Ok(()), |flex| flex.tiering.check(&keyspaces))
    }
}
