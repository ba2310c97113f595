//! Properties of series, against a sorted map of their samples.

mod queries;
mod rules;
mod saving;
mod writes;

use std::collections::BTreeMap;
use std::ops::Range;

use proptest::prelude::*;

use crate::sample::{Sample, TIME_END};
use crate::store::{Added, Effect, Labels, Policy, Series, Settings};

type Model = BTreeMap<u64, f64>;

#[derive(Clone, Debug)]
enum Write {
    /// A sample this long after the last.
    Append(u64, f64),
    Add(u64, f64),
    Remove(Range<u64>),
}

fn config() -> ProptestConfig {
    ProptestConfig { cases: 48, failure_persistence: None, ..<_>::default() }
}

/// Sums of these values are exact in any order.
fn small_value() -> BoxedStrategy<f64> {
    prop_oneof![9 => (-400..400).prop_map(|it| f64::from(it) / 4.0), 1 => Just(f64::NAN)].boxed()
}

fn any_value() -> BoxedStrategy<f64> {
    prop_oneof![small_value(), Just(1.0), any::<u64>().prop_map(f64::from_bits)].boxed()
}

/// Distances of each width that the compression has.
fn any_distance() -> BoxedStrategy<u64> {
    prop_oneof![9 => 1..20_u64, 1 => (0..54_u32, 0..3_u64).prop_map(|(bits, more)| (1_u64 << bits) + more)]
        .boxed()
}

fn writes(distance: BoxedStrategy<u64>, value: BoxedStrategy<f64>) -> BoxedStrategy<Vec<Write>> {
    let write = prop_oneof![
        20 => (distance, value.clone()).prop_map(|(distance, value)| Write::Append(distance, value)),
        9 => (0..600_u64, value).prop_map(|(time, value)| Write::Add(time, value)),
        1 => (0..1500_u64, 1..300_u64).prop_map(|(start, len)| Write::Remove(start..start + len)),
    ];
    prop::collection::vec(write, 0..250).boxed()
}

/// Its chunks are as small as they can be.
fn series(is_compressed: bool) -> Series {
    let settings =
        Settings { retention_ms: 0, chunk_bytes: 48, policy: None, ignore_ms: 0, ignore_difference: 0.0 };
    Series::new(b"key", settings, Labels::new([(&b"kind"[..], &[b'x'; 300][..])].into_iter()), is_compressed)
}

impl Write {
    fn apply(&self, series: &mut Series) -> Vec<Effect> {
        let sample = match *self {
            Write::Append(distance, value) => {
                Sample { time: series.samples.last().map_or(0, |last| last.time) + distance, value }
            }
            Write::Add(time, value) => Sample { time, value },
            Write::Remove(ref times) => return series.remove(times.clone()).1,
        };
        if let Ok(Added::Stored(effects)) = series.add(sample, Policy::Last) { effects } else { Vec::new() }
    }

    fn apply_to_model(&self, model: &mut Model) {
        let (time, value) = match *self {
            Write::Append(distance, value) => (model.keys().next_back().unwrap_or(&0) + distance, value),
            Write::Add(time, value) => (time, value),
            Write::Remove(ref times) => return model.retain(|time, _| !times.contains(time)),
        };
        if !value.is_nan() || !model.contains_key(&time) {
            model.insert(time, value);
        }
    }
}

fn written(writes: &[Write], is_compressed: bool) -> (Series, Model) {
    let (mut series, mut model) = (series(is_compressed), Model::new());
    for write in writes {
        write.apply(&mut series);
        write.apply_to_model(&mut model);
    }
    (series, model)
}

/// Samples in a form in which NaN equals NaN.
fn comparable(samples: impl IntoIterator<Item = (u64, f64)>) -> Vec<(u64, Option<u64>)> {
    samples.into_iter().map(|(time, value)| (time, (!value.is_nan()).then(|| value.to_bits()))).collect()
}

fn samples_of(series: &Series) -> Vec<(u64, Option<u64>)> {
    comparable(series.samples.within(0..TIME_END).map(|sample| (sample.time, sample.value)))
}

/// The numbers of each bucket that has any.
fn buckets(samples: impl IntoIterator<Item = (u64, f64)>, duration_ms: u64) -> BTreeMap<u64, Vec<f64>> {
    let mut buckets = BTreeMap::<_, Vec<_>>::new();
    for (time, value) in samples.into_iter().filter(|sample| !sample.1.is_nan()) {
        buckets.entry(time - time % duration_ms).or_default().push(value);
    }
    buckets
}
