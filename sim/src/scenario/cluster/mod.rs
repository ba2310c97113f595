//! The scenarios of Cluster. Each forms a cluster, lets clients write while something happens, waits for order, and
//! judges every write.

mod failures;
mod faults;
mod handovers;
mod labels;
mod limits;
mod membership;
mod migrations;
mod moves;
mod run;
pub(super) mod size;
pub(super) mod wild;

use super::metered::{Seen, judge};
use super::{Scenario, harness};
use crate::bugs::Bug;
use crate::simulation::Simulation;
use run::ClusterRun;

type Outcome = (Result<(), String>, Seen);

const DURABLE: &str = "appendonly yes\ncluster-allow-replica-migration no";

pub(super) const FAILOVER: Scenario = Scenario {
    name: "cluster-failover",
    about: "A cluster under handovers and faults that overlap: partitions, bad links, pauses, kills, power loss (also \
        within a save of nodes.conf), slow and full disks, wrong clocks. Only what a promoted replica \
        lacks may be lost.",
    run: |settings| harness::run("cluster-failover", settings, failover, judge),
};

pub(super) const FAILURES: Scenario = Scenario {
    name: "cluster-failures",
    about: "One of eleven known failures of a cluster's primary. It is replaced within 1.25 node timeouts and \
        3 s. Only the writes of its last 50 ms may be lost, and 0.7 s more if it is cut off.",
    run: |settings| harness::run("cluster-failures", settings, failures, judge),
};

pub(super) const LIMITS: Scenario = Scenario {
    name: "cluster-limits",
    about: "One fault in a calm cluster, chosen so that one of its rules has to hold: the lease, the fence, \
        the node timeout, the majority, the rank and the validity of replicas, and patience.",
    run: |settings| harness::run("cluster-limits", settings, limits, judge),
};

pub(super) const HANDOVERS: Scenario = Scenario {
    name: "cluster-handovers",
    about: "CLUSTER FAILOVER at several nodes at once, and FORCE and TAKEOVER across a partition. Without \
        these two, no acknowledged write is lost.",
    run: |settings| harness::run("cluster-handovers", settings, handovers, judge),
};

pub(super) const MOVES: Scenario = Scenario {
    name: "cluster-moves",
    about: "Slots are moved under load, while either end crashes, hands its role over, or loses its \
        connections. No acknowledged write is lost.",
    run: |settings| harness::run("cluster-moves", settings, moves, judge),
};

pub(super) const MIGRATIONS: Scenario = Scenario {
    name: "cluster-migrations",
    about: "Slots move atomically under load, while either side crashes, is paused or cut off, or fails over at a \
        step of the job. Only what a failover alone would lose may be lost.",
    run: |settings| harness::run("cluster-migrations", settings, migrations::simulate, judge),
};

pub(super) const MEMBERSHIP: Scenario = Scenario {
    name: "cluster-membership",
    about: "Nodes of a cluster are forgotten, join, swap addresses and change shards, and a slot is taken \
        by force. Only writes to that slot, or of a killed primary's last 50 ms, may be lost.",
    run: |settings| harness::run("cluster-membership", settings, membership, judge),
};

async fn failover(sim: Simulation, bug: Option<Bug>) -> Outcome {
    ClusterRun::new(&sim, bug, &[(3, 6), (3, 6), (3, 7), (3, 4), (5, 8), (3, 9)], "appendonly yes")
        .play(faults::inject)
        .await
}

async fn failures(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let incident = sim.random("incident", 0).pick(&failures::ALL);
    let config = format!("{DURABLE}\nappendonly {}", if incident.has_aof() { "yes" } else { "no" });
    ClusterRun::new(&sim, bug, incident.sizes(), &config).play(async |run| incident.happen(run).await).await
}

async fn limits(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let incident = sim.random("incident", 0).pick(&limits::ALL);
    let run = ClusterRun::new(&sim, bug, incident.sizes(), DURABLE);
    for id in run.deployment.ids() {
        sim.change_disk(id, |disk| disk.lies = crate::bugs::lies(bug));
    }
    run.play(async |run| incident.happen(run).await).await
}

async fn handovers(sim: Simulation, bug: Option<Bug>) -> Outcome {
    ClusterRun::new(&sim, bug, &[(3, 6), (3, 7), (1, 3)], "").play(handovers::request).await
}

/// A failover after a crash may lose writes, which would hide those that a reshard loses. So there is none.
async fn moves(sim: Simulation, bug: Option<Bug>) -> Outcome {
    ClusterRun::new(&sim, bug, &[(3, 6), (2, 4)], "appendonly yes\ncluster-replica-no-failover yes")
        .play(moves::reshard)
        .await
}

async fn membership(sim: Simulation, bug: Option<Bug>) -> Outcome {
    ClusterRun::new(&sim, bug, &[(3, 7)], "cluster-blacklist-ttl 2").play(membership::change).await
}
