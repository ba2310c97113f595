//! Where each block is.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::cache::Cache;
use crate::flex::extent::Extent;
use crate::types::size_class;

/// The estimated memory of an element in the maps.
const HOT_BYTES: usize = 56;
const COLD_BYTES: usize = 36;

/// Each block is either in `hot` or in `cold`.
#[derive(Default)]
pub(in crate::flex) struct BlockTable {
    pub(super) next_id: u64,
    pub(super) hot: BTreeMap<u64, Rc<[u8]>>,
    /// The hot blocks with lower IDs are being written.
    pub(super) first_unspilled: u64,
    pub(super) cold: BTreeMap<u64, Extent>,
    /// For each block with several clones, the number of those beyond the first.
    pub(super) shares: BTreeMap<u64, usize>,
    /// The bytes that those clones stand for.
    pub shared_bytes: u64,
    /// The lengths of all blocks, once for each clone.
    pub length_bytes: usize,
    /// The memory of all hot blocks.
    pub hot_bytes: usize,
    /// The memory of the hot blocks whose spill has not begun.
    pub unspilled_bytes: usize,
    /// Above this `hot_bytes`, a command has to spill blocks before it reads another.
    pub(super) hot_bytes_max: usize,
    pub(super) cache: Cache,
}

impl BlockTable {
    /// The memory that no spill frees.
    pub fn index_bytes(&self) -> usize {
        (self.cold.len() + self.shares.len()) * COLD_BYTES
    }

    pub fn cached_bytes(&self) -> usize {
        self.cache.bytes
    }

    /// False if the block has no other clone.
    pub(super) fn unshare(&mut self, id: u64, bytes: usize) -> bool {
        let Some(others) = self.shares.remove(&id) else { return false };
        self.shares.extend((others > 1).then_some((id, others - 1)));
        self.shared_bytes -= bytes as u64;
        true
    }
}

/// The memory of a hot block.
pub(super) fn memory_of(bytes: &[u8]) -> usize {
    size_class(bytes.len() + 2 * size_of::<usize>()) + HOT_BYTES
}
