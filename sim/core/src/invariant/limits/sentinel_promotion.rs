//! The limits of a failover by sentinels after the election: which replica is promoted, and how the others follow.
//! It judges by what the servers really have. `sentinel/choice.rs` judges by what they have told the sentinel.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::millis;
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Machine, Phase, Role, Scene, SentinelState, Server};

/// The selection waits 10 s for a better replica than one that has restarted.
const PATIENCE: Duration = millis(9500);
/// A sentinel's INFO of a replica can be this old. It also needs less than this to reach one again.
const INFO_AGE_MAX: Duration = millis(5500);
/// After this time other sentinels may tell the remaining replicas.
const REPAIR_AFTER: Duration = millis(7000);

/// INFO counts the age of a link in seconds, and can be old itself.
const STALE_SLACK: Duration = millis(6500);

/// The replicas that a leader has to bring to the new primary.
#[derive(Debug)]
struct Reconfiguration {
    leader: Machine,
    epoch: u64,
    primary: Number,
    since: Duration,
    parallel_syncs: usize,
    /// The replicas of the old primary that have had no link to the new one yet.
    left: BTreeSet<Number>,
}

#[derive(Debug, Default)]
pub(super) struct Promotion {
    /// When each sentinel began to select.
    selecting: BTreeMap<usize, Duration>,
    /// When each last began to consider a primary down.
    suspecting: BTreeMap<usize, Duration>,
    reconfiguration: Option<Reconfiguration>,
}

/// A replica that a sentinel has chosen after a failure.
struct Choice<'a> {
    sentinel: Machine,
    state: &'a SentinelState,
    primary: Number,
    chosen: Number,
    role: &'a Role,
    /// How long the selection took.
    took: Duration,
}

impl Promotion {
    pub fn on_sentinel(
        &mut self,
        scene: &Scene,
        number: usize,
        before: &SentinelState,
        state: &SentinelState,
    ) -> Checked {
        let sentinel = scene.servers.len() + number;
        self.suspecting.extend((state.is_down && !before.is_down).then_some((number, scene.now)));
        self.reconfiguration.take_if(|known| state.failover.is_some_and(|(epoch, _)| epoch != known.epoch));
        match state.failover.filter(|_| state.request.is_none() && state.failover != before.failover) {
            Some((_, Phase::Selection)) => drop(self.selecting.insert(number, scene.now)),
            Some((_, Phase::Promotion(Some(chosen)))) => {
                let took = self.selecting.remove(&number).map_or(Duration::ZERO, |since| scene.ago(since));
                // A server that is a primary already is kept whatever its rank.
                let role = scene.role(chosen).filter(|role| role.upstream.is_some());
                let primary =
                    state.primary.filter(|primary| role.is_some() && scene.role_or_last(*primary).is_some());
                if let Some((primary, role)) = primary.zip(role) {
                    let choice = Choice { sentinel, state, primary, chosen, role, took };
                    check_priority(scene, &choice).and_then(|()| check_patience(scene, &choice))?;
                    check_data(scene, &choice, self.suspecting.get(&number).copied().unwrap_or_default())?;
                }
            }
            Some((epoch, Phase::Reconfiguring)) => {
                self.reconfiguration = begin(scene, sentinel, epoch, before, state)
            }
            _ => {}
        }
        Ok(())
    }

    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) -> Checked {
        let Some(known) = self.reconfiguration.as_mut().filter(|known| known.left.contains(&node)) else {
            return Ok(());
        };
        let follows =
            |node: &Number| scene.role(*node).is_some_and(|role| role.upstream == Some(known.primary));
        if follows(&node) && role.is_linked {
            known.left.remove(&node);
            return Ok(());
        }
        let members = known.left.iter().copied().chain([known.leader, known.primary]);
        let is_calm = scene.conditions.calm_since(members).saturating_add(INFO_AGE_MAX) < known.since;
        if before.upstream == role.upstream || !is_calm || scene.ago(known.since) > REPAIR_AFTER {
            return Ok(());
        }
        let syncing: Vec<Number> = known.left.iter().copied().filter(follows).collect();
        scene.demand(Rule::ParallelSyncs, node, syncing.len() <= known.parallel_syncs, || {
            format!(
                "nodes {syncing:?} change to node {} at once, and {} may",
                known.primary, known.parallel_syncs
            )
        })
    }
}

fn begin(
    scene: &Scene,
    leader: Machine,
    epoch: u64,
    before: &SentinelState,
    state: &SentinelState,
) -> Option<Reconfiguration> {
    let left: BTreeSet<Number> = scene.replicas(before.primary?).map(|(node, ..)| node).collect();
    let is_alone = scene.watching().all(|(machine, _, other)| machine == leader || other.failover.is_none());
    let (primary, parallel_syncs) = (state.primary?, state.parallel_syncs);
    (is_alone && left.len() > parallel_syncs && state.failover_timeout > REPAIR_AFTER)
        .then_some(Reconfiguration { leader, epoch, primary, since: scene.now, parallel_syncs, left })
}

