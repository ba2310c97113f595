//! A shard loses all disks but one in the middle of a move. GROUP FORCE continues with that one, which may have missed
//! several moves, and a repair follows.

use std::time::Duration;

use seawall_checker::loss::Allowance;
use seawall_data::keyspace::hash_slot;
use seawall_engine::Engine;
use seawall_scenario::Harm;

use super::{Run, faults, steps};
use crate::cluster::TAGS;
use crate::deployment::Number;
use crate::faults::apply;
use crate::scenario::group::disks::rejoin;
use crate::topology::{Shard, Topology, ask};

pub(super) async fn lose_majority(run: &Run) -> Result<(), String> {
    let (cluster, shard) = (&run.topology, faults::any_shard(run));
    let survivor = choose_survivor(run, shard).await?;
    steps::reach_step(run).await;
    let may_lose = survivor != cluster.primary(shard);
    if may_lose {
        allow_loss(run, shard);
    }
    force(run, shard, survivor).await?;
    // Clients and the other shards find it before the operator goes on.
    run.pass(Duration::from_millis(1 + run.below(1000))).await?;
    cluster.repair(may_lose).await?;
    run.pass(cluster.timeout).await
}

/// A member with data. If it is a follower, it misses the next moves.
async fn choose_survivor(run: &Run, shard: Shard) -> Result<Number, String> {
    let mut members = run.topology.group(shard).members();
    members.retain(|node| run.deployment.inspect(*node, Engine::keeps_only_log) == Some(false));
    let (survivor, primary) = (run.pick(&members), run.topology.primary(shard));
    if survivor != primary {
        steps::reach_step(run).await;
        run.sim.partition(&[run.machine(survivor)], &[run.machine(primary)]);
        run.pass(Duration::from_millis(run.pick(&[1, 500, 1500]))).await?;
    }
    Ok(survivor)
}

/// Only the slots that the shard owns now may lose writes. Another shard has all keys of those that are under way.
fn allow_loss(run: &Run, shard: Shard) {
    run.sim.count("GROUP FORCE at a member that lags");
    let owned = run.topology.rules.borrow().owned(shard);
    let tags = TAGS.into_iter().filter(|tag| owned.contains(hash_slot(tag.as_bytes())));
    tags.for_each(|tag| run.shared.ledger.borrow_mut().allow(Allowance::Tagged(tag.into())));
}

async fn force(run: &Run, shard: Shard, survivor: Number) -> Result<(), String> {
    let group = run.topology.group(shard);
    for node in group.members().into_iter().filter(|node| *node != survivor) {
        apply::end_process(&run.sim, run.machine(node), Harm::Wipe);
    }
    run.pass(3 * run.topology.timeout).await?;
    group.rules.borrow_mut().is_forced = true;
    let reply = ask(survivor, &["GROUP", "FORCE", "CONFIRM"]).await;
    if !reply.as_ref().is_some_and(|reply| reply.is_ok()) {
        return Err(format!("GROUP FORCE is answered with {reply:?}"));
    }
    run.heal();
    rejoin(&run.part(group.clone())).await
}
