//! The cold blocks that were read last, and those that are being read ahead. A consumer that takes one element after the
//! other thus reads each block once.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_base::tuned;

use crate::flex::extent::Extent;
use crate::flex::orders::Order;
use crate::flex::segments::Hold;
use crate::types::block::BLOCKS_AHEAD;
use crate::types::size_class;

const CACHED_MAX: usize = 1 << 24;
/// The estimated memory of a block's elements in the maps.
const INDEX_BYTES: usize = 128;
/// Their list is searched from end to end.
const READS_MAX: usize = 64;

/// A read in the background.
pub(super) struct ReadAhead {
    pub id: u64,
    pub extent: Extent,
    pub hold: Hold,
    pub order: Rc<Order>,
}

struct Cached {
    bytes: Rc<[u8]>,
    /// Its key in [`Cache::by_age`].
    number: u64,
    /// It was read ahead, and not used yet.
    is_ahead: bool,
}

#[derive(Default)]
pub(super) struct Cache {
    blocks: BTreeMap<u64, Cached>,
    /// The IDs. The most recently used is the last.
    by_age: BTreeMap<u64, u64>,
    pub bytes: usize,
    ahead_bytes: usize,
    bytes_max: usize,
    pub reads: Vec<ReadAhead>,
}

impl Cache {
    pub fn get(&mut self, id: u64) -> Option<Rc<[u8]>> {
        self.remove(id).inspect(|bytes| self.insert(id, bytes.clone(), false))
    }

    /// The block stays until the next one comes or [`Cache::resize`] is called, however large it is.
    pub fn insert(&mut self, id: u64, bytes: Rc<[u8]>, is_ahead: bool) {
        let memory = memory_of(&bytes);
        self.remove(id);
        self.shrink_to(self.bytes_max.saturating_sub(memory), tuned!(CACHED_MAX, 1..=4) - 1);
        self.bytes += memory;
        self.ahead_bytes += memory * usize::from(is_ahead);
        let number = self.by_age.last_key_value().map_or(0, |(last, _)| last + 1);
        self.by_age.insert(number, id);
        self.blocks.insert(id, Cached { bytes, number, is_ahead });
    }

    pub fn remove(&mut self, id: u64) -> Option<Rc<[u8]>> {
        let Cached { bytes, number, is_ahead } = self.blocks.remove(&id)?;
        self.by_age.remove(&number);
        self.bytes -= memory_of(&bytes);
        self.ahead_bytes -= memory_of(&bytes) * usize::from(is_ahead);
        Some(bytes)
    }

    pub fn resize(&mut self, bytes_max: usize) {
        self.bytes_max = bytes_max;
        self.shrink_to(bytes_max, usize::MAX);
    }

    fn shrink_to(&mut self, bytes_max: usize, count_max: usize) {
        while (self.bytes > bytes_max || self.blocks.len() > count_max)
            && let Some((_, &oldest)) = self.by_age.first_key_value()
        {
            self.remove(oldest);
        }
    }

    pub fn has(&self, id: u64) -> bool {
        self.blocks.contains_key(&id)
    }

    /// Whether the block is missing, and the blocks that are read ahead would not displace each other before their use.
    pub fn wants(&self, id: u64, extent: Extent) -> bool {
        let running_bytes: usize = self.reads.iter().map(|it| it.extent.bytes()).sum();
        running_bytes + BLOCKS_AHEAD * extent.bytes() <= self.bytes_max
            && running_bytes + self.ahead_bytes < self.bytes_max / 3 * 2
            && self.reads.len() < READS_MAX
            && self.reads.iter().all(|it| it.id != id)
            && !self.has(id)
    }
}

fn memory_of(bytes: &[u8]) -> usize {
    size_class(bytes.len()) + INDEX_BYTES
}
