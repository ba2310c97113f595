//! Spills blocks, and follows their records through compaction.

use seawall_base::sometimes;

use super::table::memory_of;
use crate::flex::appending::Appended;
use crate::flex::extent::{Extent, Owner};
use crate::flex::record::{self, Record};
use crate::flex::store::Store;

/// `None` if it is the record of a key.
pub(crate) fn block_owner(record: Record<'_>) -> Option<Owner> {
    let owner = Owner::of_block(u64::from_le_bytes(record.key().try_into().ok()?));
    (record.database() == owner.database).then_some(owner)
}

fn record_of(id: u64, bytes: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(bytes.len() + 64);
    record::begin(&mut out, Owner::of_block(id).database, &id.to_le_bytes(), (0, 0));
    out.extend_from_slice(bytes);
    record::end(&mut out);
    out
}

impl Store {
    /// Sets the memory for the cache, and by how much hot blocks may grow before a command has to spill them itself.
    pub(crate) fn limit_blocks(&self, cache_bytes: usize, growth_bytes: usize) {
        let mut table = self.blocks.borrow_mut();
        table.cache.resize(cache_bytes);
        table.hot_bytes_max = table.hot_bytes.saturating_add(growth_bytes);
    }

    /// Begins to spill the oldest hot block. `None` if there is none, or the file has no segment for it now.
    pub(crate) fn spill_block(&self) -> Option<Extent> {
        let table = &mut *self.blocks.borrow_mut();
        let (&id, bytes) = table.hot.range(table.first_unspilled..).next()?;
        let extent = self.block_appender.borrow_mut().append(
            self,
            &record_of(id, bytes),
            Owner::of_block(id),
            None,
        )?;
        table.first_unspilled = id + 1;
        table.unspilled_bytes -= memory_of(bytes);
        self.counts.borrow_mut().spilling_bytes += memory_of(bytes);
        self.counters.borrow_mut().spilled_bytes += extent.bytes() as u64;
        Some(extent)
    }

    /// Begins to write the blocks that have been collected, unless the disk has to catch up first.
    pub(crate) fn flush_blocks(&self) {
        let mut appender = self.block_appender.borrow_mut();
        if !appender.is_busy() {
            appender.flush(self);
        }
    }

    /// Makes the next block cold whose write has ended. False if there is none.
    pub(crate) fn end_block_write(&self) -> bool {
        let written = self.block_appender.borrow_mut().next_written(self);
        let Some(Appended { owner, extent, .. }) = written else { return false };
        if self.remove_hot_block(owner.hash) {
            sometimes!("flex: block is spilled");
            self.blocks.borrow_mut().cold.insert(owner.hash, extent);
            self.segments.borrow_mut().add_block(extent);
        }
        true
    }

    /// One command, such as LREM, can replace each block of a value that is larger than the memory. So the whole node waits
    /// for spills when hot blocks have grown too much since the last step in the background. Other values may keep the old
    /// segments in use, so the file then grows beyond its limit until compaction has caught up.
    pub(super) fn make_room_for_block(&self) {
        let is_short = || self.hot_block_bytes() > self.blocks.borrow().hot_bytes_max;
        self.allow_excess(true);
        while is_short() && self.spill_blocks_blocking() {
            sometimes!("flex: command spills blocks");
        }
        self.allow_excess(false);
    }

    /// False if no further step would free memory.
    fn spill_blocks_blocking(&self) -> bool {
        if self.trouble().is_some_and(|(_, takes_no_writes)| takes_no_writes) {
            return false;
        }
        self.tend_space();
        while !self.block_appender.borrow().is_busy() && self.room_bytes() > 0 && self.spill_block().is_some()
        {
        }
        self.flush_blocks();
        self.tend_space();
        std::iter::from_fn(|| self.end_block_write().then_some(())).count() > 0 || self.wait_blocking()
    }

    pub(crate) fn is_live_block(&self, owner: Owner, extent: Extent) -> bool {
        self.blocks.borrow().cold.get(&owner.hash) == Some(&extent)
    }

    /// Lets the block that still has the record `old` have its copy.
    pub(crate) fn readdress_block(&self, owner: Owner, old: Extent, new: Extent) {
        if self.is_live_block(owner, old) {
            sometimes!("flex: block is compacted");
            self.blocks.borrow_mut().cold.insert(owner.hash, new);
            self.segments.borrow_mut().add_block(new);
            self.segments.borrow_mut().remove_block(old);
        }
    }
}
