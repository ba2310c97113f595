//! Rows of buckets, each of which counts for the item whose fingerprint it has.

use std::rc::Rc;

use seawall_base::work::Work;

use super::decay::{Generator, Outcome, contest};
use super::heap::{Entry, Heap};
use super::index::ROW_BYTES;
use super::ranking::Ranking;
use crate::hash::{CellWalk, cell_units, cells, murmur32};
use crate::pages::Pages;
use crate::room::{NoRoom, Room};

/// A bucket is a fingerprint and then a count.
const BUCKET_BYTES: usize = 8;
const COUNT_OFFSET: usize = 4;
/// The costs of looking for an item in the heap, of moving it by one level, and of one draw in a contest for a bucket.
const LOOKUP_UNITS: usize = 20;
const LEVEL_UNITS: usize = 10;
const DRAW_UNITS: usize = 10;

/// What is fixed when a sketch is made.
#[derive(Clone, Copy, Debug)]
pub struct Dimensions {
    pub k: u32,
    pub width: u32,
    pub depth: u32,
    pub decay: f64,
}

impl Dimensions {
    pub fn are_valid(&self) -> bool {
        self.k > 0 && self.width > 0 && self.depth > 0 && 0.0 < self.decay && self.decay <= 1.0
    }

    pub fn bucket_bytes(&self) -> u64 {
        (u64::from(self.width) * u64::from(self.depth)).saturating_mul(BUCKET_BYTES as u64)
    }

    /// The offsets of an item's buckets.
    fn buckets_of(self, item: &[u8]) -> impl Iterator<Item = usize> {
        cells(item, self.width as usize, self.depth as usize).map(|cell| cell * BUCKET_BYTES)
    }
}

/// A top-k sketch.
#[derive(Clone, Debug)]
pub struct TopK {
    pub(crate) dimensions: Dimensions,
    pub(super) buckets: Pages,
    pub(crate) heap: Heap,
    pub(super) generator: Generator,
}

pub(super) fn fingerprint_of(item: &[u8]) -> u32 {
    murmur32(item, 1919)
}

impl TopK {
    pub(crate) fn new(dimensions: Dimensions, secret: u64, room: &mut Room) -> Result<TopK, NoRoom> {
        room.reserve(u64::from(dimensions.k) * (size_of::<Entry>() + ROW_BYTES) as u64)?;
        let buckets = Pages::zeros(room.reserve(dimensions.bucket_bytes())?);
        let heap = Heap::new(dimensions.k as usize, secret);
        Ok(TopK { dimensions, buckets, heap, generator: Generator::default() })
    }

    /// Counts an item. Returns the item that has left the top for it.
    pub fn add(&mut self, item: &[u8], increment: u32) -> Option<Rc<[u8]>> {
        self.add_counted(item, increment, &mut Work::unlimited())
    }

    /// The least and the most that counting an item can cost.
    pub(crate) fn adding_units(&self, item: &[u8], increment: u32) -> [usize; 2] {
        let depth = self.dimensions.depth as usize;
        let heap_units = LOOKUP_UNITS + self.dimensions.k.ilog2() as usize * LEVEL_UNITS;
        let least = cell_units(item.len())
            .saturating_mul(depth + self.heap.repeats() as usize)
            .saturating_add(heap_units);
        [least, least.saturating_add((depth * DRAW_UNITS).saturating_mul(increment as usize + 1))]
    }

    /// Spends what it costs beyond the least. The sketch must not be used if that is all the work.
    pub(crate) fn add_counted(&mut self, item: &[u8], increment: u32, work: &mut Work) -> Option<Rc<[u8]>> {
        let fingerprint = fingerprint_of(item);
        let counts = self.dimensions.buckets_of(item).map_while(|at| {
            work.begin_step(0).map(|()| self.add_in_bucket(at, fingerprint, increment, work))
        });
        let estimate = counts.fold(0, u32::max);
        (estimate >= self.heap.least_count()).then(|| self.heap.set(item, fingerprint, estimate))?
    }

    /// Returns what the bucket then counts for this fingerprint.
    fn add_in_bucket(&mut self, at: usize, fingerprint: u32, increment: u32, work: &mut Work) -> u32 {
        let (owner, count) = self.bucket(at);
        let outcome = match count == 0 || owner == fingerprint {
            true => Outcome::Taken(count.saturating_add(increment)),
            false => self.contest(count, increment, work),
        };
        let (owner, count) = match outcome {
            Outcome::Kept(count) => (owner, count),
            Outcome::Taken(count) => (fingerprint, count),
        };
        self.buckets.write(at, [owner, count].map(u32::to_le_bytes).as_flattened());
        if owner == fingerprint { count } else { 0 }
    }

    fn contest(&mut self, count: u32, increment: u32, work: &mut Work) -> Outcome {
        let outcome = contest(count, increment, self.dimensions.decay, &mut self.generator);
        if self.dimensions.decay < 1.0 {
            let lost = if let Outcome::Kept(left) = outcome { count - left } else { count };
            work.spend_step((lost as usize + 1) * DRAW_UNITS);
        }
        outcome
    }

    fn bucket(&self, at: usize) -> (u32, u32) {
        (self.buckets.u32(at), self.buckets.u32(at + COUNT_OFFSET))
    }

    /// Whether an item is among the top.
    pub fn contains(&self, item: &[u8]) -> bool {
        self.heap.contains(item, fingerprint_of(item))
    }

    /// [`TopK::contains`] for a long read.
    pub(crate) fn search_top(&self, item: &[u8], (): &mut (), work: &mut Work) -> Option<u64> {
        work.begin_step(LOOKUP_UNITS).map(|()| self.contains(item).into())
    }

    /// An estimate of how often an item has occurred. It may be too low.
    pub fn count(&self, item: &[u8]) -> u32 {
        self.search_count(item, &mut Search::default(), &mut Work::unlimited()).unwrap_or_default() as u32
    }

    /// [`TopK::count`] in slices.
    pub(crate) fn search_count(&self, item: &[u8], search: &mut Search, work: &mut Work) -> Option<u64> {
        let fingerprint = *search.fingerprint.get_or_insert_with(|| fingerprint_of(item));
        let Dimensions { width, depth, .. } = self.dimensions;
        search.walk.go_on(item, (width as usize, depth as usize), work, |cell| {
            let (owner, count) = self.bucket(cell * BUCKET_BYTES);
            search.highest = search.highest.max(if owner == fingerprint { count } else { 0 });
        })?;
        work.spend(LOOKUP_UNITS);
        let has_decayed = search.highest < self.heap.least_count() && self.heap.contains(item, fingerprint);
        Some(if has_decayed { 0 } else { search.highest.into() })
    }

    /// The top items with their counts, the highest first.
    pub fn list(&self) -> Vec<(&[u8], u32)> {
        let (mut ranking, mut work) = (Ranking::default(), Work::unlimited());
        ranking.collect(&self.heap, &mut work);
        std::iter::from_fn(|| ranking.next(&self.heap, &mut work)).collect()
    }
}

/// How far the estimate of an item's count has come.
#[derive(Default, Debug)]
pub struct Search {
    fingerprint: Option<u32>,
    walk: CellWalk,
    highest: u32,
}
