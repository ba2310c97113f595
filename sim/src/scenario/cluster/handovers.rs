//! CLUSTER FAILOVER. Without FORCE or TAKEOVER, no write may be lost.

use std::time::Duration;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::run::ClusterRun;
use crate::cluster::pass;
use crate::deployment::Number;
use crate::faults::apply::{self, SlowDisk};
use crate::runtime::SimRuntime;

/// One handover in a sound cluster takes no longer.
const HANDOVER_MAX: Duration = Duration::from_secs(1);
/// A primary has resumed after this time, if its replica has not taken over.
const PAUSE_MAX: Duration = Duration::from_secs(8);
/// The winner's claim is announced when it is on disk, which leaves time to cut it off.
const SLOW_DISK: SlowDisk = SlowDisk {
    sync: Duration::from_millis(30)..Duration::from_millis(60),
    block: Duration::ZERO..Duration::ZERO,
};

pub(super) async fn request(run: &ClusterRun) -> Result<(), String> {
    run.hurry(true);
    pass(150).await;
    one(run).await?;
    match run.below(4) {
        0 => forced(run).await,
        1 => lose_winner(run).await,
        _ => many(run).await,
    }
}

fn any_replica(run: &ClusterRun) -> Number {
    let replicas: Vec<Number> =
        run.nodes.all().filter(|node| !run.nodes.primaries().contains(node)).collect();
    if replicas.is_empty() { run.any_node() } else { run.pick(&replicas) }
}

async fn one(run: &ClusterRun) -> Result<(), String> {
    let (nodes, replica) = (&run.nodes, any_replica(run));
    nodes.call(replica, "CLUSTER FAILOVER").await?;
    let is_over = async || {
        let is_settled =
            nodes.primaries().contains(&replica) && nodes.primaries().len() == nodes.layout.shards;
        is_settled.then_some(()).ok_or_else(|| format!("node {replica} has not taken over"))
    };
    nodes.within(HANDOVER_MAX, is_over).await
}

/// Requests cross each other, and a slow link delivers old messages after new ones.
async fn many(run: &ClusterRun) -> Result<(), String> {
    run.sim.count("incident ManyRequests");
    let latency = Duration::ZERO..Duration::from_millis(1 + run.below(200));
    run.sim
        .change_link(run.machine(run.any_node()), run.machine(run.any_node()), |link| link.latency = latency);
    for _ in 0..5 {
        let (nodes, replica) = (run.nodes.clone(), any_replica(run));
        let pairs: Vec<_> =
            nodes.primaries().into_iter().map(|it| (run.machine(it), run.machine(replica))).collect();
        run.sim.delay_one_connection(&pairs, run.below(u64::MAX), Duration::from_millis(1 + run.below(300)));
        SimRuntime::spawn(async move { _ = nodes.call(replica, "CLUSTER FAILOVER").await });
        pass(run.below(run.pick(&[1, 20, 200]))).await;
    }
    pass(100).await;
    run.hurry(false);
    Ok(())
}

/// The replica is cut off between its election and its first message, and returns after its primary has resumed.
async fn lose_winner(run: &ClusterRun) -> Result<(), String> {
    run.hurry(false);
    run.restore().await?;
    // A lone primary has no other to ask whether it was replaced.
    if run.nodes.layout.shards == 1 {
        return Ok(());
    }
    let replica = any_replica(run);
    apply::break_disk(&run.sim, run.machine(replica), Harm::SlowDisk, &SLOW_DISK);
    run.nodes.call(replica, "CLUSTER FAILOVER").await?;
    let deadline = run.now() + PAUSE_MAX;
    while !run.nodes.primaries().contains(&replica) && run.now() < deadline {
        pass(5).await;
    }
    run.sim.count("incident LostWinner");
    run.isolate(&[replica]);
    apply::mend_disk(&run.sim, run.machine(replica), Harm::SlowDisk);
    SimRuntime::sleep(PAUSE_MAX).await;
    Ok(())
}

/// The replica takes over while it is cut off from its primary, which may raise its epoch too.
async fn forced(run: &ClusterRun) -> Result<(), String> {
    run.hurry(false);
    run.restore().await?;
    let (primary, mode) = (run.pick(&run.nodes.primaries()), run.pick(&["FORCE", "TAKEOVER"]));
    let replica = run.pick(&run.nodes.replicas(primary));
    run.sim.count(&format!("incident {mode}"));
    run.topology.rules.borrow_mut().is_forced = true;
    [primary, replica].into_iter().for_each(|node| run.excuse(node, Duration::from_secs(8)));
    run.isolate(&[run.pick(&[primary, replica])]);
    run.nodes.call(replica, &format!("CLUSTER FAILOVER {mode}")).await?;
    run.nodes.call(primary, run.pick(&["PING", "CLUSTER BUMPEPOCH"])).await?;
    pass(run.below(3000)).await;
    Ok(())
}
