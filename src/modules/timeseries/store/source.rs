//! The samples of a source, as its rules see them.
//!
//! A late sample has its bucket computed again, and files have no room for a summary of the bucket's earlier part. So a
//! source keeps samples that its retention hides, as long as their bucket can change.

use std::ops::Range;

use super::samples::Samples;
use crate::aggregate::Grid;
use crate::sample::{Sample, TIME_END};

/// How many hidden chunks are kept for rules that can do without their whole bucket. Replicas must use the same number.
pub const HIDDEN_CHUNKS_MAX: usize = 256;

/// A source's samples, and the oldest time that its retention shows.
#[derive(Clone, Copy)]
pub struct Source<'a> {
    pub samples: &'a Samples,
    pub oldest: u64,
}

impl Source<'_> {
    /// Whether at least this many chunks, which is 1 or more, begin with a hidden sample. A late sample never makes
    /// them fewer.
    pub fn hides_chunks(self, chunks: usize) -> bool {
        self.samples.chunk_count() > chunks
            && self.samples.chunks_since(0).nth(chunks - 1).is_some_and(|it| it.first().time < self.oldest)
    }

    /// Buckets that begin before this time may have lost samples to [`HIDDEN_CHUNKS_MAX`].
    pub fn complete_since(self) -> u64 {
        let is_at_limit = self.oldest > 0 && self.hides_chunks(HIDDEN_CHUNKS_MAX);
        is_at_limit.then(|| self.samples.first()).flatten().map_or(0, |first| first.time)
    }

    pub fn is_open(self, bucket: &Range<u64>) -> bool {
        self.samples.last().is_none_or(|last| last.time < bucket.end)
    }

    pub fn first_since(self, time: u64) -> Option<Sample> {
        self.samples.within(time..TIME_END).next()
    }

    pub fn numbers(self, times: Range<u64>) -> impl Iterator<Item = Sample> {
        self.samples.within(times).filter(|sample| !sample.value.is_nan())
    }

    /// Where the line of `twa` comes from: the last number of the previous bucket that has samples.
    pub fn neighbour(self, grid: Grid, bucket: &Range<u64>) -> Option<Sample> {
        let before = self.samples.last_before(bucket.start)?;
        if before.value.is_nan() { self.numbers(grid.bucket(before.time)).last() } else { Some(before) }
    }

    /// The earlier bucket whose line of `twa` leads to a sample at this time.
    pub fn bucket_leading_to(self, grid: Grid, time: u64) -> Option<Range<u64>> {
        Some(grid.bucket(self.samples.last_before(time)?.time)).filter(|bucket| bucket.end <= time)
    }

    /// The later bucket whose line of `twa` can come from a sample at this time.
    pub fn bucket_coming_from(self, grid: Grid, time: u64) -> Option<Range<u64>> {
        let end = grid.bucket(time).end;
        let next = self.first_since(end).filter(|_| self.numbers(time + 1..end).next().is_none())?;
        Some(grid.bucket(next.time))
    }

    /// The times of the buckets that the chunks on both sides of a bucket reach into. It decodes nothing.
    pub fn around(self, grid: Grid, bucket: &Range<u64>) -> Range<u64> {
        let before = self.samples.chunk_before(bucket.start).map(|it| grid.bucket(it.first().time).start);
        let after = self.samples.chunks_since(bucket.end).next().map(|it| grid.bucket(it.last().time).end);
        before.unwrap_or(bucket.start)..after.unwrap_or(bucket.end)
    }
}
