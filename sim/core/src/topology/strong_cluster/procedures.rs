//! What `seawall cluster create`, `add`, `remove` and `repair` send. Each is run again until it succeeds.

use std::collections::BTreeSet;

use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::{NodeId, SlotSet};
use seawall_ha::shard::{ShardState, repair, slots_text};

use super::{Shard, StrongCluster};
use crate::cluster::pass;
use crate::events::Rule;
use crate::progress::await_recovery;

const OPERABLE: Rule =
    Rule::new("operable", "A procedure that is run again after each failure succeeds in the end.");

const RETRY_MS: u64 = 100;

impl StrongCluster {
    /// The first shard takes all slots, and gives each other one its share.
    pub(super) async fn create(&self) -> Result<(), String> {
        await_recovery(&self.shared, "at the start", || false, || self.check_groups()).await?;
        for shard in self.shards() {
            self.add(shard).await?;
        }
        let first_slot = |shard: Shard| (shard * usize::from(SLOT_COUNT) / self.groups.len()) as u16;
        for shard in self.shards().skip(1) {
            self.give(0, shard, &(first_slot(shard)..first_slot(shard + 1)).collect()).await?;
        }
        Ok(())
    }

    /// Moves slots, which no other job may take meanwhile.
    pub async fn give(&self, source: Shard, target: Shard, slots: &SlotSet) -> Result<(), String> {
        self.repeat("rebalance", async || self.try_move(source, target, slots).await).await
    }

    pub async fn add(&self, shard: Shard) -> Result<(), String> {
        self.repeat("add", async || self.try_add(shard).await).await
    }

    async fn try_add(&self, shard: Shard) -> Result<(), String> {
        for other in self.shards() {
            if let Some(state) = self.read_state(other).await? {
                return self.call(shard, &["SHARD", "JOIN", &state.to_string()]).await.map(drop);
            }
        }
        self.call(shard, &["SHARD", "CREATE"]).await.map(drop)
    }

    /// Drains a shard into the next one, and takes it out of the cluster.
    pub async fn remove(&self, shard: Shard) -> Result<(), String> {
        let next = (shard + 1) % self.groups.len();
        let leave = async || {
            if let Some(state) = self.read_state(shard).await? {
                self.try_move(shard, next, &state.owned).await?;
                check_unused(&self.read_states().await?, state.id)?;
                self.call(shard, &["SHARD", "LEAVE"]).await?;
            }
            self.forget_missing(&self.read_states().await?).await
        };
        self.repeat("remove", leave).await
    }

    async fn forget_missing(&self, states: &[(Shard, ShardState)]) -> Result<(), String> {
        for id in missing(states) {
            for (shard, _) in states {
                self.call(*shard, &["SHARD", "FORGET", &id.to_string()]).await?;
            }
        }
        Ok(())
    }

    /// Settles the slots after groups were replaced. One that has formed anew joins as another shard.
    pub async fn repair(&self, accepts_loss: bool) -> Result<(), String> {
        self.repeat("repair", async || self.try_repair(accepts_loss).await).await?;
        self.rules.borrow_mut().is_damaged = false;
        Ok(())
    }

    /// Succeeds only if it finds nothing left to do.
    async fn try_repair(&self, accepts_loss: bool) -> Result<(), String> {
        let states = self.read_steady_states().await?;
        self.forget_missing(&states).await?;
        if !states.is_empty() {
            self.assign_slots(&states, accepts_loss).await?;
        }
        for shard in self.shards().filter(|shard| states.iter().all(|it| it.0 != *shard)) {
            self.try_add(shard).await?;
        }
        Ok(())
    }

    async fn assign_slots(&self, states: &[(Shard, ShardState)], accepts_loss: bool) -> Result<(), String> {
        let plan = repair::plan(&states.iter().map(|it| it.1.clone()).collect::<Vec<_>>(), &missing(states))?;
        if !plan.lost.is_empty() && !accepts_loss {
            return Err(format!("the plan gives up the slots {}", slots_text(&plan.lost)));
        }
        for step in &plan.steps {
            let (shard, _) =
                states.iter().find(|it| it.1.id == step.shard).ok_or("the plan names an unknown shard")?;
            self.call(*shard, &step.request()).await?;
        }
        plan.steps.is_empty().then_some(()).ok_or_else(|| "the plan has steps again".into())
    }

    /// The states of one moment.
    async fn read_steady_states(&self) -> Result<Vec<(Shard, ShardState)>, String> {
        let (first, second) = (self.read_states().await?, self.read_states().await?);
        let revision = |(_, state): &(Shard, ShardState)| (state.id, state.revision);
        first
            .iter()
            .map(revision)
            .eq(second.iter().map(revision))
            .then_some(second)
            .ok_or_else(|| "the shards keep changing".into())
    }

    async fn read_states(&self) -> Result<Vec<(Shard, ShardState)>, String> {
        let mut states = Vec::new();
        for shard in self.shards() {
            states.extend(self.read_state(shard).await?.map(|state| (shard, state)));
        }
        Ok(states)
    }

    /// `None` if the group is in no cluster.
    async fn read_state(&self, shard: Shard) -> Result<Option<ShardState>, String> {
        let reply = self.call(shard, &["SHARD", "STATE"]).await?;
        let state =
            reply.as_bytes().map(|text| String::from_utf8_lossy(text).parse::<ShardState>()).transpose();
        Ok(state.map_err(|_| "SHARD STATE gives no state")?.filter(|state| !state.is_removed()))
    }

    async fn repeat(&self, name: &str, attempt: impl AsyncFn() -> Result<(), String>) -> Result<(), String> {
        let deadline = self.shared.now() + self.groups[0].patience();
        while let Err(why) = attempt().await {
            self.shared.onlooker.broken().map_or(Ok(()), Err)?;
            if self.shared.now() > deadline {
                return Err(OPERABLE.broken(format!("{name} fails again and again: {why}")).into());
            }
            pass(RETRY_MS).await;
        }
        self.shared.deployment.sim().count(&format!("operator {name}"));
        Ok(())
    }
}

/// A source that has given slots to this shard still needs its answer.
fn check_unused(states: &[(Shard, ShardState)], id: NodeId) -> Result<(), String> {
    let is_used = states.iter().flat_map(|(_, state)| &state.job).any(|job| job.partner() == id);
    if is_used { Err(format!("a move of slots from or to {id} has not ended")) } else { Ok(()) }
}

/// The shards that others know, and that no group is any more.
fn missing(states: &[(Shard, ShardState)]) -> Vec<NodeId> {
    let known: BTreeSet<NodeId> =
        states.iter().flat_map(|(_, state)| state.map.shards.keys().copied()).collect();
    known.into_iter().filter(|id| states.iter().all(|(_, state)| state.id != *id)).collect()
}
