//! Searches for a failure by short endings: from the moments at which a run has met a point in a rare state.

use std::collections::BTreeMap;

use crate::scenario::{Judgement, Scenario, Settings};
use crate::variation::Variation;

/// One run in this many has a new seed, and so another deployment.
const NEW_SEED_ONE_IN: u64 = 3;
/// The endings that are tried in turn. Up to 20 have a single fault, and the others are drawn.
const ENDINGS: u64 = 37;

/// How to reach a pair of a point and a state: by a seed, after a number of points.
struct Way {
    /// The runs that have met the pair, and the endings that have begun there.
    runs: u64,
    settings: Settings,
    point: u64,
}

/// Returns the first run that fails, and the number of pairs that were met.
pub fn explore(scenario: &Scenario, first: Settings, runs: u64) -> (Option<(Settings, Variation)>, usize) {
    let mut ways = BTreeMap::<_, Way>::new();
    for number in 0..runs {
        let (settings, ending) = match ways.values_mut().min_by_key(|way| (way.runs, way.point)) {
            Some(way) if number % NEW_SEED_ONE_IN != 0 => {
                way.runs += 1;
                (way.settings, Some((way.point, number % ENDINGS)))
            }
            _ => (Settings { seed: first.seed.wrapping_add(number / NEW_SEED_ONE_IN), ..first }, None),
        };
        let variation = Variation { ending, ..Variation::default() };
        let (report, course) = variation.apply(|| (scenario.run)(settings));
        if matches!(report.judgement, Judgement::Failed(_)) {
            return (Some((settings, variation)), ways.len());
        }
        // A variation has one ending, so only the points of a run without one can be reached again.
        for (pair, point) in course.firsts.into_iter().filter(|_| ending.is_none()) {
            ways.entry(pair).or_insert(Way { runs: 0, settings, point }).runs += 1;
        }
    }
    (None, ways.len())
}
