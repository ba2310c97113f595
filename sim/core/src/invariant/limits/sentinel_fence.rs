//! The limits for a primary that sentinels replace while it runs: the fence, and its return.

use std::collections::BTreeMap;
use std::time::Duration;

use super::millis;
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Ack, Machine, Role, Scene, Sentinel, SentinelState};

/// The fence begins after half of `down-after-milliseconds`, but not earlier than this.
const SILENCE_MIN: Duration = millis(2000);
/// The lags of replicas are whole seconds, and the sentinel asks for them once a second.
const FENCE_SLACK: Duration = millis(2600);
/// After this time without a fault, all members have heard of each other.
const CALM_MIN: Duration = millis(4000);
/// After this time without silence, all connections are back and a fence has ended.
const SILENCE_ENDS: Duration = millis(20_000);
/// A pause lasts 3 s unless it is renewed.
const PAUSE_MAX: Duration = millis(4000);
/// A sentinel tries to connect each second, asks for INFO, and asks the others.
const STEP_DOWN_MAX: Duration = millis(5000);

/// A partition that demands a fence.
#[derive(Clone, Copy, Debug)]
struct Partition {
    primary: Number,
    since: Duration,
    /// The sentinel on the primary's side.
    sentinel: Machine,
    /// No write that is sent later may be acknowledged.
    fenced_at: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Fence {
    partition: Option<Partition>,
    /// The servers that were primaries, and have restarted as such.
    returned: BTreeMap<Number, Duration>,
}

impl Fence {
    pub fn on_ack(&self, scene: &Scene, Ack { node, invoked, .. }: Ack) -> Checked {
        let Some(partition) = self.partition.filter(|partition| partition.primary == node) else {
            return Ok(());
        };
        if invoked < partition.fenced_at || !lasts(scene, &partition) {
            return Ok(());
        }
        scene.demand(Rule::SentinelFence, node, false, || {
            format!(
                "node {node} has been cut off from most sentinels and all replicas since {:?}, and has acknowledged a \
                 write that was sent {:?} later",
                partition.since,
                invoked - partition.since
            )
        })
    }

    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) {
        if role.upstream.is_some() {
            self.returned.remove(&node);
        } else if role.life != before.life && before.upstream.is_none() {
            self.returned.insert(node, scene.now);
        }
    }

    pub fn on_tick(&mut self, scene: &Scene) -> Checked {
        if scene.sentinels.is_empty() {
            return Ok(());
        }
        self.partition =
            self.partition.filter(|partition| lasts(scene, partition)).or_else(|| find_partition(scene));
        if self.partition.is_some_and(|partition| scene.now > partition.fenced_at) {
            scene.applies(Rule::SentinelFence);
        }
        self.returned.iter().try_for_each(|(node, at)| check_step_down(scene, *node, *at))?;
        check_needless(scene)
    }
}

/// Whether nothing has changed since the partition began.
fn lasts(scene: &Scene, partition: &Partition) -> bool {
    let is_steady = |(machine, sentinel, _): (Machine, &Sentinel, _)| {
        machine == partition.sentinel && sentinel.steady_since < partition.since
    };
    scene.conditions.changes()[0] == partition.since
        && scene.conditions.clock_jumped_at < partition.since
        && scene.watching().any(is_steady)
}

/// A partition that has just struck a deployment in order.
fn find_partition(scene: &Scene) -> Option<Partition> {
    let [since, before] = scene.conditions.changes();
    if scene.ago(since) > millis(500) || since < before + CALM_MIN {
        return None;
    }
    scene.watching().find_map(|(machine, sentinel, state)| {
        let primary =
            state.primary.filter(|_| state.has_fence && !state.is_in_tilt && state.failover.is_none())?;
        let is_steady = sentinel.steady_since + CALM_MIN / 2 < since && serves_calmly(scene, primary, since);
        let silence = (state.down_after / 2).max(SILENCE_MIN);
        let fenced_at = since + scene.conditions.at_most(silence + FENCE_SLACK);
        (is_steady && is_cut_off(scene, primary, machine, state, since)).then_some(Partition {
            primary,
            since,
            sentinel: machine,
            fenced_at,
        })
    })
}

