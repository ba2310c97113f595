//! `sweep --rare-points`: the server's named points that random runs seldom meet.
//!
//! A run concerns a point if it meets any point of the same area, which is the part of the name before the colon.

use std::collections::{BTreeMap, BTreeSet};

use seawall_sim::probe;

/// A point is rare below this share of the runs that concern it.
const RARE_PERCENT: u64 = 1;

/// The points that may be rare. A comment gives the reason for the names below it.
const EXCUSED: &str = include_str!("../../rare-points.txt");

/// The number of runs that have met each point, and each area.
#[derive(Debug, Default)]
pub struct RarePoints(BTreeMap<String, u64>);

impl RarePoints {
    /// Adds the coverage of one run.
    pub fn add_run(&mut self, coverage: &BTreeMap<String, u64>) {
        let points = coverage.keys().filter_map(|name| name.strip_prefix(probe::PREFIX));
        let met = BTreeSet::from_iter(points.flat_map(|name| [name, area(name)]));
        met.into_iter().for_each(|name| *self.0.entry(name.into()).or_default() += 1);
    }

    /// It leaves out the areas that no run has met. Returns whether each rare point has a reason.
    pub fn print(&self) -> bool {
        let runs = |name: &str| self.0.get(name).copied().unwrap_or(0);
        let concerned = BTreeSet::from_iter(probe::names().filter(|name| runs(area(name)) > 0));
        let is_rare = |name: &&&str| runs(name) * 100 < runs(area(name)) * RARE_PERCENT;
        let rare = Vec::from_iter(concerned.iter().filter(is_rare));
        let (count, total) = (rare.len(), concerned.len());
        print_line!(
            "{count} of {total} points were met in less than {RARE_PERCENT} % of the runs that concern them"
        );
        for name in &rare {
            let label = if is_excused(name) { "rare for a reason" } else { "RARE" };
            print_line!("  {label}: {} of {}: {name}", runs(name), runs(area(name)));
        }
        rare.iter().all(|name| is_excused(name))
    }
}

fn area(point: &str) -> &str {
    point.split_once(':').map_or(point, |(area, _)| area)
}

fn is_excused(point: &str) -> bool {
    EXCUSED.lines().any(|line| line == point)
}
