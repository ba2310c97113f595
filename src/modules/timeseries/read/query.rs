//! What a query asks for, and what it sees of a series.

use std::ops::Range;
use std::rc::Rc;

use crate::aggregate::{Aggregator, Grid};
use crate::sample::Sample;
use crate::store::{Samples, Series};

/// A series at one moment.
#[derive(Clone, Debug)]
pub struct View {
    pub samples: Samples,
    /// The oldest time that the retention shows.
    pub oldest: u64,
    /// With LATEST, the open bucket of the rule that writes the series. It is later than all samples.
    pub open: Option<Sample>,
}

impl View {
    pub fn of(series: &Series) -> View {
        View { samples: series.samples.clone(), oldest: series.oldest(), open: None }
    }

    pub fn show_open(&mut self, open: Option<Sample>) {
        let is_later = |open: &Sample| self.samples.last().is_none_or(|last| last.time < open.time);
        self.open = open.filter(is_later);
    }

    /// The part of a range in which there can be samples.
    pub fn clip(&self, times: &Range<u64>) -> Range<u64> {
        let first = self.samples.chunks_since(self.oldest).next().map(|chunk| chunk.first()).or(self.open);
        let end = self.open.or(self.samples.last()).map_or(0, |last| last.time + 1);
        times.start.max(self.oldest).max(first.map_or(0, |first| first.time))..times.end.min(end)
    }
}

/// A range of a series, filtered and perhaps aggregated.
#[derive(Clone, Debug)]
pub struct Query {
    pub times: Range<u64>,
    pub is_reverse: bool,
    /// LATEST.
    pub shows_open: bool,
    pub filter: SampleFilter,
    pub aggregation: Option<Aggregation>,
    pub rows_max: usize,
}

/// The samples that count.
#[derive(Clone, Debug, Default)]
pub struct SampleFilter {
    /// Sorted.
    pub times: Option<Rc<[u64]>>,
    /// The least and the greatest value.
    pub values: Option<(f64, f64)>,
}

/// One row for each bucket, with a value for each aggregator.
#[derive(Clone, Debug)]
pub struct Aggregation {
    pub aggregators: Rc<[Aggregator]>,
    pub grid: Grid,
    pub bucket_time: BucketTime,
    /// EMPTY.
    pub fills_gaps: bool,
}

/// The timestamp of a bucket's row.
#[derive(Clone, Copy, Debug)]
pub enum BucketTime {
    Start,
    Middle,
    End,
}

/// What is known of the rows of a series without reading them.
#[derive(Clone, Copy, Debug, Default)]
pub struct RowCounts {
    /// There are at least this many.
    pub least: usize,
    /// The buckets that EMPTY spans. 0 without that option.
    pub filled: u64,
}

impl Query {
    /// All samples of a range.
    pub fn of_times(times: Range<u64>) -> Query {
        let filter = SampleFilter::default();
        Query { times, is_reverse: false, shows_open: false, filter, aggregation: None, rows_max: usize::MAX }
    }

    /// The number of values in a row.
    pub fn width(&self) -> usize {
        self.aggregation.as_ref().map_or(1, |aggregation| aggregation.aggregators.len())
    }

    pub fn row_counts(&self, view: &View) -> RowCounts {
        RowCounts {
            least: self.least_rows(view).unwrap_or(0).min(self.rows_max),
            filled: self.filled_rows(view),
        }
    }

    fn filled_rows(&self, view: &View) -> u64 {
        let Some(aggregation) = self.aggregation.as_ref().filter(|it| it.fills_gaps) else { return 0 };
        let times = view.clip(&self.times);
        times.end.saturating_sub(times.start).div_ceil(aggregation.grid.duration_ms).min(self.rows_max as u64)
    }

    fn least_rows(&self, view: &View) -> Option<usize> {
        let is_filtered = self.filter.times.is_some() || self.filter.values.is_some();
        let (first, last) = view.samples.first().zip(view.samples.last()).filter(|_| !is_filtered)?;
        let has_nan = view.samples.has_nan() || view.open.is_some_and(|open| open.value.is_nan());
        match self.aggregation {
            _ if first.time < view.oldest => None,
            Some(_) => (!has_nan).then(|| self.filled_rows(view) as usize),
            None => {
                (self.times.start <= first.time && last.time < self.times.end).then(|| view.samples.len())
            }
        }
    }
}
