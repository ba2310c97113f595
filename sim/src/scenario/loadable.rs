//! Other scenarios, with the mock's modules at each server. The seed chooses one from a list.

use super::{Report, Scenario, Settings, cluster, durability, group, replication, sentinel, strong_cluster};
use crate::variation::with_modules;

macro_rules! scenarios {
    ($($constant:ident($name:literal): $about:literal, $among:expr;)*) => {$(
        pub(super) const $constant: Scenario =
            Scenario { name: $name, about: $about, run: |settings| run($name, &$among, settings) };
    )*};
}

scenarios! {
    DURABILITY("loadable-durability"): "A durability scenario in which modules write, also from threads and timers, and \
        the child of a snapshot may die. Each mode keeps its promise, and each file loads.",
    [
        durability::ALWAYS,
        durability::RDB,
        durability::EVERY_SECOND,
        durability::BOTH,
        durability::SAVE_POINTS,
        durability::SWITCHED,
    ];
    REPLICATION("loadable-replication"): "A scenario of replicas or Sentinel in which threads of modules commit during \
        pauses, failovers and stops. WAIT and WAITAOF cover their writes, and all copies are equal.",
    [
        replication::FAILOVER,
        replication::WAIT,
        replication::PERSISTENT,
        replication::STOP,
        replication::DUMPS,
        replication::CHAIN,
        sentinel::FAILOVER,
    ];
    CLUSTER("loadable-cluster"): "A scenario of either kind of cluster in which threads of modules commit during \
        failovers and slot migrations. No more is lost than without them.",
    [cluster::FAILOVER, cluster::HANDOVERS, cluster::MIGRATIONS, strong_cluster::FAULTS];
    GROUP("loadable-group"): "A scenario of a group with a trusted module, and one that reads the clock. Nothing is lost, \
        and all members hold the same data.",
    [group::NETWORK, group::RESTARTS, group::DISKS, group::MEMBERSHIP, group::REPLICAS];
}

fn run(scenario: &'static str, among: &[Scenario], settings: Settings) -> Report {
    let chosen = among[(settings.seed % among.len() as u64) as usize];
    let report = with_modules(|| (chosen.run)(settings));
    Report { scenario, summary: format!("{}: {}", chosen.name, report.summary), ..report }
}
