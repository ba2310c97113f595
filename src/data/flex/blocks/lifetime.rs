//! Makes, shares and frees blocks.

use std::rc::Rc;

use seawall_base::sometimes;

use super::table::memory_of;
use crate::flex::store::Store;
use crate::types::block::{BlockFile, BlockRules, FileId};

impl Store {
    /// Which values give their nodes to this file.
    pub fn block_rules(self: &Rc<Store>) -> BlockRules {
        *self
            .block_rules
            .get_or_init(|| self.sizes.block_rules(FileId::register(Rc::<Store>::downgrade(self))))
    }

    /// The memory of the blocks that are not cold. It is a part of the spillable bytes, but of no database.
    pub fn hot_block_bytes(&self) -> usize {
        self.blocks.borrow().hot_bytes
    }

    /// The memory of the blocks whose spill has not begun.
    pub(crate) fn unspilled_block_bytes(&self) -> usize {
        self.blocks.borrow().unspilled_bytes
    }

    /// The memory of hot blocks, of the places of cold ones, and of a list or stream that is in no database yet.
    pub fn block_memory_bytes(&self) -> usize {
        let table = self.blocks.borrow();
        table.hot_bytes + table.index_bytes() + self.loading_bytes.get()
    }

    /// The memory that blocks give back without another write.
    pub(crate) fn block_buffer_bytes(&self) -> usize {
        self.blocks.borrow().cached_bytes() + self.block_appender.borrow().memory_bytes()
    }

    /// False if the block was not hot.
    pub(super) fn remove_hot_block(&self, id: u64) -> bool {
        let (mut table, mut counts) = (self.blocks.borrow_mut(), self.counts.borrow_mut());
        let Some(bytes) = table.hot.remove(&id).map(|it| memory_of(&it)) else { return false };
        table.hot_bytes -= bytes;
        counts.spillable_bytes -= bytes;
        match id < table.first_unspilled {
            true => counts.spilling_bytes -= bytes,
            false => table.unspilled_bytes -= bytes,
        }
        true
    }
}

impl BlockFile for Store {
    fn add(&self, bytes: &[u8]) -> Option<u64> {
        (self.sizes.value_bytes_min..=self.sizes.value_bytes_max()).contains(&bytes.len()).then_some(())?;
        let table = &mut *self.blocks.borrow_mut();
        table.next_id += 1;
        table.length_bytes += bytes.len();
        table.hot.insert(table.next_id - 1, bytes.into());
        table.hot_bytes += memory_of(bytes);
        table.unspilled_bytes += memory_of(bytes);
        self.counts.borrow_mut().spillable_bytes += memory_of(bytes);
        Some(table.next_id - 1)
    }

    fn share(&self, id: u64, bytes: usize) {
        sometimes!("flex: block is shared");
        let mut table = self.blocks.borrow_mut();
        *table.shares.entry(id).or_default() += 1;
        table.length_bytes += bytes;
        table.shared_bytes += bytes as u64;
    }

    fn release(&self, id: u64, bytes: usize) {
        self.blocks.borrow_mut().length_bytes -= bytes;
        let has_others = self.blocks.borrow_mut().unshare(id, bytes);
        if !has_others && !self.remove_hot_block(id) {
            let mut table = self.blocks.borrow_mut();
            table.cache.remove(id);
            table.cold.remove(&id).into_iter().for_each(|it| self.segments.borrow_mut().remove_block(it));
        }
    }

    fn read(&self, id: u64, stand_in: &dyn Fn() -> Vec<u8>) -> Rc<[u8]> {
        let hot = self.blocks.borrow().hot.get(&id).cloned();
        hot.unwrap_or_else(|| self.read_cold_block(id, stand_in))
    }

    fn read_ahead(&self, id: u64) {
        self.read_block_ahead(id);
    }
}
