//! The last batches that a server has applied, in causal order. Peers resume from them by their version vector.
//!
//! What must hold: it has each applied batch that `missing` does not cover. So a peer needs a merge only if it does not
//! cover `missing`.
//!
//! Between the batches of a primary stand the notices for its present links, such as published messages. They are in no file,
//! and a peer that misses them has lost them.

use std::collections::VecDeque;

use seawall_base::tuned;

use crate::format::Batch;
use crate::format::codec::{Input, Output};
use crate::vector::Vector;

const BLOCK_BYTES: usize = 16 << 10;
/// A larger batch reaches peers by a merge, which sends it in parts.
const BATCH_BYTES_MAX: usize = 256 << 20;

#[derive(Default)]
pub struct Backlog {
    /// Each has the offset of its end, and whole batches and notices with their lengths.
    blocks: VecDeque<(u64, Vec<u8>)>,
    end: u64,
    memory_bytes: usize,
    /// Covers the batches that were trimmed, or that came from a snapshot or a merge.
    pub(crate) missing: Vector,
}

impl Backlog {
    pub fn end(&self) -> u64 {
        self.end
    }

    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    #[inline]
    pub(crate) fn push(&mut self, batch: Batch<'_>) {
        if batch.bytes.len() > tuned!(BATCH_BYTES_MAX, 20_000..=100_000) {
            return self.missing.raise(batch.dot, "");
        }
        self.push_item(batch.bytes);
    }

    #[inline]
    pub(crate) fn push_item(&mut self, item: &[u8]) {
        self.make_room(item.len() + 5);
        let Some((end, block)) = self.blocks.back_mut() else { return };
        let before = block.len();
        block.text(item);
        self.end += (block.len() - before) as u64;
        *end = self.end;
    }

    #[inline]
    fn make_room(&mut self, bytes: usize) {
        if self.blocks.back().is_none_or(|(_, block)| block.capacity() - block.len() < bytes) {
            let block = Vec::with_capacity(bytes.max(tuned!(BLOCK_BYTES, 64..=1024)));
            self.memory_bytes += block.capacity();
            self.blocks.push_back((self.end, block));
        }
    }

    /// The batches and notices from an offset on, or from the oldest. Each comes with the offset behind it.
    pub(crate) fn read(&self, from: u64) -> impl Iterator<Item = (&[u8], u64)> {
        let first = self.blocks.partition_point(|(end, _)| *end <= from);
        self.blocks.range(first..).flat_map(move |(end, block)| {
            let unread = &block[block.len().saturating_sub((end - from) as usize)..];
            Input(unread).checked_items(move |input| Some((input.text()?, end - input.0.len() as u64)))
        })
    }

    /// Drops the oldest blocks while it takes more than `bytes`, but none that ends behind the offset `needed`.
    pub fn trim(&mut self, bytes: usize, needed: u64) {
        while self.memory_bytes > bytes
            && let Some((_, block)) = self.blocks.pop_front_if(|(end, _)| *end <= needed)
        {
            self.memory_bytes -= block.capacity();
            let batches = Input(&block).checked_items(Input::text).filter_map(Batch::parse);
            batches.for_each(|batch| self.missing.raise(batch.dot, ""));
        }
    }
}
