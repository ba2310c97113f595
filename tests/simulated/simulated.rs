//! A few seeds of each kind of deployment, short enough for a build without optimisation. `ci/sweep` plays all scenarios.

use std::ops::Range;

use seawall_sim::bugs::Bug;
use seawall_sim::scenario::{self, Judgement, Report, Settings};

/// A test plays the first two, and further ones until it has met each kind of fault. No other check plays these seeds.
const SEEDS: Range<u64> = 100..120;
/// Partitions, crashes and clock skew, each by the names under which a run counts it.
const FAULTS: [[&str; 2]; 3] = [
    ["fault partition", "fault cut"],
    ["node crashes", "node power losses"],
    ["clock jumps", "clock drifts"],
];

fn run(name: &str, seed: u64, plant: Option<Bug>) -> Report {
    let scenario = scenario::find(name).unwrap_or_else(|| panic!("there is no scenario '{name}'"));
    (scenario.run)(Settings { seed, plant })
}

fn passes_under_faults(name: &str) {
    let mut unmet = Vec::from(FAULTS);
    for seed in SEEDS {
        let report = run(name, seed, None);
        assert_eq!(report.judgement, Judgement::Passed, "{report}");
        let is_met = |counter: &&str| report.coverage.get(*counter).is_some_and(|count| *count > 0);
        unmet.retain(|counters| !counters.iter().any(is_met));
        if unmet.is_empty() && seed > SEEDS.start {
            return;
        }
    }
    panic!("no run of {name} has met {unmet:?}");
}

#[test]
fn replication_keeps_its_promises() {
    passes_under_faults("replication-async");
}

#[test]
fn sentinel_keeps_its_promises() {
    passes_under_faults("sentinel-failover");
}

#[test]
fn cluster_keeps_its_promises() {
    passes_under_faults("cluster-failover");
}

#[test]
fn a_group_keeps_its_promises() {
    passes_under_faults("group-restarts");
}

#[test]
fn a_seed_repeats_its_run_exactly() {
    let [first, second] = [(); 2].map(|()| run("replication-async", SEEDS.end, None));
    assert_eq!((first.trace_hash, first.trace_entries), (second.trace_hash, second.trace_entries), "{first}");
    assert_eq!(first.history, second.history, "{first}");
}

#[test]
fn an_injected_bug_is_found() {
    let bug = Bug::ReplyBeforeSync;
    let is_found = |report: Report| matches!(report.judgement, Judgement::Failed(why) if Bug::explains(&why));
    assert!(
        (0..20).map(|seed| run(bug.scenario(), seed, Some(bug))).any(is_found),
        "no seed finds {}",
        bug.name()
    );
}
