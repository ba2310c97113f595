//! The rows of a query with AGGREGATION.
//!
//! *Behind* and *ahead* are meant in the direction of the query. `twa` and EMPTY need the nearest numbers on both sides
//! of a bucket, also outside the range. EMPTY fills only gaps that have samples on both sides.

use std::ops::Range;
use std::task::{Poll, ready};

use seawall_base::work::Work;

use super::cursor::Cursor;
use super::query::{Aggregation, BucketTime, Query, View};
use super::rows::{Rows, vec_bytes};
use crate::aggregate::{Accumulator, Aggregator, interpolate};
use crate::sample::{Sample, TIME_END, TIME_MAX};

/// Aggregates the samples of a cursor.
#[derive(Debug)]
pub struct Buckets {
    aggregation: Aggregation,
    times: Range<u64>,
    is_reverse: bool,
    samples: Cursor,
    /// The next result of `samples`, if it has been read.
    upcoming: Option<Option<Sample>>,
    /// Searches behind the range, once.
    search_behind: Option<Cursor>,
    /// Searches ahead, also beyond the range. Its last result stands beside it.
    search_ahead: Option<(Cursor, Option<Sample>)>,
    /// The last number that was passed.
    behind: Option<Sample>,
    /// The sample from which the line of `twa` enters the next bucket.
    neighbour: Option<Sample>,
    current: Option<Range<u64>>,
    /// With EMPTY, the bucket that comes next whether it has samples or not.
    following: Option<Range<u64>>,
    accumulators: Vec<Accumulator>,
}

impl Buckets {
    pub fn new(view: &View, query: &Query, aggregation: &Aggregation) -> Buckets {
        let (times, is_reverse) = (query.times.clone(), query.is_reverse);
        let (behind, ahead) = match is_reverse {
            true => (times.end..TIME_END, 0..times.end),
            false => (0..times.start, times.start..TIME_END),
        };
        let looks_around = aggregation.fills_gaps || aggregation.aggregators.contains(&Aggregator::Twa);
        Buckets {
            aggregation: aggregation.clone(),
            samples: Cursor::new(view, query, times.clone(), is_reverse),
            search_behind: looks_around.then(|| Cursor::new(view, query, behind, !is_reverse)),
            search_ahead: looks_around.then(|| (Cursor::new(view, query, ahead, is_reverse), None)),
            times,
            is_reverse,
            upcoming: None,
            behind: None,
            neighbour: None,
            current: None,
            following: None,
            accumulators: Vec::with_capacity(aggregation.aggregators.len()),
        }
    }

    fn look_behind(&mut self, work: &mut Work) -> Poll<()> {
        if let Some(search) = &mut self.search_behind {
            self.behind = ready!(search.next_number(work));
            (self.neighbour, self.search_behind) = (self.behind, None);
            let first = if self.is_reverse { self.times.end.checked_sub(1) } else { Some(self.times.start) };
            self.following = self.filled_at(first.filter(|_| self.behind.is_some()));
        }
        Poll::Ready(())
    }

    fn filled_at(&self, time: Option<u64>) -> Option<Range<u64>> {
        let time = time.filter(|time| self.aggregation.fills_gaps && self.times.contains(time))?;
        Some(self.aggregation.grid.bucket(time))
    }

    /// The first number beyond the part of a bucket that is within the range.
    fn look_ahead(&mut self, bucket: &Range<u64>, work: &mut Work) -> Poll<Option<Sample>> {
        let (passed, is_reverse) = (self.clip(bucket), self.is_reverse);
        let Some((search, found)) = &mut self.search_ahead else { return Poll::Ready(None) };
        if !found.is_some_and(|it| if is_reverse { it.time < passed.start } else { it.time >= passed.end }) {
            search.skip_past(&passed);
            *found = ready!(search.next_number(work));
        }
        Poll::Ready(*found)
    }

    fn clip(&self, bucket: &Range<u64>) -> Range<u64> {
        bucket.start.max(self.times.start)..bucket.end.min(self.times.end)
    }

    /// Where the line of `twa` begins and ends. The last timestamp of the range is an end.
    fn edges(&self, bucket: &Range<u64>) -> Range<u64> {
        bucket.start.max(self.times.start)..bucket.end.min(self.times.end - 1)
    }

    #[inline]
    fn peek(&mut self, work: &mut Work) -> Poll<Option<Sample>> {
        match self.upcoming {
            Some(upcoming) => Poll::Ready(upcoming),
            None => Poll::Ready(*self.upcoming.insert(ready!(self.samples.next_sample(work)))),
        }
    }

