//! The limits of an election in a cluster: why, when and by whose votes a replica takes over, and which one.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_ha::cluster::NodeId;

use super::{millis, seconds};
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Ack, Role, Scene, Server};

/// A primary is pinged four times in a node timeout, at ticks.
const PING_SLACK: Duration = millis(250);
/// The time for elections, after a failure has been noticed.
const ELECTIONS_MAX: Duration = millis(3000);
/// The voters refuse a replica that lacks writes for 10 s.
const PATIENCE: Duration = millis(10_000);
/// A primary tells the voters of writes that no replica has had for half a second. That takes some ticks.
const UNREPLICATED_MIN: Duration = millis(900);
/// The age of a replica's data counts from the last byte of its primary, and is checked at ticks.
const VALIDITY_SLACK: Duration = millis(500);

/// A replica has won an election.
#[derive(Debug)]
pub(in crate::invariant) struct Victory {
    pub node: Number,
    /// Its role until then.
    pub before: Role,
    pub votes: Vec<NodeId>,
    /// Whether it stood because its primary had failed. Otherwise it was asked to, or its primary had lost the data.
    pub is_after_failure: bool,
}

#[derive(Debug, Default)]
pub(super) struct Elections {
    /// When each replica last lost its link, or its role as a primary. Only within one process.
    in_step_until: BTreeMap<Number, Duration>,
    /// For each primary, when the changes were sent and acknowledged.
    changes: BTreeMap<Number, Vec<(Duration, Duration)>>,
    /// When a node last became a primary, or stopped being one.
    promoted_at: Duration,
}

impl Elections {
    pub fn on_ack(&mut self, ack: Ack) {
        self.changes.entry(ack.node).or_default().extend(ack.is_change.then_some((ack.invoked, ack.at)));
    }

    /// A link can come up and go down within one poll, so that no role shows it.
    pub fn on_stream(&mut self, node: Number, now: Duration) {
        self.in_step_until.insert(node, now);
    }

    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) {
        if role.life != before.life {
            self.in_step_until.remove(&node);
        } else if before.is_linked || before.shard.is_some_and(|shard| shard.has_slots) {
            self.in_step_until.insert(node, scene.now);
        }
        if before.upstream.is_some() && role.upstream.is_none() {
            self.promoted_at = scene.now;
        }
    }

    pub fn on_victory(&self, scene: &Scene, victory: &Victory) -> Checked {
        let (node, votes) = (victory.node, victory.votes.len());
        let voters = scene.servers[node].voters.0.len();
        scene.demand(Rule::ClusterMajority, node, 2 * votes > voters, || {
            format!("node {node} takes over with the votes of {votes} of {voters} primaries")
        })?;
        let primary = victory.before.upstream.filter(|primary| scene.role_or_last(*primary).is_some());
        let Some(primary) = primary.filter(|_| victory.is_after_failure) else { return Ok(()) };
        self.check_validity(scene, victory)?;
        // Voters do not wait for a primary that says that it has lost its data, or at whose address another answers.
        if scene.ago(scene.servers[primary].since.life) < PATIENCE * 6
            && !scene.servers[primary].since.life.is_zero()
        {
            return Ok(());
        }
        check_node_timeout(scene, victory, primary)?;
        check_rank(scene, victory, primary)?;
        self.check_patience(scene, victory, primary)
    }

    fn check_validity(&self, scene: &Scene, Victory { node, before, .. }: &Victory) -> Checked {
        let (node, parameters) = (*node, &before.parameters);
        if parameters.never_fails_over {
            return scene.demand(Rule::Validity, node, false, || {
                format!("node {node} is elected, and must not fail over")
            });
        }
        if parameters.validity_factor == 0 || before.is_linked {
            return Ok(());
        }
        let ages = parameters.node_timeout().saturating_mul(parameters.validity_factor.min(1000) + 1);
        let age_max =
            scene.conditions.at_most(seconds(parameters.ping_period_seconds) + ages + VALIDITY_SLACK);
        let age = self.in_step_until.get(&node).map(|until| scene.ago(*until));
        scene.demand(Rule::Validity, node, age.is_some_and(|age| age <= age_max), || match age {
            Some(age) => format!("node {node} is elected, and has had no link to its primary for {age:?}"),
            None => format!("node {node} is elected, and has had no link to its primary since its start"),
        })
    }

    /// The primary has stopped with old writes that no replica ever had, and could tell the voters of them.
    fn check_patience(&self, scene: &Scene, victory: &Victory, primary: Number) -> Checked {
        let (server, conditions) = (&scene.servers[primary], &scene.conditions);
        let (failed_at, Some(last)) = (conditions.down_since(primary), server.role) else { return Ok(()) };
        let others = scene.servers.iter().enumerate().filter(|(node, _)| *node != primary);
        let Some(reached) = others.filter_map(|(_, other)| other.reached(last.id)).max() else {
            return Ok(());
        };
        let mut changes = self.changes.get(&primary).into_iter().flatten();
        let lacking = changes.find(|(invoked, _)| server.offset_before(*invoked) >= Some(reached));
        let Some((_, at)) =
            lacking.filter(|(_, at)| *at + UNREPLICATED_MIN < failed_at && failed_at <= scene.now)
        else {
            return Ok(());
        };
        let was_told = |voter: Number| {
            let is_patient = scene.role(voter).is_some_and(|role| role.parameters.validity_factor != 0);
            let since = conditions.sound_since(primary, voter).max(conditions.runs_since(voter));
            is_patient && since.max(conditions.recovered_at(primary, voter)).is_zero()
        };
        if !victory.votes.iter().filter_map(|name| scene.named(*name)).any(was_told) {
            return Ok(());
        }
        let (node, waited) = (victory.node, scene.ago(failed_at));
        scene.demand(Rule::ClusterPatience, node, waited >= conditions.at_least(PATIENCE), || {
            format!(
                "node {node} is elected {waited:?} after node {primary} stopped, and lacks a write of {at:?}"
            )
        })
    }

    pub fn on_tick(&self, scene: &Scene) -> Checked {
        let mut stopped = (0..scene.servers.len()).filter(|node| !scene.conditions.runs(*node));
        let (Some(primary), None) = (stopped.next(), stopped.next()) else { return Ok(()) };
        let last = scene.role_or_last(primary).filter(|role| role.shard.is_some() && role.is_primary());
        last.map_or(Ok(()), |last| self.check_replacement(scene, primary, last))
    }

    /// Only this primary has ever failed, and a replica had all its writes.
    fn check_replacement(&self, scene: &Scene, primary: Number, last: &Role) -> Checked {
        let (conditions, timeout) = (&scene.conditions, last.parameters.node_timeout());
        let failed_at = conditions.down_since(primary);
        let is_early = |at: Duration| at.is_zero() || at.saturating_add(timeout * 3 + PATIENCE) < failed_at;
        let others = (0..scene.servers.len()).filter(|node| *node != primary);
        let was_calm = |node| {
            is_early(conditions.recovered_at(primary, node).max(conditions.sound_since(primary, node)))
        };
        let votes =
            scene.voters(primary).is_some_and(|voters| voters.len() >= 3 && voters.contains(&primary));
        if !votes
            || !is_early(self.promoted_at)
            || !others.clone().all(was_calm)
            || !is_early(conditions.calm_since(others))
        {
            return Ok(());
        }
        let could = |(node, server, role): &(Number, &Server, &Role)| {
            let is_complete =
                role.id == last.id && role.is_settled && server.since.stream + millis(500) < failed_at;
            let is_valid = role.is_linked || self.in_step_until.get(node) >= Some(&failed_at);
            is_complete && is_valid && !role.parameters.never_fails_over
        };
        let Some((replica, ..)) = scene.replicas(primary).find(could) else { return Ok(()) };
        let lasts = scene.ago(failed_at);
        scene.demand(Rule::Replacement, primary, lasts <= conditions.at_most(timeout * 5 / 4 + ELECTIONS_MAX), || {
            format!("node {primary} stopped {lasts:?} ago, and its replica, node {replica}, has not taken over")
        })
    }
}

