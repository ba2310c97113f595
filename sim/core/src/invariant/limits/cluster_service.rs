//! The limits on the writes that a primary of a cluster accepts: the lease and the fence.

use std::collections::BTreeMap;
use std::time::Duration;

use super::millis;
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Ack, Role, Scene};

/// No lease is shorter.
const LEASE_MIN: Duration = millis(300);
/// An answer is late after a twentieth of the node timeout, but not earlier than this.
const LATE_MIN: Duration = millis(200);
/// The ticks at which a primary notes its offset, sees the lag, sends PINGs, and sees that they are late.
const FENCE_SLACK: Duration = millis(550);
/// After this time without trouble, a primary has heard its replica on the bus.
const RECOVERY: Duration = millis(15_000);

/// A replica has replaced its primary.
#[derive(Clone, Copy, Debug)]
struct Succession {
    successor: Number,
    at: Duration,
    /// When a client first had an acknowledgement of the successor.
    served_at: Option<Duration>,
}

#[derive(Debug, Default)]
pub(super) struct Service {
    /// By the primary that was replaced.
    successions: BTreeMap<Number, Succession>,
    /// For each primary that is cut off: since when, and when it first acknowledged a change after that.
    unreplicated: BTreeMap<Number, (Duration, Duration)>,
}

impl Service {
    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) {
        if let Some(old) = before.upstream.filter(|_| role.upstream.is_none() && role.life == before.life) {
            let is_elected = role.shard.is_some_and(|shard| shard.elected == Some(shard.epoch));
            let succession = Succession { successor: node, at: scene.now, served_at: None };
            self.successions.extend(is_elected.then_some((old, succession)));
        }
    }

    pub fn on_ack(&mut self, scene: &Scene, role: &Role, ack: Ack) -> Checked {
        self.check_successor(scene, ack)?;
        let Some(voters) =
            scene.voters(ack.node).filter(|voters| voters.len() >= 3 && voters.contains(&ack.node))
        else {
            return Ok(());
        };
        let server = &scene.servers[ack.node];
        let known_since = server.voters.1.max(server.since.parameters);
        check_lease(scene, role, ack, &voters, known_since)?;
        self.check_fence(scene, role, ack, &voters, known_since)
    }

    fn check_successor(&mut self, scene: &Scene, Ack { node, invoked, at, .. }: Ack) -> Checked {
        for own in self.successions.values_mut().filter(|known| known.successor == node && known.at < invoked)
        {
            own.served_at.get_or_insert(at);
        }
        let Some(Succession { successor, at, served_at: Some(served_at) }) =
            self.successions.get(&node).copied()
        else {
            return Ok(());
        };
        // It may have become a primary again, or have taken a higher epoch after a handover that timed out.
        let epoch_of = |node| scene.role_or_last(node).and_then(|role| Some(role.shard?.epoch));
        let is_outdated = epoch_of(node) < epoch_of(successor) && scene.servers[node].since.epoch < at;
        scene.demand(Rule::Successor, node, scene.is_forced || !is_outdated || invoked <= served_at, || {
            format!(
                "nodes {node} and {successor} both accept writes: the successor at {served_at:?}, and node {node} one \
                 that was sent at {invoked:?}"
            )
        })
    }

    fn check_fence(
        &mut self,
        scene: &Scene,
        role: &Role,
        ack: Ack,
        voters: &[Number],
        known_since: Duration,
    ) -> Checked {
        let (node, conditions) = (ack.node, &scene.conditions);
        let alone_since = majority_lost_since(voters, node, |voter| conditions.parted_since(node, voter));
        let Some(cut) = replica_lost_since(scene, node).map(|since| since.max(alone_since)) else {
            return Ok(());
        };
        if ack.invoked <= cut || known_since.max(conditions.runs_since(node)) >= cut {
            return Ok(());
        }
        let Some((_, first)) = self.unreplicated.get(&node).copied().filter(|(since, _)| *since == cut)
        else {
            self.unreplicated.extend(ack.is_change.then_some((node, (cut, ack.at))));
            scene.applies(Rule::ClusterFence);
            return Ok(());
        };
        let late = LATE_MIN.max(role.parameters.node_timeout() / 20);
        let after = ack.invoked.saturating_sub(first);
        scene.demand(Rule::ClusterFence, node, after <= conditions.at_most(late * 5 / 4 + FENCE_SLACK), || {
            format!(
                "node {node} is cut off from a replica and the majority since {cut:?}, and has acknowledged a write that \
                 was sent {after:?} after the first one that the replica lacks"
            )
        })
    }
}

/// A voter's answer confirms a PING that was sent before the last moment at which that voter could answer.
fn check_lease(scene: &Scene, role: &Role, ack: Ack, voters: &[Number], known_since: Duration) -> Checked {
    let Ack { node, invoked, .. } = ack;
    let lost_at = majority_lost_since(voters, node, |voter| scene.conditions.unanswered_since(node, voter));
    if lost_at >= invoked || known_since >= invoked {
        return Ok(());
    }
    let lease = scene.conditions.at_most(LEASE_MIN.max(role.parameters.node_timeout() * 19 / 20));
    let started = scene.servers[node].since.life;
    let end =
        if started > lost_at && known_since <= started { started } else { lost_at.max(known_since) + lease };
    scene.demand(Rule::Lease, node, invoked <= end, || {
        format!(
            "node {node} accepts writes after its lease: no majority can have answered it since {lost_at:?}, and it has \
             acknowledged a write that was sent at {invoked:?}"
        )
    })
}

/// Since when so many voters are lost that the rest, with this node, are no majority.
fn majority_lost_since(voters: &[Number], node: Number, lost_since: impl Fn(Number) -> Duration) -> Duration {
    let mut times: Vec<Duration> =
        voters.iter().filter(|voter| **voter != node).map(|voter| lost_since(*voter)).collect();
    times.sort_unstable();
    times[voters.len() - (voters.len() / 2 + 1)]
}

/// Since when a replica has been cut off that followed this node until then, and could take over.
fn replica_lost_since(scene: &Scene, primary: Number) -> Option<Duration> {
    let (conditions, own) = (&scene.conditions, scene.role(primary)?);
    let lost = scene.replicas(primary).filter_map(|(node, server, role)| {
        let cut = conditions.parted_since(primary, node);
        let was_linked =
            if role.is_linked { server.since.link } else { server.since.stream.max(server.since.upstream) };
        let is_early = |at: Duration| at.saturating_add(millis(400)) < cut;
        let recovered_at = conditions.recovered_at(primary, node);
        let is_recovered = recovered_at.is_zero() || recovered_at + RECOVERY < cut;
        let was_heard = is_recovered && role.id == own.id && role.is_settled;
        // One that was paused before the cut has been silent for longer.
        let silence = scene.ago(cut.min(conditions.unanswered_since(primary, node)));
        let counts = !role.parameters.never_fails_over && silence < own.parameters.node_timeout() * 3 / 4;
        (cut <= scene.now && is_early(was_linked) && was_heard && counts).then_some(cut)
    });
    lost.min()
}
