//! The cold blocks that were read last, and those that are being read ahead. A consumer that takes one element after the
//! other thus reads each block once.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_base::tuned;

use crate::flex::extent::Extent;
use crate::flex::orders::Order;
use crate::flex::segments::Hold;
use crate::types::block::BLOCKS_AHEAD;

/// Both lists are searched from end to end.
const CACHED_MAX: usize = 256;
const READS_MAX: usize = 64;

/// A read in the background.
pub(super) struct ReadAhead {
    pub id: u64,
    pub extent: Extent,
    pub hold: Hold,
    pub order: Rc<Order>,
}

#[derive(Default)]
pub(super) struct Cache {
    /// The most recently used is the last.
    blocks: VecDeque<(u64, Rc<[u8]>)>,
    pub bytes: usize,
    bytes_max: usize,
    pub reads: Vec<ReadAhead>,
}

impl Cache {
    pub fn get(&mut self, id: u64) -> Option<Rc<[u8]>> {
        self.remove(id).inspect(|bytes| self.insert(id, bytes.clone()))
    }

    /// The block stays until the next one comes or [`Cache::resize`] is called, however large it is.
    pub fn insert(&mut self, id: u64, bytes: Rc<[u8]>) {
        self.shrink_to(self.bytes_max.saturating_sub(bytes.len()), tuned!(CACHED_MAX, 1..=4) - 1);
        self.bytes += bytes.len();
        self.blocks.push_back((id, bytes));
    }

    pub fn remove(&mut self, id: u64) -> Option<Rc<[u8]>> {
        let (_, bytes) = self.blocks.remove(self.blocks.iter().rposition(|it| it.0 == id)?)?;
        self.bytes -= bytes.len();
        Some(bytes)
    }

    pub fn resize(&mut self, bytes_max: usize) {
        self.bytes_max = bytes_max;
        self.shrink_to(bytes_max, usize::MAX);
    }

    fn shrink_to(&mut self, bytes_max: usize, count_max: usize) {
        while (self.bytes > bytes_max || self.blocks.len() > count_max)
            && let Some((_, bytes)) = self.blocks.pop_front()
        {
            self.bytes -= bytes.len();
        }
    }

    pub fn has(&self, id: u64) -> bool {
        self.blocks.iter().rev().any(|it| it.0 == id)
    }

    /// Whether the block is missing, and a row of such blocks would not displace each other.
    pub fn wants(&self, id: u64, extent: Extent) -> bool {
        let running_bytes: usize = self.reads.iter().map(|it| it.extent.bytes()).sum();
        running_bytes + BLOCKS_AHEAD * extent.bytes() <= self.bytes_max
            && self.reads.len() < READS_MAX
            && self.reads.iter().all(|it| it.id != id)
            && !self.has(id)
    }
}