/// Each voter must have had trouble with the primary for long enough.
fn check_node_timeout(scene: &Scene, victory: &Victory, primary: Number) -> Checked {
    let timeout = victory.before.parameters.node_timeout();
    let needed = scene.conditions.at_least((timeout * 3 / 4).saturating_sub(PING_SLACK));
    let has_timeout =
        |voter: &Number| scene.role(*voter).is_some_and(|role| role.parameters.node_timeout() >= timeout);
    victory.votes.iter().filter_map(|name| scene.named(*name)).filter(has_timeout).try_for_each(|voter| {
        let began = scene.conditions.incident(primary, voter, scene.now);
        let troubled = began.map_or(Duration::ZERO, |began| scene.ago(began));
        scene.demand(Rule::NodeTimeout, primary, troubled >= needed, || {
            format!(
                "node {voter} has voted to replace node {primary} after {troubled:?} of trouble between them"
            )
        })
    })
}

/// Another replica had more, and nothing stood in its way.
fn check_rank(scene: &Scene, victory: &Victory, primary: Number) -> Checked {
    let (node, before, conditions) = (victory.node, &victory.before, &scene.conditions);
    let timeout = before.parameters.node_timeout();
    let calm_since = conditions.calm_since((0..scene.servers.len()).filter(|other| *other != primary));
    let is_current = scene.role_or_last(primary).is_some_and(|last| last.id == before.id);
    if !is_current || !calm_since.is_zero() && scene.ago(calm_since) < timeout * 3 + PATIENCE {
        return Ok(());
    }
    let own = scene
        .role(node)
        .and_then(|role| role.second)
        .filter(|(id, _)| *id == before.id)
        .map_or(u64::MAX, |(_, end)| end);
    let mut rivals = scene.replicas(primary).filter(|(_, server, role)| {
        let is_fresh = role.is_linked || scene.ago(server.since.link) < timeout * 2;
        let is_final = scene.ago(server.moved_at()) > timeout / 2;
        role.id == before.id && role.is_settled && !role.parameters.never_fails_over && is_fresh && is_final
    });
    rivals.try_for_each(|(rival, server, _)| {
        let theirs = server.offset().unwrap_or(0);
        scene.demand(Rule::Rank, node, theirs <= own, || {
            format!("node {node} is elected at offset {own}, and node {rival} was at {theirs}")
        })
    })
}
