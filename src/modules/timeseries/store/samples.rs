//! All samples of a series. A clone takes constant time, and a write copies only the chunk that it changes.
//!
//! Chunks are filled, grown and split as in RedisTimeSeries, so TS.INFO counts the same chunks.

use std::ops::Range;
use std::rc::Rc;

use seawall_data::types::{Movable, Moves};

use super::chunk::Chunk;
use super::pages::Pages;
use crate::sample::{Sample, TIME_END};

/// The work of finding a series and appending to it, in decoded samples.
const WRITE_UNITS: usize = 30;

/// Samples with rising timestamps.
#[derive(Clone, Debug)]
pub struct Samples {
    older: Option<Rc<Pages>>,
    /// It is empty only if there are no samples at all.
    newest: Rc<Chunk>,
}

impl Samples {
    pub fn new(chunk: Chunk) -> Samples {
        Samples { older: None, newest: Rc::new(chunk) }
    }

    fn of_older(&self, figure: fn(&Pages) -> usize) -> usize {
        self.older.as_deref().map_or(0, figure)
    }

    pub fn len(&self) -> usize {
        self.of_older(|older| older.samples) + self.newest.len()
    }

    pub fn chunk_count(&self) -> usize {
        self.of_older(|older| older.chunks) + 1
    }

    pub fn has_nan(&self) -> bool {
        self.of_older(|older| older.chunks_with_nan) > 0 || self.newest.has_nan()
    }

    pub fn memory_bytes(&self) -> usize {
        self.of_older(Pages::memory_bytes) + self.newest.memory_bytes()
    }

    pub fn unshared_bytes(&self) -> usize {
        let older = self.older.as_ref().filter(|older| Rc::strong_count(older) == 1);
        let newest = if Rc::strong_count(&self.newest) == 1 { self.newest.memory_bytes() } else { 0 };
        older.map_or(0, |older| older.unshared_bytes()) + newest
    }

    pub fn newest(&self) -> &Chunk {
        &self.newest
    }

    pub fn first(&self) -> Option<Sample> {
        self.first_chunk().map(|chunk| chunk.first())
    }

    pub fn last(&self) -> Option<Sample> {
        (!self.newest.is_empty()).then(|| self.newest.last())
    }

    /// The chunks that have a sample at this time or later.
    pub fn chunks_since(&self, time: u64) -> impl Iterator<Item = &Rc<Chunk>> {
        let newest = self.last().is_some_and(|last| last.time >= time).then_some(&self.newest);
        self.older.iter().flat_map(move |older| older.since(time)).chain(newest)
    }

    /// The last chunk that has a sample before this time.
    pub fn chunk_before(&self, time: u64) -> Option<&Rc<Chunk>> {
        if !self.newest.is_empty() && self.newest.first().time < time {
            return Some(&self.newest);
        }
        self.older.as_ref()?.last_before(time)
    }

    fn first_chunk(&self) -> Option<&Rc<Chunk>> {
        self.chunks_since(0).next()
    }

    fn chunks_of(&self, times: Range<u64>) -> impl Iterator<Item = &Rc<Chunk>> {
        self.chunks_since(times.start).take_while(move |chunk| chunk.first().time < times.end)
    }

    pub fn within(&self, times: Range<u64>) -> impl Iterator<Item = Sample> {
        self.chunks_of(times.clone()).flat_map(move |chunk| chunk.within(times.clone()))
    }

    pub fn last_before(&self, time: u64) -> Option<Sample> {
        self.chunk_before(time)?.within(0..time).last()
    }

    pub fn value_at(&self, time: u64) -> Option<f64> {
        self.within(time..time + 1).next().map(|sample| sample.value)
    }

    /// Whether at least `count` samples have this time or a later one. It decodes one chunk at most.
    pub fn has_since(&self, time: u64, count: usize) -> bool {
        let mut chunks = self.chunks_since(time);
        let Some(first) = chunks.next().filter(|_| count <= self.len()) else { return count == 0 };
        match chunks.try_fold(count, |missing, chunk| missing.checked_sub(chunk.len())) {
            None | Some(0 | 1) => true,
            Some(missing) => {
                missing <= first.len() && first.within(time..TIME_END).nth(missing - 1).is_some()
            }
        }
    }

    /// The work of reading a range, in decoded samples.
    pub fn read_units(&self, times: Range<u64>) -> usize {
        self.chunks_of(times).map(|chunk| chunk.len() + 1).sum()
    }

    /// The work of storing or removing a sample, in decoded samples.
    pub fn write_units(&self, time: u64) -> usize {
        WRITE_UNITS + if self.is_late(time) { self.chunk_for(time).rewrite_units(time) } else { 0 }
    }

    /// Whether a sample with this time cannot be appended.
    pub fn is_late(&self, time: u64) -> bool {
        self.last().is_some_and(|last| time <= last.time)
    }