fn serves_calmly(scene: &Scene, primary: Number, since: Duration) -> bool {
    scene.role(primary).is_some_and(|role| role.is_primary() && !role.parameters.has_renamed_commands)
        && scene.servers[primary].since.upstream + CALM_MIN / 2 < since
}

/// Whether the primary and this sentinel have lost all other servers, and most sentinels, which all run.
fn is_cut_off(scene: &Scene, primary: Number, own: Machine, state: &SentinelState, since: Duration) -> bool {
    let conditions = &scene.conditions;
    let is_lost = |other: Machine| {
        let is_parted = |near| conditions.parted_since(near, other) == since;
        let was_heard = conditions.recovered_at(own, other).max(conditions.runs_since(other)) < since;
        is_parted(primary) && is_parted(own) && was_heard
    };
    let replicas = scene.replicas(primary).filter(|(node, ..)| is_lost(*node)).count();
    let has_near = scene.running().any(|(node, ..)| node != primary && !is_lost(node));
    let silent = scene.sentinel_machines().filter(|other| is_lost(*other)).count();
    conditions.in_touch_since(primary, own) < since
        && (replicas > 0 && !has_near && state.servers == replicas + 1)
        && (state.sentinels >= 3
            && 2 * silent > state.sentinels
            && state.sentinels == scene.watching().count())
}

/// Processes that die cause no fence, and a fence ends with its partition.
fn check_needless(scene: &Scene) -> Checked {
    let is_idle = |(_, sentinel, state): (_, &Sentinel, &SentinelState)| {
        state.failover.is_none() && scene.ago(sentinel.phase_since) > PAUSE_MAX
    };
    let since = scene.conditions.no_silence_since();
    if !since.is_zero() && scene.ago(since) < SILENCE_ENDS || !scene.watching().all(is_idle) {
        return Ok(());
    }
    scene.running().try_for_each(|(node, server, role)| {
        let lasts = scene.ago(server.since.pause);
        scene.demand(Rule::NeedlessFence, node, !role.is_paused || lasts <= PAUSE_MAX, || {
            format!("writes have waited at node {node} for {lasts:?}, although no machine has been silent")
        })
    })
}

/// A former primary has restarted, while all sentinels agree on another one and reach both.
fn check_step_down(scene: &Scene, node: Number, at: Duration) -> Checked {
    let conditions = &scene.conditions;
    let named = scene.watching().next().and_then(|(_, _, state)| state.primary);
    let Some(primary) =
        named.filter(|primary| *primary != node && scene.role(*primary).is_some_and(Role::is_primary))
    else {
        return Ok(());
    };
    let is_early = |since: Duration| since.is_zero() || since.saturating_add(SILENCE_ENDS) < at;
    let agrees = |(machine, sentinel, state): (Machine, &Sentinel, &SentinelState)| {
        let knows_all = state.sentinels == scene.sentinels.len() && state.servers == scene.servers.len();
        let is_idle = state.failover.is_none()
            && !state.is_in_tilt
            && sentinel.phase_since.max(sentinel.steady_since) < at;
        knows_all
            && is_idle
            && state.primary == Some(primary)
            && is_early(conditions.sound_since(machine, node))
    };
    let is_calm = is_early(conditions.calm_since(scene.sentinel_machines().chain([primary])));
    if !is_calm || !scene.watching().all(agrees) || !scene.role(node).is_some_and(Role::is_primary) {
        return Ok(());
    }
    let lasts = scene.ago(conditions.works_since(node).max(scene.servers[node].since.stream));
    scene.demand(Rule::StepDown, node, lasts <= STEP_DOWN_MAX, || {
        format!("node {node} has been a primary for {lasts:?}, although all sentinels reach it and name node {primary}")
    })
}
