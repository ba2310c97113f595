//! Collects records in blocks, and writes those to the open segment.

use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;

use seawall_base::disk::Operation;
use seawall_base::injected;

use super::extent::{Extent, Owner};
use super::orders::Order;
use super::record;
use super::segments::Hold;
use super::store::Store;

const WRITES_MAX: usize = 3;
/// Smaller writes would mostly be padding.
const BLOCK_BYTES_MIN: usize = 64 << 10;

/// A record that is appended.
pub(crate) struct Appended {
    pub owner: Owner,
    pub extent: Extent,
    /// The record of which it is a copy, if compaction has made it.
    pub original: Option<Extent>,
}

struct Write {
    order: Rc<Order>,
    records: VecDeque<Appended>,
    segment: usize,
    end: u64,
}

#[derive(Default)]
pub(crate) struct Appender {
    open: Option<Hold>,
    /// Where the block goes.
    offset: u64,
    block: Vec<u8>,
    /// The usual size of a write.
    block_bytes: usize,
    records: VecDeque<Appended>,
    writes: VecDeque<Write>,
}

impl Appender {
    /// Chooses the size of blocks, so that all together fit into this memory.
    pub fn fit_into(&mut self, store: &Store, bytes: usize) {
        let part = (bytes / (WRITES_MAX + 1)).max(BLOCK_BYTES_MIN);
        self.block_bytes = (part - part % store.sizes.alignment()).min(store.sizes.block_bytes());
    }

    /// Whether the disk has to catch up first.
    pub fn is_busy(&self) -> bool {
        self.writes.len() >= WRITES_MAX
    }

    /// Whether the disk has to catch up first, for two appenders that share the memory for writes.
    pub fn is_busy_with(&self, other: &Appender) -> bool {
        self.writes.len() + other.writes.len() >= WRITES_MAX
    }

    /// What is left of the open segment.
    pub fn room_bytes(&self, store: &Store) -> usize {
        let end = self.open.as_ref().map_or(0, |open| store.sizes.start_of(open.segment + 1));
        (end - self.offset) as usize - self.block.len()
    }

    pub fn memory_bytes(&self) -> usize {
        self.block.capacity()
    }

    /// `None` if there is no room. Only compaction may take the last free segment, or add to it.
    pub fn append(
        &mut self,
        store: &Store,
        bytes: &[u8],
        owner: Owner,
        original: Option<Extent>,
    ) -> Option<Extent> {
        store.space.borrow_mut().is_wanted = true;
        let needs_segment = bytes.len() > self.room_bytes(store);
        if store.free_segments() < usize::from(needs_segment) + usize::from(original.is_none()) {
            return None;
        }
        if needs_segment || self.block.len() + bytes.len() > self.block_bytes {
            self.flush(store);
        }
        if bytes.len() > self.room_bytes(store) {
            self.open_next(store, original.is_none())?;
        }
        let extent = self.add(bytes)?;
        self.records.push_back(Appended { owner, extent, original });
        Some(extent)
    }

    fn add(&mut self, bytes: &[u8]) -> Option<Extent> {
        let start = self.block.len();
        if start > self.block_bytes / 64 {
            self.block.reserve_exact(self.block_bytes.saturating_sub(start));
        }
        self.block.extend_from_slice(bytes);
        Some(record::seal(&mut self.block[start..], self.offset + start as u64, self.open.as_ref()?.number))
    }

    fn open_next(&mut self, store: &Store, leaves_one: bool) -> Option<()> {
        let may_take = store.free_segments() > usize::from(leaves_one);
        let segment = store.space.borrow_mut().ready.pop_front_if(|_| may_take)?;
        let closed = self.open.replace(store.segments.borrow_mut().open(segment));
        closed.into_iter().for_each(|closed| self.seal_if_complete(store, closed.segment));
        self.offset = store.sizes.start_of(segment);
        Some(())
    }

    fn seal_if_complete(&self, store: &Store, segment: usize) {
        let mut in_use = self.writes.iter().map(|it| it.segment).chain(self.open.iter().map(|it| it.segment));
        if in_use.all(|other| other != segment) {
            store.segments.borrow_mut().seal(segment);
        }
    }

    /// Begins to write what has been collected.
    pub fn flush(&mut self, store: &Store) {
        let Some(open) = self.open.as_ref().filter(|_| !self.block.is_empty()) else { return };
        let (mut bytes, offset) = (std::mem::take(&mut self.block), self.offset);
        let length = bytes.len().next_multiple_of(store.sizes.alignment());
        bytes.reserve_exact(length - bytes.len());
        bytes.resize(length, 0);
        self.offset += length as u64;
        let order = store.order(Operation::Write { offset, bytes: Arc::new(bytes) }, open);
        let records = std::mem::take(&mut self.records);
        self.writes.push_back(Write { order, records, segment: open.segment, end: self.offset });
    }

    /// The keys of the records that [`Appender::next_written`] has next.
    pub fn written_owners(&self) -> impl Iterator<Item = Owner> + Clone {
        self.writes
            .front()
            .filter(|it| it.order.has_ended())
            .into_iter()
            .flat_map(|it| &it.records)
            .map(|it| it.owner)
    }

    /// The next record that is in the file, in their order. It must count as live before the next call, if it ever does.
    pub fn next_written(&mut self, store: &Store) -> Option<Appended> {
        loop {
            let write = self
                .writes
                .front_mut()
                .filter(|it| it.order.has_ended() || injected!("flex-cold-before-write"))?;
            if let Some(record) = write.records.pop_front() {
                return Some(record);
            }
            let Write { segment, end, .. } = self.writes.pop_front()?;
            store.segments.borrow_mut().on_written(segment, end);
            self.seal_if_complete(store, segment);
        }
    }
}
