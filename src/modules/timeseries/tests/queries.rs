//! Queries give the rows of the model, in both directions and in slices of any size.

use std::task::Poll;

use seawall_base::work::Work;

use super::*;
use crate::aggregate::{Aggregator, Grid};
use crate::read::{Aggregation, BucketTime, HiddenCount, Input, Query, View};

pub fn rows(series: &Series, query: &Query, units: usize) -> Vec<(u64, Option<u64>)> {
    let (mut rows, mut work) = (Input::Local(View::of(series)).rows(query), Work::of_units(units));
    let (mut times, mut values) = (Vec::new(), Vec::new());
    loop {
        match rows.next(&mut work, &mut values) {
            Poll::Pending => work = Work::of_units(units),
            Poll::Ready(Some(time)) => times.extend(std::iter::repeat_n(time, query.width())),
            Poll::Ready(None) => break,
        }
    }
    comparable(times.into_iter().zip(values))
}

pub fn aggregated(query: Query, aggregators: &[Aggregator], duration_ms: u64, fills_gaps: bool) -> Query {
    let (aggregators, grid) = (aggregators.into(), Grid { duration_ms, align_ms: 0 });
    Query {
        aggregation: Some(Aggregation { aggregators, grid, bucket_time: BucketTime::Start, fills_gaps }),
        ..query
    }
}

fn query() -> impl Strategy<Value = Query> {
    (0..800_u64, 0..1500_u64, any::<bool>())
        .prop_map(|(start, len, is_reverse)| Query { is_reverse, ..Query::of_times(start..start + len) })
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn ranges_and_buckets_are_those_of_the_model(
        writes in writes((1..20_u64).boxed(), small_value()), query in query(), duration_ms in 1..80_u64, units in 1..9_usize,
    ) {
        let (series, mut model) = written(&writes, true);
        model.retain(|time, _| query.times.contains(time));
        let ordered = |mut rows: Vec<(u64, f64)>| {
            rows.sort_by_key(|row| if query.is_reverse { !row.0 } else { row.0 });
            comparable(rows)
        };
        assert!(query.row_counts(&View::of(&series)).least <= model.len());
        assert_eq!(rows(&series, &query, units), ordered(model.clone().into_iter().collect()));
        let values = |all: Vec<f64>| [all[0], all[all.len() - 1], all.iter().fold(0.0, |sum, it| sum + it)];
        let wanted = buckets(model, duration_ms).into_iter().flat_map(|(time, all)| values(all).map(|it| (time, it)));
        let aggregators = [Aggregator::First, Aggregator::Last, Aggregator::Sum];
        let got = rows(&series, &aggregated(query.clone(), &aggregators, duration_ms, false), units);
        assert_eq!(got, ordered(wanted.collect()));
    }

    #[test]
    fn slices_change_nothing_where_buckets_look_at_their_neighbours(
        writes in writes((1..90_u64).boxed(), small_value()), query in query(), duration_ms in 1..80_u64, units in 1..9_usize,
    ) {
        let (series, _) = written(&writes, true);
        let query = aggregated(query, &[Aggregator::Twa, Aggregator::Last], duration_ms, true);
        assert_eq!(rows(&series, &query, units), rows(&series, &query, usize::MAX));
        assert!(2 * query.row_counts(&View::of(&series)).least <= rows(&series, &query, usize::MAX).len());
    }

    #[test]
    fn samples_are_counted_on_both_sides_of_a_time(writes in writes((1..20_u64).boxed(), small_value()), time in 0..900_u64) {
        let ((series, model), mut hidden) = (written(&writes, true), HiddenCount::default());
        let (later, first) = (model.range(time..).count(), model.range(time..).next().map_or(0, |it| *it.0));
        assert!(series.samples.has_since(time, later) && !series.samples.has_since(time, later + 1));
        let counted = std::iter::repeat_with(|| hidden.count(&series.samples, time, &mut Work::of_units(1))).find(Poll::is_ready);
        assert_eq!(counted, Some(Poll::Ready((model.len() - later, first))));
    }
}

#[test]
fn the_way_through_a_large_chunk_takes_many_slices() {
    let small = series(true);
    let mut series =
        Series::new(b"key", Settings { chunk_bytes: 1 << 20, ..small.settings }, small.labels, true);
    (0..10_000).for_each(|_| _ = Write::Append(1, 1.0).apply(&mut series));
    for is_reverse in [false, true] {
        let mut rows =
            Input::Local(View::of(&series)).rows(&Query { is_reverse, ..Query::of_times(9990..TIME_END) });
        assert!((0..99).all(|_| rows.next(&mut Work::of_units(100), &mut Vec::new()).is_pending()));
    }
}
