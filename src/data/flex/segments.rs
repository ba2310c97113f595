//! The segments that have records.
//!
//! A segment is *open* while records are appended, and *sealed* when its last write has ended. It is free again when no
//! record is live, and nothing has a [`Hold`] on it.

use std::collections::BTreeSet;
use std::ops::Range;
use std::rc::Rc;

use seawall_base::injected;

use super::extent::Extent;
use super::sizes::Sizes;

/// Compaction must gain at least this part of a segment.
const GAIN_DIVISOR: usize = 10;

/// One use of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Generation {
    pub segment: usize,
    /// No two uses of segments have the same.
    pub number: u64,
}

/// Keeps a segment from being used again.
pub(crate) type Hold = Rc<Generation>;

struct Segment {
    hold: Hold,
    live_bytes: usize,
    /// Without the blocks of lists and streams, for which no save reads a segment in order.
    live_records: usize,
    /// Where the parts end that can be read by themselves. The last is the end of all that has been written.
    chunk_ends: Vec<u64>,
    is_sealed: bool,
    is_compactable: bool,
}

pub(crate) struct Segments {
    sizes: Sizes,
    all: Vec<Option<Segment>>,
    /// Sealed segments with enough dead bytes.
    compactable: BTreeSet<usize>,
    /// Sealed segments without a live record.
    drained: BTreeSet<usize>,
    /// The number of the latest generation.
    pub generations: u64,
    pub live_bytes: u64,
    count: usize,
}

impl Segments {
    pub(super) fn new(sizes: Sizes) -> Segments {
        let (compactable, drained) = Default::default();
        Segments { sizes, all: Vec::new(), compactable, drained, generations: 0, live_bytes: 0, count: 0 }
    }

    fn get(&self, segment: usize) -> &Segment {
        self.all[segment].as_ref().expect("a segment with a live record or a hold is in use")
    }

    fn get_mut(&mut self, segment: usize) -> &mut Segment {
        self.all[segment].as_mut().expect("a segment with a live record or a hold is in use")
    }

    pub(super) fn open(&mut self, segment: usize) -> Hold {
        (self.generations, self.count) = (self.generations + 1, self.count + 1);
        let number = if injected!("flex-no-generation") { 0 } else { self.generations };
        let hold = Rc::new(Generation { segment, number });
        self.all.resize_with(self.all.len().max(segment + 1), || None);
        self.all[segment] = Some(Segment {
            hold: hold.clone(),
            live_bytes: 0,
            live_records: 0,
            chunk_ends: Vec::new(),
            is_sealed: false,
            is_compactable: false,
        });
        hold
    }

    /// The writes of a segment are reported in order.
    pub(super) fn on_written(&mut self, segment: usize, end: u64) {
        let (start, block_bytes) = (self.sizes.start_of(segment), self.sizes.block_bytes() as u64);
        let ends = &mut self.get_mut(segment).chunk_ends;
        let last_start = ends.iter().rev().nth(1).copied().unwrap_or(start);
        ends.pop_if(|last| *last - last_start < block_bytes / 2);
        ends.push(end);
    }

    pub(super) fn seal(&mut self, segment: usize) {
        self.get_mut(segment).is_sealed = true;
        self.review(segment);
    }

    pub fn add_live(&mut self, segment: usize, bytes: usize) {
        self.live_bytes += bytes as u64;
        let it = self.get_mut(segment);
        (it.live_bytes, it.live_records) = (it.live_bytes + bytes, it.live_records + 1);
    }

    pub fn remove_live(&mut self, segment: usize, bytes: usize, records: usize) {
        self.live_bytes -= bytes as u64;
        let it = self.get_mut(segment);
        (it.live_bytes, it.live_records) = (it.live_bytes - bytes, it.live_records - records);
        self.review(segment);
    }

    pub(super) fn add_block(&mut self, extent: Extent) {
        self.live_bytes += extent.bytes() as u64;
        self.get_mut(self.sizes.segment_of(extent.offset())).live_bytes += extent.bytes();
    }

