//! Nodes join, leave, and change their addresses and shards.
//!
//! Nodes 0 to 2 are the primaries. Nodes 3 and 6 follow node 0, node 4 follows node 1, and node 5 follows node 2.

use std::time::Duration;

use seawall_checker::loss::Allowance;
use seawall_data::keyspace::hash_slot;

use super::run::ClusterRun;
use crate::cluster::pass;

const CHANGE_MAX: Duration = Duration::from_secs(15);

pub(super) async fn change(run: &ClusterRun) -> Result<(), String> {
    let incident = run.pick(&["Replaced", "Swapped", "Orphaned", "Reassigned", "Seized"]);
    run.sim.count(&format!("incident {incident}"));
    match incident {
        "Replaced" => replace(run).await,
        "Swapped" => swap_addresses(run).await,
        "Orphaned" => orphan(run).await,
        "Reassigned" => reassign(run).await,
        _ => seize_slot(run).await,
    }
}

/// A node is forgotten while another is cut off for longer than the ban lasts. A new node then joins at the same
/// address, and the first connections of its handshake break.
async fn replace(run: &ClusterRun) -> Result<(), String> {
    let (nodes, forget) = (&run.nodes, format!("CLUSTER FORGET {}", run.nodes.name(6)?));
    run.restart_with(6, b"");
    run.isolate(&[5]);
    for node in 0..5 {
        nodes.call(node, &forget).await?;
    }
    pass(3500).await;
    run.sim.heal();
    pass(1500).await;
    // Delayed gossip may have told it already.
    _ = nodes.call(5, &forget).await;
    join(run).await
}

async fn join(run: &ClusterRun) -> Result<(), String> {
    let (inviter, invited) = run.pick(&[(1, 6), (6, 1)]);
    run.nodes.meet(inviter, invited).await?;
    for _ in 0..3 {
        pass(run.below(4)).await;
        run.sim.reset_connections(run.machine(1), run.machine(6));
    }
    run.nodes.replicate(6, 1).await
}

/// Replicas of two shards come back, each at the address of the other.
async fn swap_addresses(run: &ClusterRun) -> Result<(), String> {
    let [one, other] = [4, 5].map(|node| run.nodes_conf(node));
    run.sim.power_loss(run.machine(5));
    run.restart_with(4, &other);
    pass(run.below(3000)).await;
    run.restart_with(5, &one);
    Ok(())
}

/// A primary loses its only replica, and gets one of the shard that has two.
async fn orphan(run: &ClusterRun) -> Result<(), String> {
    run.sim.crash(run.machine(4));
    let is_balanced = async || {
        let counts = [0, 1, 2].map(|primary| run.nodes.replicas(primary).len());
        (counts == [1; 3]).then_some(()).ok_or_else(|| format!("the primaries have {counts:?} replicas"))
    };
    run.nodes.within(CHANGE_MAX, is_balanced).await
}

/// A replica moves to a shard whose primary dies before it has sent its data. The other replica must win.
async fn reassign(run: &ClusterRun) -> Result<(), String> {
    run.sim.partition(&[run.machine(6)], &[run.machine(1)]);
    run.nodes.replicate(6, 1).await?;
    run.excuse(1, Duration::ZERO);
    run.sim.crash(run.machine(1));
    run.nodes.within(CHANGE_MAX, async || run.nodes.owner(hash_slot(b"c")).map(drop)).await
}

/// A primary takes a slot without its keys. The former owner and its replicas must delete them.
async fn seize_slot(run: &ClusterRun) -> Result<(), String> {
    run.topology.rules.borrow_mut().is_forced = true;
    run.shared.ledger.borrow_mut().allow(Allowance::Tagged("b".into()));
    run.nodes.call(1, "CLUSTER BUMPEPOCH").await?;
    run.nodes.insist(1, &format!("CLUSTER SETSLOT {} NODE {}", hash_slot(b"b"), run.nodes.name(1)?)).await
}
