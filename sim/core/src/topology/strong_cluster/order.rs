//! When a strong cluster is at rest.

use std::cell::Cell;
use std::time::Duration;

use seawall_data::keyspace::SLOT_COUNT;
use seawall_engine::Engine;
use seawall_ha::shard::{ShardState, slots_text};
use seawall_runtime::Runtime;

use super::{Shard, StrongCluster};
use crate::deployment::number_of;
use crate::events::Rule;
use crate::invariant::shards::check_trimmed;
use crate::progress::await_recovery;
use crate::runtime::SimRuntime;
use crate::topology::Topology;

const SETTLES: Rule =
    Rule::new("settles", "When all groups are healthy, jobs end and hints agree in time.").of("P14");

impl StrongCluster {
    pub fn check_groups(&self) -> Result<(), String> {
        self.shards().try_for_each(|shard| {
            self.group(shard).check_order().map_err(|why| format!("in shard {shard}, {why}"))
        })
    }

    /// Checks that no job is left, and that each member knows all owners and members, and shows all slots as served.
    pub(super) fn check_settled(&self) -> Result<(), String> {
        let states = self.shards().filter_map(|shard| Some((shard, self.state(shard, ShardState::clone)?)));
        let states: Vec<_> = states.collect();
        states.iter().try_for_each(|(shard, state)| self.check_idle(*shard, state))?;
        states.iter().flat_map(|(shard, _)| self.group(*shard).members()).try_for_each(|node| {
            let agrees = self.shared.deployment.inspect(node, |it| self.has_right_hints(it, &states));
            (agrees == Some(true)).then_some(()).ok_or_else(|| format!("node {node} has wrong hints"))
        })
    }

    fn check_idle(&self, shard: Shard, state: &ShardState) -> Result<(), String> {
        let is_busy = self.has_job(shard) || !state.aborted.is_empty() || state.needs_repair;
        if is_busy { Err(format!("shard {shard} has not ended its jobs")) } else { Ok(()) }
    }

    fn has_right_hints(&self, engine: &Engine, states: &[(Shard, ShardState)]) -> bool {
        let Some(hints) = engine.strong.hints() else { return false };
        let is_known = |(shard, state): &(Shard, ShardState)| {
            let mut listed = Vec::from_iter(
                engine.strong.members(state.id).iter().filter_map(|it| number_of(&it.address.host)),
            );
            let (primary, mut members) = (listed.first().copied(), self.group(*shard).members());
            members
                .retain(|node| self.shared.deployment.inspect(*node, Engine::keeps_only_log) != Some(true));
            listed.sort_unstable();
            (primary, listed) == (Some(self.primary(*shard)), members)
                && hints.status(state.id).is_some()
                && hints.map().slots_of(state.id) == state.owned
        };
        hints.map().shards.len() == states.len()
            && states.iter().all(is_known)
            && engine.cluster_summary().is_some_and(|it| it.served_slots() == usize::from(SLOT_COUNT))
    }

    pub(super) fn check_data(&self, shard: Shard) -> Result<(), String> {
        self.group(shard).check_copies()?;
        let trimmed =
            self.shared.deployment.inspect(self.primary(shard), |engine| check_trimmed(shard, engine));
        trimmed.unwrap_or(Ok(())).map_err(|finding| (*finding).into())
    }

    /// Times the way to rest after the last fault. The time starts again while a group still recovers.
    pub async fn settle(&self) -> Result<(), String> {
        SimRuntime::sleep(self.link_backlog()).await;
        let since = Cell::new(self.shared.now());
        let is_decided = || {
            self.check_groups().inspect_err(|_| since.set(self.shared.now()))?;
            if self.shared.now() > since.get() + self.settling_max() { Ok(()) } else { self.check_settled() }
        };
        await_recovery(&self.shared, "after the last fault", || false, is_decided).await?;
        self.check_settled()
            .map_err(|why| SETTLES.broken(format!("long after healing, {why}")).since(since.get()).into())
    }

    /// Above eight shards heartbeats are slower, and a watcher notices a dead member only after three of them.
    fn settling_max(&self) -> Duration {
        5 * self.timeout + 3 * self.timeout / 4 * ((self.groups.len() as u32 - 1) / 8)
    }

    /// A link that was thin still delivers at its low rate what it has accepted.
    fn link_backlog(&self) -> Duration {
        let (sim, machines) = (self.shared.deployment.sim(), self.shared.deployment.ids());
        machines
            .iter()
            .flat_map(|from| machines.iter().map(|to| sim.link_backlog(*from, *to)))
            .max()
            .unwrap_or_default()
    }
}

pub(super) fn describe(state: &ShardState) -> String {
    let ShardState { id, owned, job, aborted, needs_repair, .. } = state;
    format!(
        "{id}, slots {}, job {job:?}, aborted {aborted:?}, needs repair {needs_repair}",
        slots_text(owned)
    )
}
