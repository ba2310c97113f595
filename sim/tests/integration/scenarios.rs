//! One test for each scenario: it passes with one seed, and that seed repeats its run. `ci/sweep` plays more
//! seeds, and shows that injected bugs are found.

use seawall_sim::nemesis::Fault;
use seawall_sim::scenario::{self, Judgement, Report, Settings};

/// A seed that is not among the fixed ones of `ci/sweep`.
const SEED: u64 = 4711;
/// Every fault of the `Nemesis` must occur within these seeds.
const NEMESIS_SEEDS: std::ops::Range<u64> = 0..8;

fn run(name: &str, seed: u64) -> Report {
    let scenario = scenario::find(name).unwrap_or_else(|| panic!("there is no scenario '{name}'"));
    (scenario.run)(Settings { seed, plant: None })
}

fn passes_and_repeats(name: &str) {
    let first = run(name, SEED);
    assert_eq!(first.judgement, Judgement::Passed, "{first}");
    let second = run(name, SEED);
    assert_eq!((first.trace_hash, first.trace_entries), (second.trace_hash, second.trace_entries), "{first}");
    assert_eq!(first.history, second.history, "{first}");
}

/// Declares a test for each scenario, under the scenario's name. It does not compile if one is missing.
macro_rules! scenario_tests {
    ($($name:ident)*) => {
        const _: () = assert!(
            [$(stringify!($name)),*].len() == scenario::ALL.len(),
            "each scenario of `scenario::ALL` must be named in `scenario_tests!`"
        );
        $(
            #[test]
            fn $name() {
                passes_and_repeats(&stringify!($name).replace('_', "-"));
            }
        )*
    };
}

scenario_tests! {
    single_node data_types consumer_groups
    durability_none durability_rdb durability_save_points durability_always durability_everysec durability_no
    durability_both durability_no_sync_on_rewrite durability_switched durability_flush durability_backup
    replication_loading replication_plain replication_async replication_wait replication_persistent
    replication_dumps replication_failover replication_stop replication_chain replication_min_replicas
    replicas_first
    operator_sentinel operator_cluster
    sentinel_failover sentinel_incidents sentinel_changes sentinel_limits sentinel_groups
    cluster_failover cluster_failures cluster_limits cluster_handovers cluster_moves cluster_membership
    cluster_size cluster_migrations flex_pressure flex_disk
    replication_wild cluster_wild group_wild replication_modules cluster_modules swarm
    group group_restarts group_disks group_membership group_replicas group_operations
    strong_cluster strong_cluster_steps strong_cluster_disks strong_cluster_wild strong_cluster_addresses strong_cluster_resources
    proxy proxy_cluster
    regions_single regions_sentinel regions_group regions_wild regions_operator
    large_replication large_sentinel large_cluster large_group large_strong_cluster large_regions
    closing_clients joining_servers
    access_rules tls_streams lanes transcripts transcript_starts pairs regions_pairs rolling_restart
    loadable_durability loadable_replication loadable_cluster loadable_group loadable_pairs
}

#[test]
fn every_fault_of_the_nemesis_is_met() {
    let mut unmet: Vec<String> = Fault::ALL.map(|fault| format!("fault {fault:?}").to_lowercase()).into();
    for seed in NEMESIS_SEEDS {
        let coverage = run("single-node", seed).coverage;
        unmet.retain(|name| coverage.get(name).is_none_or(|count| *count == 0));
        if unmet.is_empty() {
            return;
        }
    }
    panic!("no run met {unmet:?}");
}
