//! What writes do to a series, its clones, its memory and its destinations.

use seawall_data::types::module::ModuleValue;

use super::*;
use crate::aggregate::{Aggregator, Grid};
use crate::store::Rule;

proptest! {
    #![proptest_config(config())]

    #[test]
    fn a_series_has_the_samples_of_its_model_and_a_clone_keeps_its_own(
        early in writes(any_distance(), any_value()), late in writes(any_distance(), any_value()), is_compressed: bool,
    ) {
        let (mut series, mut model) = written(&early, is_compressed);
        let (clone, cloned_model) = (series.clone(), model.clone());
        for write in late {
            write.apply(&mut series);
            write.apply_to_model(&mut model);
            assert_eq!(series.len(), model.len());
        }
        assert_eq!(samples_of(&clone), comparable(cloned_model));
        assert_eq!(series.samples.has_nan(), model.values().any(|value| value.is_nan()));
        assert_eq!(samples_of(&series), comparable(model));
    }

    /// `unshared_bytes` looks at each chunk, and `memory_bytes` is a running sum.
    #[test]
    fn counted_memory_equals_a_recount(writes in writes(any_distance(), any_value()), is_compressed: bool) {
        let mut series = series(is_compressed);
        for write in writes {
            write.apply(&mut series);
            assert_eq!(series.memory_bytes(), series.unshared_bytes());
        }
        while !series.dismantle(1) {
            assert_eq!(series.memory_bytes(), series.unshared_bytes());
        }
    }

    #[test]
    fn a_destination_and_the_open_bucket_are_the_aggregation_of_the_source(
        writes in writes((1..20_u64).boxed(), small_value()), duration_ms in 1..80_u64,
    ) {
        let (mut source, mut destination, mut model) = (series(true), series(true), Model::new());
        source.edit_rules(|rules| rules.push(Rule::new(b"max", Aggregator::Max, Grid { duration_ms, align_ms: 0 })));
        for write in writes {
            write.apply(&mut source).into_iter().for_each(|(_, change)| _ = destination.apply(change));
            write.apply_to_model(&mut model);
        }
        let open = comparable(source.rules()[0].latest().map(|open| (open.time, open.value)));
        let maxima = buckets(model, duration_ms).into_iter().map(|(time, all)| (time, all.into_iter().fold(f64::MIN, f64::max)));
        assert_eq!([samples_of(&destination), open].concat(), comparable(maxima));
    }
}

#[test]
fn a_change_copies_few_chunks_of_a_shared_series() {
    let (mut series, _) = written(&vec![Write::Append(1, 1.0); 30_000], false);
    let clone = series.clone();
    Write::Add(15_000, 2.0).apply(&mut series);
    assert!(clone.unshared_bytes() * 100 < clone.memory_bytes());
}

#[test]
fn the_retention_bounds_memory() {
    let mut series = series(true);
    series.alter(Settings { retention_ms: 100, ..series.settings });
    (0..10_000).for_each(|number| _ = Write::Append(1, f64::from(number)).apply(&mut series));
    assert_eq!(series.samples.within(series.oldest()..TIME_END).count(), 101);
    assert!(series.len() < 200);
}
