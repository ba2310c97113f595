//! The scenarios of Cluster. Each forms a cluster, lets clients write while something happens, waits for order, and
//! judges every write.

mod failures;
mod faults;
mod handovers;
mod membership;
mod moves;
mod run;

use super::{Scenario, harness};
use crate::bugs::Bug;
use crate::simulation::Simulation;
use run::{Run, Tally, judge};

type Outcome = (Result<(), String>, Tally);

const DURABLE: &str = "appendonly yes\ncluster-allow-replica-migration no";

pub(super) const FAILOVER: Scenario = Scenario {
    name: "cluster-failover",
    about: "A cluster under partitions, pauses, kills, power loss and faults of disks.",
    run: |settings| harness::run("cluster-failover", settings, failover, judge),
};

pub(super) const FAILURES: Scenario = Scenario {
    name: "cluster-failures",
    about: "A known kind of failure of a cluster's primary, with limits on loss and downtime.",
    run: |settings| harness::run("cluster-failures", settings, failures, judge),
};

pub(super) const HANDOVERS: Scenario = Scenario {
    name: "cluster-handovers",
    about: "CLUSTER FAILOVER in its three forms, also at several nodes at once.",
    run: |settings| harness::run("cluster-handovers", settings, handovers, judge),
};

pub(super) const MOVES: Scenario = Scenario {
    name: "cluster-moves",
    about: "Slots are moved under load, while nodes crash and hand their roles over.",
    run: |settings| harness::run("cluster-moves", settings, moves, judge),
};

pub(super) const MEMBERSHIP: Scenario = Scenario {
    name: "cluster-membership",
    about: "Nodes of a cluster join, leave, and change their addresses and shards.",
    run: |settings| harness::run("cluster-membership", settings, membership, judge),
};

async fn failover(sim: Simulation, bug: Option<Bug>) -> Outcome {
    Run::new(&sim, bug, &[(3, 6), (3, 6), (3, 7), (3, 4), (5, 8)], "appendonly yes")
        .play(faults::inject)
        .await
}

async fn failures(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let incident = sim.random("incident", 0).pick(&failures::ALL);
    Run::new(&sim, bug, incident.sizes(), DURABLE).play(async |run| incident.happen(run).await).await
}

async fn handovers(sim: Simulation, bug: Option<Bug>) -> Outcome {
    Run::new(&sim, bug, &[(3, 6), (3, 7), (1, 3)], "").play(handovers::request).await
}

/// A failover after a crash may lose writes, which would hide those that a reshard loses. So there is none.
async fn moves(sim: Simulation, bug: Option<Bug>) -> Outcome {
    Run::new(&sim, bug, &[(3, 6), (2, 4)], "appendonly yes\ncluster-replica-no-failover yes")
        .play(moves::reshard)
        .await
}

async fn membership(sim: Simulation, bug: Option<Bug>) -> Outcome {
    Run::new(&sim, bug, &[(3, 7)], "cluster-blacklist-ttl 2").play(membership::change).await
}
