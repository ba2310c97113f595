//! The judges of progress can fail, and a short ending repeats from its text.

use seawall_sim::scenario::{self, Judgement, Report, Settings};
use seawall_sim::variation::Variation;

use crate::shrink::sim;

fn run(scenario: &str, seed: u64, variation: &str) -> Report {
    let run = || (scenario::find(scenario).expect("it exists").run)(Settings { seed, plant: None });
    let parsed: Variation = variation.parse().expect("it is valid");
    assert_eq!(parsed.to_string(), variation);
    parsed.apply(run).0
}

#[test]
fn a_verdict_names_the_backlog_or_the_wait() {
    for (bug, words) in [
        ("fields-expire-one-step-a-tick", "the backlog of expiry"),
        ("small-values-keep-memory", "bytes of memory, more than twice"),
        ("stall-waits-for-stopped-replica", "the server calls it 'stall'"),
    ] {
        let (status, text) = sim(&["sweep", "--bug", bug, "--jobs", "1", "--seeds", "0..200"]);
        assert!(status == 0 && text.contains(words), "{bug}: {text}");
    }
}

#[test]
fn a_short_ending_cuts_the_faults_short_and_repeats() {
    let whole = run("replication-async", 1, "");
    let [ended, again, other] =
        ["ending:120/0", "ending:120/0", "ending:120/2"].map(|it| run("replication-async", 1, it));
    assert!(!matches!(ended.judgement, Judgement::Failed(_)), "{ended}");
    assert!(ended.virtual_time < whole.virtual_time, "{ended}");
    assert!(ended.coverage.contains_key("aimed crash"), "{ended}");
    assert_eq!(ended.trace_hash, again.trace_hash);
    assert_ne!(ended.trace_hash, other.trace_hash);
}

#[test]
fn an_ending_that_never_begins_proves_nothing() {
    assert!(matches!(run("single-node", 1, "ending:99999999/1").judgement, Judgement::Inconclusive(_)));
    assert!("ending:5/1,ending:9/2".parse::<Variation>().is_err());
}

/// A server that restarts after a branch gets its number of I/O threads from the seed again.
#[test]
fn a_branch_keeps_the_options_of_its_run() {
    let report = run("sentinel-limits", 1000, "1ms:1,2675ms:2");
    assert_eq!(report.judgement, Judgement::Passed, "{report}");
}
