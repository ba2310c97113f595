//! A hundred shards of three whole nodes each.

use std::rc::Rc;
use std::time::Duration;

use super::{ACKNOWLEDGED_MIN, Run, clients, finish, move_last, start_moves};
use crate::bugs::Bug;
use crate::faults::Persistence;
use crate::scenario::metered::{self, Seen};
use crate::scenario::{Scenario, harness};
use crate::simulation::Simulation;
use crate::topology::StrongCluster;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "strong-cluster-100",
    about: "A hundred groups of three form a cluster. A third of all nodes loses its power while slots move. Nothing is \
        lost, and all nodes learn all owners and primaries.",
    run: |settings| harness::run("strong-cluster-100", settings, simulate, metered::judge),
};

const SHARDS: usize = 100;
const TIMEOUT: Duration = Duration::from_secs(2);

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Seen) {
    crate::probe::keep_limits();
    let cluster = StrongCluster::start(&sim, bug, (SHARDS, 3), TIMEOUT, |_| {
        "save ''\nio-threads 1\nlatency-tracking no".into()
    });
    let run = Run::new(Rc::new(cluster), Persistence::Always);
    (run.play(lose_zone).await, Seen::of(&run.shared, ACKNOWLEDGED_MIN))
}

/// Each shard loses one member.
async fn lose_zone(run: &Run) -> Result<(), String> {
    (0..2).for_each(|number| clients::add_writer(run, number));
    let (cluster, stop) = (&run.topology, start_moves(run));
    run.pass(TIMEOUT).await?;
    cluster.shards().for_each(|shard| run.sim.power_loss(run.machine(run.pick(&cluster.group(shard).nodes))));
    let serve = || {
        let down = cluster.shards().find(|shard| !cluster.group(*shard).serves(cluster.primary(*shard)));
        down.map_or(Ok(()), |shard| Err(format!("shard {shard} has no primary")))
    };
    run.serve("without a third of the nodes", serve).await?;
    finish(run, &stop).await?;
    move_last(run).await
}
