//! Sorts the items of a heap in slices: the highest count first, and equal counts in the order of the heap.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_base::work::Work;

use super::heap::Heap;
use crate::work::PROBE_UNITS;

const NEXT_UNITS: usize = 40;

/// Each call must get the same heap.
#[derive(Default, Debug)]
pub struct Ranking {
    /// The counts and positions of the entries that are left.
    queue: BinaryHeap<(u32, Reverse<u32>)>,
    seen: usize,
}

impl Ranking {
    /// Returns the number of items when all entries have been seen.
    pub fn collect(&mut self, heap: &Heap, work: &mut Work) -> Option<usize> {
        while self.seen < heap.len() {
            work.begin_step(PROBE_UNITS)?;
            let entry = heap.entry(self.seen);
            if entry.count > 0 && entry.item.is_some() {
                self.queue.push((entry.count, Reverse(self.seen as u32)));
            }
            self.seen += 1;
        }
        Some(self.queue.len())
    }

    /// The next item with its count. `None` at the end, or if the work is spent.
    pub fn next<'a>(&mut self, heap: &'a Heap, work: &mut Work) -> Option<(&'a [u8], u32)> {
        work.begin_step(NEXT_UNITS)?;
        let (count, Reverse(at)) = self.queue.pop()?;
        let item = heap.entry(at as usize).item.as_deref()?;
        work.spend_step(item.len() / 10);
        Some((item, count))
    }

    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.queue.capacity() * size_of::<(u32, u32)>()
    }
}