fn check_priority(scene: &Scene, choice: &Choice<'_>) -> Checked {
    let Choice { chosen, primary, .. } = *choice;
    let is_known =
        |node: Number| scene.ago(scene.servers[node].since.parameters) > INFO_AGE_MAX + choice.took;
    let priority = choice.role.parameters.priority;
    if !is_known(chosen) {
        return Ok(());
    }
    if priority == 0 {
        return scene
            .demand(Rule::Priority, chosen, false, || format!("node {chosen} is promoted with priority 0"));
    }
    let mut rivals = scene.replicas(primary).filter(|(node, _, role)| {
        ![0, priority].contains(&role.parameters.priority) && is_known(*node) && is_good(scene, choice, *node)
    });
    rivals.try_for_each(|(node, _, role)| {
        let theirs = role.parameters.priority;
        scene.demand(Rule::Priority, chosen, priority < theirs, || {
            format!("node {chosen} is promoted with priority {priority}, and node {node} has {theirs}")
        })
    })
}

/// Whether a replica has followed the primary until that stopped, and has been within the sentinel's reach since.
fn is_good(scene: &Scene, choice: &Choice<'_>, node: Number) -> bool {
    let (conditions, since) = (&scene.conditions, &scene.servers[node].since);
    let failed_at = conditions.down_since(choice.primary);
    let is_early = |at: Duration| at.is_zero() || at.saturating_add(INFO_AGE_MAX) < failed_at;
    let has_stream = |role: &Role| {
        role.is_settled && scene.role_or_last(choice.primary).is_some_and(|last| last.id == role.id)
    };
    failed_at <= scene.now
        && scene
            .role(node)
            .is_some_and(|role| has_stream(role) && (role.is_linked || since.link >= failed_at))
        && since.upstream.max(since.stream) + millis(1000) < failed_at
        && is_early(conditions.in_touch_since(choice.sentinel, node))
        && is_early(conditions.recovered_at(choice.sentinel, choice.primary))
        && is_early(conditions.sound_since(node, choice.primary))
        && is_early(conditions.sound_since(choice.sentinel, choice.primary))
        && choice.state.servers == scene.servers.len()
}

/// The chosen replica has restarted since the primary failed, and all others have been down since before the selection.
fn check_patience(scene: &Scene, choice: &Choice<'_>) -> Checked {
    let Choice { chosen, primary, took, state, .. } = *choice;
    let conditions = &scene.conditions;
    let has_restarted = conditions.down_since(primary) < scene.servers[chosen].since.life;
    let mut others = (0..scene.servers.len()).filter(|node| ![primary, chosen].contains(node)).peekable();
    let is_missing = |node| scene.ago(conditions.down_since(node)) > took + state.down_after + millis(1200);
    let knows_all = state.servers == scene.servers.len() && !state.saw_no_keys;
    if !has_restarted || !knows_all || others.peek().is_none() || !others.all(is_missing) {
        return Ok(());
    }
    scene.demand(Rule::SentinelPatience, chosen, took >= conditions.at_least(PATIENCE), || {
        format!("node {chosen} has restarted since node {primary} failed, and is promoted after a wait of {took:?}")
    })
}

/// How much a server has of the failed primary's replication stream: in memory, or in its AOF if it does not run.
fn data_of(scene: &Scene, choice: &Choice<'_>, node: Number) -> Option<u64> {
    let role = scene.role(node).or(scene.role_or_last(node).filter(|it| it.fsync.is_some()))?;
    scene.servers[node]
        .offset()
        .filter(|_| role.is_settled && scene.role_or_last(choice.primary).is_some_and(|it| it.id == role.id))
}

/// Each server that has more than the chosen one, running or not, needs a reason that the promises name.
fn check_data(scene: &Scene, choice: &Choice<'_>, found_down_at: Duration) -> Checked {
    let (&Choice { chosen, role, took, .. }, own) = (choice, data_of(scene, choice, choice.chosen));
    let is_stale = are_all_stale(scene, choice, found_down_at);
    let mut better =
        (0..scene.servers.len()).filter(|node| own.is_some() && data_of(scene, choice, *node) > own);
    better.try_for_each(|node| {
        let is_equal = scene.role(node).is_some_and(|it| {
            it.parameters.priority == role.parameters.priority && it.upstream == Some(choice.primary)
        });
        let was_in_reach =
            is_equal && is_good(scene, choice, node) && scene.ago(scene.servers[node].moved_at()) > took;
        scene.demand(Rule::MostData, chosen, !was_in_reach && !is_stale, || {
            let why = if is_stale { "although it is stale" } else { "beside a replica that answers" };
            format!("node {chosen} is promoted {why}, and node {node} has more of the primary's data")
        })
    })
}

/// A stale replica may take the place only of one that is not.
fn are_all_stale(scene: &Scene, choice: &Choice<'_>, found_down_at: Duration) -> bool {
    let age_min = scene.conditions.at_most(10 * choice.state.down_after + STALE_SLACK);
    let mut others = scene.running().filter(|(node, ..)| *node != choice.primary);
    !choice.state.promotes_stale
        && scene.conditions.unanswered_since(choice.sentinel, choice.primary) <= found_down_at
        && others.all(|(_, Server { since, .. }, role)| {
            let had_link = since.link > since.upstream && !role.is_linked && !role.is_refusing;
            had_link && since.link + age_min < found_down_at
        })
}