    /// The current bucket. It begins the next one if there is none.
    fn enter(&mut self, work: &mut Work) -> Poll<Option<Range<u64>>> {
        if self.current.is_none() {
            self.current = match (self.following.clone(), ready!(self.peek(work))) {
                (Some(bucket), Some(_)) => Some(bucket),
                (Some(bucket), None) => ready!(self.look_ahead(&bucket, work)).map(|_| bucket),
                (None, upcoming) => upcoming.map(|sample| self.aggregation.grid.bucket(sample.time)),
            };
            self.reset();
            work.spend(self.accumulators.len());
        }
        Poll::Ready(self.current.clone())
    }

    fn reset(&mut self) {
        let Some(bucket) = &self.current else { return };
        let edges = self.edges(bucket);
        let begin = |it: &Aggregator| Accumulator::of_bucket(*it, &edges, self.is_reverse, self.neighbour);
        self.accumulators.clear();
        self.accumulators.extend(self.aggregation.aggregators.iter().map(begin));
    }

    /// Adds all samples of the bucket, and returns the one after them.
    fn fill(&mut self, bucket: &Range<u64>, work: &mut Work) -> Poll<Option<Sample>> {
        while let Some(sample) = ready!(self.peek(work)).filter(|sample| bucket.contains(&sample.time)) {
            self.accumulators.iter_mut().for_each(|accumulator| accumulator.add(sample));
            if sample.value.is_nan() {
                // As in a rule, the line does not cross a bucket that has only NaN.
                self.neighbour.take_if(|it| !bucket.contains(&it.time));
            } else {
                (self.behind, self.neighbour) = (Some(sample), Some(sample));
            }
            self.upcoming = None;
            work.spend(self.accumulators.len() - 1);
        }
        self.peek(work)
    }

    /// Appends the values of a bucket whose samples have been added. False if it has no row.
    fn leave(&mut self, bucket: &Range<u64>, work: &mut Work, values: &mut Vec<f64>) -> Poll<bool> {
        let upcoming = ready!(self.fill(bucket, work));
        let needs_ahead = upcoming.is_none() || self.accumulators.iter().any(|it| !it.has_samples());
        let ahead = if needs_ahead { ready!(self.look_ahead(bucket, work)) } else { None };
        self.accumulators.iter_mut().for_each(|accumulator| _ = accumulator.close(upcoming.or(ahead)));
        let has_row = self.aggregation.fills_gaps || self.accumulators.iter().any(Accumulator::has_samples);
        if has_row {
            let value =
                |it: &Accumulator| it.value().unwrap_or_else(|| self.empty(it.aggregator(), bucket, ahead));
            values.extend(self.accumulators.iter().map(value));
        }
        self.following =
            self.filled_at(if self.is_reverse { bucket.start.checked_sub(1) } else { Some(bucket.end) });
        self.current = None;
        Poll::Ready(has_row)
    }

    /// The value of a bucket in which no sample has counted.
    fn empty(&self, aggregator: Aggregator, bucket: &Range<u64>, ahead: Option<Sample>) -> f64 {
        match (aggregator, self.behind.zip(ahead)) {
            (Aggregator::Last, _) => {
                if self.is_reverse { ahead } else { self.behind }.map_or(f64::NAN, |it| it.value)
            }
            (Aggregator::Twa, Some((a, b))) => {
                let edges = self.edges(bucket);
                (interpolate(a, b, edges.start) + interpolate(a, b, edges.end)) / 2.0
            }
            _ if aggregator.starts_at_zero() => 0.0,
            _ => f64::NAN,
        }
    }

    fn time_of(&self, bucket: &Range<u64>) -> u64 {
        let offset = match self.aggregation.bucket_time {
            BucketTime::Start => 0,
            BucketTime::Middle => self.aggregation.grid.duration_ms / 2,
            BucketTime::End => self.aggregation.grid.duration_ms,
        };
        (bucket.start + offset).min(TIME_MAX)
    }
}

impl Rows for Buckets {
    fn next(&mut self, work: &mut Work, values: &mut Vec<f64>) -> Poll<Option<u64>> {
        ready!(self.look_behind(work));
        while let Some(bucket) = ready!(self.enter(work)) {
            if ready!(self.leave(&bucket, work, values)) {
                return Poll::Ready(Some(self.time_of(&bucket)));
            }
        }
        Poll::Ready(None)
    }

    fn held_bytes(&self) -> usize {
        let searches = self.search_behind.iter().chain(self.search_ahead.as_ref().map(|it| &it.0));
        let buffers: usize = searches.chain([&self.samples]).map(Cursor::buffer_bytes).sum();
        size_of::<Buckets>() + vec_bytes(&self.accumulators) + buffers
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        (self.search_behind, self.search_ahead) = (None, None);
        self.samples.dismantle(work)
    }
}
