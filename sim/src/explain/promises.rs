//! Which promises of docs/promises.md a scenario checks. JUnit has a case for each.

use seawall_scenario::{Arrangement, Scenario};

/// The beginnings of names of scenarios, each with promises that all such scenarios check.
const CHECKED: &[(&str, &[&str])] = &[
    ("single-node", &["P0"]),
    ("data-types", &["P0"]),
    ("consumer-groups", &["P0"]),
    ("flex-", &["P0", "P4"]),
    ("lanes", &["P0"]),
    ("durability-none", &["P0"]),
    ("durability-always", &["P1", "P12", "P13"]),
    ("durability-both", &["P1", "P12", "P13"]),
    ("durability-switched", &["P1", "P12", "P13"]),
    ("durability-no-sync-on-rewrite", &["P1", "P12", "P13"]),
    ("durability-everysec", &["P2", "P12", "P13"]),
    ("durability-rdb", &["P3", "P12", "P13"]),
    ("durability-save-points", &["P3", "P12", "P13"]),
    ("durability-flush", &["P3"]),
    ("closing-clients", &["P18"]),
    ("replication-loading", &["P12"]),
    ("replication-min-replicas", &["P4", "P5", "P12", "P13"]),
    ("replication-wait", &["P4", "P6", "P12", "P13"]),
    ("replication-persistent", &["P4", "P7", "P12", "P13"]),
    ("replication-", &["P4", "P12", "P13"]),
    ("sentinel-groups", &["P8"]),
    ("sentinel-", &["P4", "P8"]),
    ("cluster-migrations", &["P9", "P11"]),
    ("cluster-moves", &["P9", "P11"]),
    ("cluster-", &["P9"]),
    ("group", &["P14"]),
    ("strong-cluster", &["P14"]),
    ("proxy", &["P14", "P22"]),
    ("regions-", &["P16"]),
    ("large-", &["P17", "P18", "P19"]),
    ("hour-", &["P17", "P18", "P19"]),
    ("rolling-restart", &["P10"]),
];

/// The promises that the scenario with this name checks.
pub fn promises_of(scenario: &str) -> &'static [&'static str] {
    CHECKED.iter().find(|(name, _)| scenario.starts_with(name)).map_or(&[], |(_, promises)| promises)
}

/// The promises that every run of a written scenario checks.
pub fn promises_of_written(scenario: &Scenario) -> &'static [&'static str] {
    match scenario.topology {
        _ if scenario.has_regions() => promises_of("regions-"),
        Arrangement::Sentinel => &["P4", "P8"],
        Arrangement::Cluster => &["P9"],
        Arrangement::Replicated => &["P4"],
        Arrangement::Group | Arrangement::StrongCluster => &["P14"],
        Arrangement::Single => &[],
    }
}
