//! The limits before a failover by sentinels: a failure, a quorum, and a majority.

use std::time::Duration;

use seawall_config::AppendFsync;
use seawall_ha::sentinel::Request;

use super::millis;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Phase, Scene, Sentinel, SentinelState};

/// The silence of a primary may count from the last PING before the trouble, which is sent once a second.
const PING_SLACK: Duration = millis(1200);
/// An answer of another sentinel counts for 5 s.
const ANSWER_LASTS: Duration = millis(6000);
/// A primary counts as down for other reasons than silence after it has restarted, changed its role, or
/// answered PING with MISCONF.
const CHANGE_LASTS: Duration = millis(15_000);

pub(super) fn on_change(
    scene: &Scene,
    number: usize,
    before: &SentinelState,
    state: &SentinelState,
    saved_vote: impl Fn(usize) -> Option<u64>,
) -> Checked {
    if state.is_down && !before.is_down && state.primary == before.primary {
        check_down_after(scene, number, state)?;
    }
    // Sentinels of another deployment are not watched.
    if state.sentinels > scene.sentinels.len() {
        return Ok(());
    }
    if state.is_agreed && !before.is_agreed {
        check_quorum(scene, number, state)?;
    }
    match state.failover {
        Some((epoch, Phase::Election)) if before.failover != state.failover && state.request.is_none() => {
            scene.demand(Rule::Quorum, scene.servers.len() + number, state.is_agreed, || {
                format!("sentinel {number} begins the election of epoch {epoch} before a quorum agrees")
            })
        }
        Some((epoch, phase)) if phase != Phase::Election && has_just_won(before, state, epoch) => {
            check_majority(scene, number, state, epoch, saved_vote)
        }
        _ => Ok(()),
    }
}

fn has_just_won(before: &SentinelState, state: &SentinelState, epoch: u64) -> bool {
    matches!(state.request, None | Some(Request::Coordinated))
        && before.failover.is_none_or(|(earlier, phase)| earlier != epoch || phase == Phase::Election)
}

fn check_down_after(scene: &Scene, number: usize, state: &SentinelState) -> Checked {
    let Some(primary) = state.primary.filter(|primary| *primary < scene.servers.len()) else { return Ok(()) };
    let (server, machine) = (&scene.servers[primary], scene.servers.len() + number);
    let is_recent = |at: Duration| !at.is_zero() && scene.ago(at) < CHANGE_LASTS;
    let is_refused = scene.replicas(primary).any(|(_, _, role)| role.is_refusing);
    let is_usual =
        server.role.is_some_and(|role| role.is_primary() && !role.is_stopping && !role.has_disk_failure);
    let has_changed =
        [server.since.life, server.since.upstream, server.since.disk_failure].into_iter().any(is_recent);
    // The reply to PING waits for a slow sync with `appendfsync always`, as in Redis.
    let waits_for_disk = server.role.is_some_and(|role| role.fsync == Some(AppendFsync::Always))
        && scene.ago(scene.conditions.disk_works_since(primary)) < PING_SLACK;
    if !is_usual
        || waits_for_disk
        || is_refused
        || has_changed
        || scene.ago(scene.sentinels[number].steady_since) < ANSWER_LASTS
    {
        return Ok(());
    }
    let troubled = scene.conditions.incident(machine, primary, scene.now).map(|began| scene.ago(began));
    let needed = scene.conditions.at_least(state.down_after.saturating_sub(PING_SLACK));
    scene.demand(Rule::DownAfter, machine, troubled >= Some(needed), || {
        let trouble =
            troubled.map_or("without any trouble".into(), |time| format!("after {time:?} of trouble"));
        format!("sentinel {number} considers node {primary} down {trouble} between them")
    })
}

/// Counts the sentinels that have really considered a primary down, as long ago as an answer can be old.
fn check_quorum(scene: &Scene, number: usize, state: &SentinelState) -> Checked {
    let own = scene.servers.len() + number;
    let agrees = |(machine, other): (usize, &Sentinel)| {
        let oldest = scene.conditions.incident(own, machine, scene.now).unwrap_or(scene.now);
        other.state.is_some_and(|state| state.is_down)
            || other.down_until >= Some(oldest.saturating_sub(ANSWER_LASTS))
    };
    let agreeing = scene.sentinel_machines().zip(&scene.sentinels).filter(|other| agrees(*other)).count();
    scene.demand(Rule::Quorum, own, agreeing >= state.quorum, || {
        format!(
            "sentinel {number} sees a quorum of {}, and {agreeing} consider the primary down",
            state.quorum
        )
    })
}

/// Counts the votes at the voters, and only those that a power loss would not take.
fn check_majority(
    scene: &Scene,
    number: usize,
    state: &SentinelState,
    epoch: u64,
    saved_vote: impl Fn(usize) -> Option<u64>,
) -> Checked {
    let has_voted = |(voter, sentinel): &(usize, &Sentinel)| {
        // Two votes within one poll hide the first.
        let is_hidden = || sentinel.votes.range(epoch..).next().is_some();
        sentinel.votes.get(&epoch).map_or_else(is_hidden, |leader| *leader == state.name)
            && saved_vote(*voter).is_none_or(|saved| saved >= epoch)
    };
    let votes = scene.sentinels.iter().enumerate().filter(has_voted).count();
    let needed = state.quorum.max(state.sentinels / 2 + 1);
    scene.demand(Rule::SentinelMajority, scene.servers.len() + number, votes >= needed, || {
        format!(
            "sentinel {number} leads in epoch {epoch} with {votes} of {needed} votes on the voters' disks"
        )
    })
}
