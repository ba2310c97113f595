//! A rule's buckets are what a query makes of all samples that its source has accepted.

use seawall_data::types::module::ModuleValue;

use super::queries::{aggregated, rows};
use super::saving::{loaded, saved};
use super::*;
use crate::aggregate::{Accumulator, Aggregator, Grid};
use crate::read::Query;
use crate::store::Rule;

/// Times count from the newest sample.
#[derive(Clone, Debug)]
enum Step {
    Add(i64, f64, Policy),
    Remove(u64, u64),
    Reload,
}

/// A source with one rule.
struct Compaction {
    source: Series,
    destination: Series,
    /// The same source, but it is saved and loaded now and then.
    replica: Series,
    /// It has neither a retention nor a rule.
    accepted: Series,
}

impl Compaction {
    fn new(aggregator: Aggregator, grid: Grid, retention_ms: u64, is_compressed: bool) -> Compaction {
        let mut source = series(is_compressed);
        source.alter(Settings { retention_ms, ..source.settings });
        source.edit_rules(|rules| rules.push(Rule::new(b"other", aggregator, grid)));
        Compaction { replica: source.clone(), source, destination: series(true), accepted: series(true) }
    }

    /// False if it is refused for the rule's sake.
    fn take(&mut self, step: &Step) -> bool {
        let newest = self.source.samples.last().map_or(0, |last| last.time);
        match *step {
            Step::Add(ms, value, policy) => {
                self.add(Sample { time: newest.saturating_add_signed(ms), value }, policy)
            }
            Step::Remove(back, len) => {
                self.remove(newest.saturating_sub(back)..newest.saturating_sub(back) + len, newest)
            }
            Step::Reload => {
                self.replica = loaded(&saved(&self.replica), 1 << 20).expect("it loads");
                true
            }
        }
    }

    fn add(&mut self, sample: Sample, policy: Policy) -> bool {
        if !self.source.rules_unable_to_count(sample, policy).is_empty() {
            return false;
        }
        let added = self.source.add(sample, policy);
        assert_eq!(format!("{added:?}"), format!("{:?}", self.replica.add(sample, policy)));
        if let Ok(Added::Stored(effects)) = added {
            self.accepted.add(sample, policy).expect("the source has accepted it");
            self.apply(effects);
        }
        true
    }

    /// Removing the newest sample moves a retention back, over samples that are gone.
    fn remove(&mut self, times: Range<u64>, newest: u64) -> bool {
        let moves_retention = self.source.oldest() > 0 && times.contains(&newest);
        if moves_retention || self.source.rules()[0].grid.bucket(times.start).start < self.source.oldest() {
            return false;
        }
        let [effects, ..] =
            [&mut self.source, &mut self.replica, &mut self.accepted].map(|it| it.remove(times.clone()).1);
        self.apply(effects);
        true
    }

    fn apply(&mut self, effects: Vec<Effect>) {
        effects.into_iter().for_each(|(_, change)| _ = self.destination.apply(change));
    }

    /// A last sample ends the open bucket. Its own bucket is not compared.
    fn check(mut self) {
        let rule = self.source.rules()[0].clone();
        let value = if rule.aggregator() == Aggregator::CountNan { f64::NAN } else { 1.0 };
        self.take(&Step::Add(rule.grid.duration_ms as i64, value, Policy::Block));
        let mut query = aggregated(Query::of_times(0..TIME_END), &[rule.aggregator()], 1, false);
        query.aggregation.as_mut().expect("it aggregates").grid = rule.grid;
        let wanted = rows(&self.accepted, &query, usize::MAX);
        assert_eq!(samples_of(&self.destination), wanted[..wanted.len() - 1], "{:?}", rule.aggregator());
        assert_eq!(saved(&self.replica), saved(&self.source));
    }
}

fn aggregators() -> impl Iterator<Item = Aggregator> {
    (1..).map_while(Aggregator::of_number)
}

fn steps(value: BoxedStrategy<f64>) -> impl Strategy<Value = Vec<Step>> {
    let distance = prop_oneof![8 => 1..12_i64, 1 => 1..150_i64, 4 => Just(0), 4 => -40..0_i64];
    let policy = prop::sample::select(&[Policy::Last, Policy::Sum, Policy::Min, Policy::First][..]);
    let step = prop_oneof![
        20 => (distance, value, policy).prop_map(|(ms, value, policy)| Step::Add(ms, value, policy)),
        1 => (0..60_u64, 1..50_u64).prop_map(|(back, len)| Step::Remove(back, len)),
        1 => Just(Step::Reload),
    ];
    prop::collection::vec(step, 0..150)
}

/// With more than about 800 samples, the source drops the beginning of its open bucket.
fn truncated(aggregator: Aggregator, samples: u32) -> Compaction {
    let mut compaction = Compaction::new(aggregator, Grid { duration_ms: 1200, align_ms: 0 }, 30, false);
    (0..samples).for_each(|number| _ = compaction.take(&Step::Add(1, f64::from(number % 7), Policy::Block)));
    compaction
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn buckets_are_the_aggregation_of_all_accepted_samples(
        steps in prop_oneof![steps(small_value()), steps(small_value().prop_map(|it| 1.7e9 + it / 3.0).boxed())],
        duration_ms in prop_oneof![1..20_u64, 1..200_u64], align_ms in 0..30_u64,
        retention_ms in prop_oneof![1 => Just(0), 3 => 1..80_u64], is_compressed: bool,
    ) {
        for aggregator in aggregators() {
            let mut compaction = Compaction::new(aggregator, Grid { duration_ms, align_ms }, retention_ms, is_compressed);
            steps.iter().for_each(|step| assert!(compaction.take(step) || matches!(step, Step::Remove(..))));
            compaction.check();
        }
    }

    #[test]
    fn a_truncated_bucket_counts_a_late_sample_or_refuses_it(
        steps in steps(small_value()), aggregator in prop::sample::select(aggregators().collect::<Vec<_>>()),
        samples in 700..900_u32,
    ) {
        let mut compaction = truncated(aggregator, samples);
        steps.iter().for_each(|step| _ = compaction.take(step));
        compaction.check();
    }

    #[test]
    fn a_variance_is_that_of_exact_arithmetic(offsets in prop::collection::vec(-999..999_i64, 2..200), bits in 0..52) {
        let (mut accumulator, count) = (Accumulator::new(Aggregator::VarS), offsets.len() as i64);
        offsets.iter().for_each(|it| accumulator.add(Sample { time: 0, value: ((1_i64 << bits) + it) as f64 }));
        let (sum, squares) = offsets.iter().fold((0, 0), |(sum, squares), it| (sum + it, squares + it * it));
        let exact = (count * squares - sum * sum) as f64 / (count * (count - 1)) as f64;
        assert!((accumulator.value().expect("it has samples") - exact).abs() <= exact * 2e-12);
    }
}

#[test]
fn hidden_samples_are_bounded_and_a_counter_is_still_accepted() {
    for aggregator in aggregators().filter(|it| !it.needs_whole_bucket()) {
        let mut compaction = truncated(aggregator, 900);
        assert!(compaction.source.len() < 820);
        assert!((0..9).all(|_| compaction.take(&Step::Add(0, 1.0, Policy::Sum))), "{aggregator:?}");
        compaction.check();
    }
}

#[test]
fn a_late_sample_that_joins_the_last_hidden_chunk_is_counted() {
    let mut compaction = truncated(Aggregator::Sum, 900);
    assert!([18, 10, 3, 1, -15].into_iter().all(|ms| compaction.take(&Step::Add(ms, 1.0, Policy::Last))));
    compaction.check();
}
