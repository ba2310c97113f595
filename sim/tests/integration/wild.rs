//! The wild client runs the server's write commands with effect, while faults are injected.

use std::collections::BTreeSet;

use seawall_sim::probe::write_counts;
use seawall_sim::scenario::{self, Judgement, Settings};

/// Commands are looked for in this number of seeds, until none is missing.
const SEEDS_MAX: u64 = 60;
/// No client can run these. The first only says which commands replace it, and the others come only from servers.
const REFUSED: [&str; 5] = ["ft.add", "bitconvert", "bitroarop", "ft._restoreifnx", "region|apply"];
/// Only a strong cluster accepts these, and its own scenarios send them.
const OF_SHARDS: &str = "shard|";

/// Checks that exactly these write commands never change data in a scenario.
fn all_have_an_effect_except(name: &str, impossible: &[&str]) {
    let mut missing: BTreeSet<&str> = write_counts::names()
        .filter(|name| !REFUSED.contains(name) && !name.starts_with(OF_SHARDS))
        .collect();
    for seed in 0..SEEDS_MAX {
        let report = (scenario::find(name).expect("a scenario").run)(Settings { seed, plant: None });
        assert_eq!(report.judgement, Judgement::Passed, "{report}");
        missing.retain(|command| !report.coverage.contains_key(&[write_counts::PREFIX, command].concat()));
        if missing.len() <= impossible.len() {
            break;
        }
    }
    assert_eq!(missing, impossible.iter().copied().collect());
}

#[test]
fn every_write_command_has_an_effect_in_replicated_deployments() {
    // Only a node of a cluster accepts these.
    all_have_an_effect_except("replication-wild", &["cluster|flushslot", "ft._sync", "trimslots"]);
}

#[test]
fn every_write_command_has_an_effect_in_clusters() {
    // A cluster has one database.
    all_have_an_effect_except("cluster-wild", &["move", "swapdb"]);
}

#[test]
fn most_write_commands_have_an_effect_in_one_run_of_a_group() {
    let report = (scenario::find("group-wild").expect("a scenario").run)(Settings::default());
    assert_eq!(report.judgement, Judgement::Passed, "{report}");
    let counted = report.coverage.keys().filter(|name| name.starts_with(write_counts::PREFIX)).count();
    assert!(2 * counted > write_counts::names().count(), "{report}");
}

#[test]
fn every_read_of_a_module_is_answered_in_clusters() {
    let mut missing: BTreeSet<&str> = write_counts::read_names().collect();
    for seed in 0..SEEDS_MAX {
        let report =
            (scenario::find("cluster-modules").expect("a scenario").run)(Settings { seed, plant: None });
        assert_eq!(report.judgement, Judgement::Passed, "{report}");
        missing
            .retain(|command| !report.coverage.contains_key(&[write_counts::READ_PREFIX, command].concat()));
        if missing.is_empty() {
            return;
        }
    }
    panic!("never answered: {missing:?}");
}
