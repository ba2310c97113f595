//! The limits of replication, in every topology.

use std::time::Duration;

use super::{millis, seconds};
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Ack, Role, Scene};

/// The lag counts whole seconds, and a primary notes its offset only at ticks.
const LAG_SLACK: Duration = millis(1200);
/// A timeout is noticed at the next check of the link.
const TIMEOUT_SLACK: Duration = millis(2000);

pub(super) fn on_ack(scene: &Scene, role: &Role, ack: Ack) -> Checked {
    let Ack { node, invoked, .. } = ack;
    if scene.servers[node].since.parameters >= invoked {
        return Ok(());
    }
    scene.demand(Rule::ReadOnly, node, role.upstream.is_none() || !role.parameters.is_read_only, || {
        format!("node {node} is a replica, and has acknowledged a write that was sent at {invoked:?}")
    })?;
    check_min_replicas(scene, role, ack)
}

/// Offsets tell which replicas have ever had the old data, whatever the primary believes.
fn check_min_replicas(scene: &Scene, role: &Role, Ack { node, invoked, .. }: Ack) -> Checked {
    let (wanted, lag) = (role.parameters.min_replicas as usize, seconds(role.parameters.max_lag_seconds));
    if wanted == 0 || lag.is_zero() || role.upstream.is_some() {
        return Ok(());
    }
    let then = invoked.saturating_sub(scene.conditions.at_most(lag + LAG_SLACK));
    let Some(old) = scene.servers[node].offset_before(then) else { return Ok(()) };
    let others = scene.servers.iter().enumerate().filter(|(other, _)| *other != node);
    let having = others.filter(|(_, server)| server.reached(role.id) >= Some(old)).count();
    scene.demand(Rule::MinReplicas, node, having >= wanted, || {
        format!(
            "node {node} has acknowledged a write that was sent at {invoked:?}. It was at offset {old} at {then:?}, \
             and only {having} of {wanted} replicas have ever had that"
        )
    })
}

pub(super) fn on_tick(scene: &Scene) -> Checked {
    scene.running().try_for_each(|(node, _, role)| check_timeout(scene, node, role))
}

fn check_timeout(scene: &Scene, node: Number, role: &Role) -> Checked {
    let (conditions, since) = (&scene.conditions, &scene.servers[node].since);
    let Some(primary) = role.upstream.filter(|primary| *primary < scene.servers.len()) else { return Ok(()) };
    let silent_since = conditions.cut_since(primary, node).min(conditions.down_since(primary));
    // What a slow link or a stopped replica still had to deliver counts as a sign of life.
    let from = [conditions.works_since(node), since.parameters, scene.servers[node].moved_at(), since.link];
    let lasts = scene.ago(from.into_iter().fold(silent_since, Duration::max));
    let is_cut = conditions.cut_since(primary, node) == silent_since;
    let is_sure = is_cut || conditions.sound_since(primary, node) < silent_since;
    let timeout = seconds(role.parameters.repl_timeout_seconds);
    if !is_sure || role.is_paused || role.is_stopping || lasts <= conditions.at_most(timeout + TIMEOUT_SLACK)
    {
        return Ok(());
    }
    scene.demand(Rule::ReplTimeout, node, !role.is_linked, || {
        format!("node {node} has heard nothing from node {primary} for {lasts:?}, and its link is still up")
    })
}
