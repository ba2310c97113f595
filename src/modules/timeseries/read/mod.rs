//! Queries. They work on clones of the samples, and return `Poll::Pending` when their slice is spent. Called
//! again with a new one, they go on where they were.

mod buckets;
mod cursor;
mod hidden;
mod input;
mod merging;
mod query;
mod rows;

pub use hidden::HiddenCount;
pub use input::{Input, Received};
pub use merging::Merging;
pub use query::{Aggregation, BucketTime, Query, RowCounts, SampleFilter, View};
pub use rows::{
    Rows, SERIES_UNITS, dismantle_each, dismantle_samples, labels_units, search_units, slice, text_units,
    vec_bytes,
};
