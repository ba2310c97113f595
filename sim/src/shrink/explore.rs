//! Searches for a failure by branches: from the moments at which a run has met a point in a rare state.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::scenario::{Judgement, Scenario, Settings};
use crate::variation::Variation;

/// One run in this many has a new seed, and so another deployment.
const NEW_SEED_ONE_IN: u64 = 3;

/// How to reach a pair of a point and a state, and how many runs have.
struct Way {
    runs: u64,
    settings: Settings,
    variation: Variation,
    at: Duration,
}

/// Returns the first run that fails, and the number of pairs that were met.
pub fn explore(scenario: &Scenario, first: Settings, runs: u64) -> (Option<(Settings, Variation)>, usize) {
    let mut ways = BTreeMap::<_, Way>::new();
    for number in 0..runs {
        let (settings, variation) = match ways.values_mut().min_by_key(|way| (way.runs, way.at)) {
            Some(way) if number % NEW_SEED_ONE_IN != 0 => {
                way.runs += 1;
                (way.settings, way.variation.branched(way.at + Duration::from_millis(1), number))
            }
            _ => (
                Settings { seed: first.seed.wrapping_add(number / NEW_SEED_ONE_IN), ..first },
                Variation::default(),
            ),
        };
        let (report, course) = variation.apply(|| (scenario.run)(settings));
        if matches!(report.judgement, Judgement::Failed(_)) {
            return (Some((settings, variation)), ways.len());
        }
        for (pair, at) in course.firsts {
            ways.entry(pair)
                .or_insert_with(|| Way { runs: 0, settings, variation: variation.clone(), at })
                .runs += 1;
        }
    }
    (None, ways.len())
}