    /// Adds a sample that is later than all others. False if it needs a new chunk.
    pub fn append(&mut self, sample: Sample) -> bool {
        Rc::make_mut(&mut self.newest).append(sample)
    }

    /// Removes the first chunk, if it ends before this time.
    pub fn trim_chunk(&mut self, before: u64) -> bool {
        let time = self.first_chunk().map(|it| it.last().time).filter(|it| *it < before);
        time.inspect(|time| self.remove_chunk(*time)).is_some()
    }

    /// Begins a chunk with a sample that is later than all others.
    pub fn append_chunk(&mut self, sample: Sample, chunk_bytes: u32) {
        let mut chunk = Chunk::new(chunk_bytes, self.newest.is_compressed());
        chunk.extend(std::iter::once(sample));
        self.insert_chunk(chunk);
    }

    /// Stores a sample that is not later than the last. If its time has a value, `resolve` chooses the one to keep.
    /// True if anything has changed.
    pub fn upsert<E>(
        &mut self,
        sample: Sample,
        chunk_bytes: u32,
        resolve: impl FnOnce(f64) -> Result<f64, E>,
    ) -> Result<bool, E> {
        let mut chunk = self.chunk_for(sample.time);
        let (mut head, mut rest) = chunk.before(sample.time);
        let old = chunk.after(rest).next().filter(|old| old.time == sample.time);
        let value = old.map_or(Ok(sample.value), |old| resolve(old.value))?;
        if old.is_some_and(|old| old.value.to_bits() == value.to_bits()) {
            return Ok(false);
        }
        if chunk.len() > 1 && u64::from(chunk.size_bytes()) * 5 > u64::from(chunk_bytes) * 6 {
            self.remove_chunk(chunk.first().time);
            chunk.halves().into_iter().for_each(|half| self.insert_chunk(half));
            chunk = self.chunk_for(sample.time);
            (head, rest) = chunk.before(sample.time);
        }
        head.extend(std::iter::once(Sample { value, ..sample }));
        head.extend(chunk.after(rest).skip(old.is_some().into()));
        self.replace_chunk(&chunk, head);
        Ok(true)
    }

    fn chunk_for(&self, time: u64) -> Rc<Chunk> {
        self.chunk_before(time + 1).or_else(|| self.first_chunk()).unwrap_or(&self.newest).clone()
    }

    /// Returns the number of removed samples.
    pub fn remove(&mut self, times: Range<u64>) -> usize {
        let (len, mut since) = (self.len(), times.start);
        loop {
            let Some(chunk) = self.chunks_of(since..times.end).next().cloned() else { break };
            since = chunk.last().time + 1;
            if chunk.lies_within(&times) {
                self.remove_chunk(chunk.first().time);
            } else if chunk.within(times.clone()).next().is_some() {
                let (mut head, rest) = chunk.before(times.start);
                head.extend(chunk.after(rest).filter(|sample| sample.time >= times.end));
                self.replace_chunk(&chunk, head);
            }
        }
        len - self.len()
    }

    /// Adds a chunk that is not empty and overlaps no other.
    pub fn insert_chunk(&mut self, chunk: Chunk) {
        let mut chunk = Rc::new(chunk);
        if self.last().is_none_or(|last| last.time < chunk.first().time) {
            std::mem::swap(&mut self.newest, &mut chunk);
        }
        if !chunk.is_empty() {
            Rc::make_mut(self.older.get_or_insert_default()).insert(chunk);
        }
    }

    fn replace_chunk(&mut self, old: &Rc<Chunk>, new: Chunk) {
        if Rc::ptr_eq(old, &self.newest) {
            self.newest = Rc::new(new);
        } else {
            self.remove_chunk(old.first().time);
            self.insert_chunk(new);
        }
    }

    /// Removes the chunk that has a sample at this time.
    fn remove_chunk(&mut self, time: u64) {
        let is_newest = time >= self.newest.first().time;
        let removed = self.older.as_mut().map(Rc::make_mut).and_then(|older| {
            let time = if is_newest { older.last_before(TIME_END)?.first().time } else { time };
            older.remove(time)
        });
        if is_newest {
            self.newest = removed.unwrap_or_else(|| Rc::new(self.newest.emptied()));
        }
        self.older.take_if(|older| older.chunks == 0);
    }

    /// Frees about this many chunks. True when little is left.
    pub fn dismantle(&mut self, chunks: usize) -> bool {
        let mut freed = 0;
        while let Some(count) = self.older.as_mut().and_then(Rc::get_mut).and_then(Pages::free_page) {
            freed += count;
            if freed >= chunks {
                return false;
            }
        }
        self.older = None;
        true
    }
}

impl Movable for Samples {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.newest, &mut self.older])
    }
}
