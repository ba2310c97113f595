//! Moves slots with the commands of `redis-cli --cluster reshard`. After an error it begins again, as
//! `--cluster fix` would. No write may be lost or doubled. Some runs mix that with atomic moves.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;
use seawall_scenario::Harm;

use super::run::ClusterRun;
use crate::cluster::{TAGS, pass};
use crate::deployment::{Number, address};
use crate::environment::NodeId;
use crate::faults::apply;
use crate::probe::write_counts;

const MOVE_MAX: Duration = Duration::from_secs(60);

pub(super) async fn reshard(run: &ClusterRun) -> Result<(), String> {
    for _ in 0..2 {
        let moving = Move::of(run, hash_slot(run.pick(&TAGS).as_bytes()))?;
        run.hurry(true);
        pass(100).await;
        let trouble = run.sim.run_on(NodeId::SCENARIO, disturb(run.clone(), [moving.from, moving.to]));
        moving.complete().await?;
        trouble.await;
        run.hurry(false);
        run.restore().await?;
        moving.check()?;
    }
    Ok(())
}

/// One fault at some moment of a move between these shards.
async fn disturb(run: ClusterRun, shards: [usize; 2]) {
    let Ok([source, target]) = primaries(&run, shards) else { return };
    let victim = run.pick(&[source, target]);
    pass(run.below(150)).await;
    let fault = run.pick(&["crash", "reset", "new epoch", "handover", "handover"]);
    run.sim.count(&format!("move struck by {fault}"));
    match fault {
        "reset" => _ = run.sim.reset_connections(run.machine(source), run.machine(target)),
        "new epoch" => _ = run.nodes.call(source, "CLUSTER BUMPEPOCH").await,
        "handover" => _ = run.nodes.call(run.nodes.replicas(victim)[0], "CLUSTER FAILOVER").await,
        _ => {
            apply::end_process(&run.sim, run.machine(victim), run.pick(&[Harm::Kill, Harm::PowerLoss]));
            run.hurry(false);
            pass(run.below(500)).await;
            run.revive(victim);
        }
    }
}

fn primaries(run: &ClusterRun, shards: [usize; 2]) -> Result<[Number; 2], String> {
    let primary = |shard| {
        let found = run.nodes.primaries().into_iter().find(|node| node % run.nodes.layout.shards == shard);
        found.ok_or_else(|| format!("shard {shard} has no primary"))
    };
    Ok([primary(shards[0])?, primary(shards[1])?])
}

/// The move of a slot from one shard to another.
pub(super) struct Move<'a> {
    run: &'a ClusterRun,
    slot: u16,
    from: usize,
    to: usize,
}

impl Move<'_> {
    /// A move from the slot's shard to a random other one.
    pub fn of(run: &ClusterRun, slot: u16) -> Result<Move<'_>, String> {
        let shards = run.nodes.layout.shards;
        let from = run.nodes.owner(slot)? % shards;
        Ok(Move { run, slot, from, to: (from + 1 + run.below(shards as u64 - 1) as usize) % shards })
    }

    pub async fn complete(&self) -> Result<(), String> {
        if !self.run.can_move_single_keys() || self.run.has_atomic_moves() && self.run.below(4) > 0 {
            return self.run.nodes.migrate(&[self.slot].into_iter().collect(), self.to).await;
        }
        self.run.nodes.within(MOVE_MAX, async || self.attempt().await).await
    }

    async fn attempt(&self) -> Result<(), String> {
        let [source, target] = primaries(self.run, [self.from, self.to])?;
        if !self.run.nodes.sees(target, |cluster| cluster.myself().slots.contains(self.slot)) {
            self.set_slot(target, "IMPORTING", source).await?;
            self.set_slot(source, "MIGRATING", target).await?;
            while self.move_keys(source, target).await? {}
        }
        self.set_slot(target, "NODE", target).await?;
        self.set_slot(source, "NODE", target).await
    }

    async fn set_slot(&self, node: Number, state: &str, named: Number) -> Result<(), String> {
        self.call(node, &format!("CLUSTER SETSLOT {} {state} {}", self.slot, self.run.nodes.name(named)?))
            .await
            .map(drop)
    }

    /// False if the source has no more keys.
    async fn move_keys(&self, source: Number, target: Number) -> Result<bool, String> {
        let reply = self.call(source, &format!("CLUSTER GETKEYSINSLOT {} 2", self.slot)).await?;
        let keys: Vec<_> = reply
            .as_values()
            .into_iter()
            .flatten()
            .filter_map(Value::as_bytes)
            .map(String::from_utf8_lossy)
            .collect();
        if !keys.is_empty() {
            self.call(
                source,
                &format!("MIGRATE {} 6379  0 1000 REPLACE KEYS {}", address(target).ip(), keys.join(" ")),
            )
            .await?;
        }
        Ok(!keys.is_empty())
    }

    async fn call(&self, node: Number, command: &str) -> Result<Value, String> {
        pass(self.run.below(10)).await;
        let reply = self.run.nodes.call(node, command).await;
        if command.starts_with("MIGRATE") && reply.as_ref().is_ok_and(Value::is_ok) {
            write_counts::count("migrate");
        }
        tracing::info!("{command} at server-{node}: {reply:?}");
        reply
    }

    fn check(&self) -> Result<(), String> {
        let nodes = &self.run.nodes;
        let is_moved = nodes.owner(self.slot)? % nodes.layout.shards == self.to;
        is_moved.then_some(()).ok_or_else(|| format!("shard {} has lost slot {} again", self.to, self.slot))
    }
}