    pub(super) fn remove_block(&mut self, extent: Extent) {
        self.remove_live(self.sizes.segment_of(extent.offset()), extent.bytes(), 0);
    }

    /// Lists a segment as drained or compactable, if it has become that.
    fn review(&mut self, segment: usize) {
        let (it, start) = (self.get(segment), self.sizes.start_of(segment));
        // The unused end is no gain: large records leave one wherever they go.
        let dead_bytes = || it.chunk_ends.last().map_or(0, |end| (end - start) as usize) - it.live_bytes;
        let gain_min = if injected!("flex-compacts-full-segments") {
            0
        } else {
            self.sizes.segment_bytes / GAIN_DIVISOR
        };
        if it.is_sealed && it.live_bytes == 0 {
            self.compactable.remove(&segment);
            self.drained.insert(segment);
        } else if it.is_sealed && !it.is_compactable && dead_bytes() >= gain_min {
            self.get_mut(segment).is_compactable = true;
            self.compactable.insert(segment);
        }
    }

    /// Records that compaction could not move are left alone until the segment loses another, or until [`Self::retry`].
    pub fn on_compacted(&mut self, segment: usize) {
        self.get_mut(segment).is_compactable = false;
        self.compactable.remove(&segment);
    }

    pub fn retry(&mut self, generation: Generation) {
        if self.hold_again(generation).is_some() {
            self.review(generation.segment);
        }
    }

    /// The compactable segment with the fewest live bytes, and those.
    pub fn emptiest(&self) -> Option<(Hold, usize)> {
        let emptiest = self.compactable.iter().map(|it| self.get(*it)).min_by_key(|it| it.live_bytes)?;
        Some((emptiest.hold.clone(), emptiest.live_bytes))
    }

    pub fn has_compactable(&self) -> bool {
        !self.compactable.is_empty()
    }

    pub fn is_drained(&self, hold: &Hold) -> bool {
        self.drained.contains(&hold.segment)
    }

    pub fn has_drained(&self) -> bool {
        !self.drained.is_empty()
    }

    /// Whether they take more than 1.5 times their live bytes, and the open segment.
    pub fn are_sparse(&self) -> bool {
        self.sizes.start_of((self.count - self.drained.len()).saturating_sub(1)) > self.live_bytes / 2 * 3
    }

    /// Takes out the segments that are free.
    pub(super) fn take_free(&mut self) -> Vec<usize> {
        let is_free = |it: &usize| self.all[*it].take_if(|it| Rc::strong_count(&it.hold) == 1).is_some();
        let free = Vec::from_iter(self.drained.extract_if(.., is_free));
        self.count -= free.len();
        free
    }

    /// The record must be live, or its segment held.
    pub fn hold(&self, extent: Extent) -> Hold {
        self.get(self.sizes.segment_of(extent.offset())).hold.clone()
    }

    /// `None` if the segment has been freed since.
    pub fn hold_again(&self, generation: Generation) -> Option<Hold> {
        self.all[generation.segment].as_ref().map(|it| it.hold.clone()).filter(|it| **it == generation)
    }

    pub fn hold_all(&self) -> Vec<Hold> {
        self.all.iter().flatten().map(|it| it.hold.clone()).collect()
    }

    /// The segments with at least so many live records.
    pub fn with_records(&self, records: usize) -> Vec<Generation> {
        self.all.iter().flatten().filter(|it| it.live_records >= records).map(|it| *it.hold).collect()
    }

    pub(super) fn chunks(&self, segment: usize) -> impl Iterator<Item = Range<u64>> {
        let mut start = self.sizes.start_of(segment);
        self.get(segment).chunk_ends.iter().map(move |end| std::mem::replace(&mut start, *end)..*end)
    }

    pub fn live_bytes_by_segment(&self) -> Vec<usize> {
        self.all.iter().map(|it| it.as_ref().map_or(0, |it| it.live_bytes)).collect()
    }
}
