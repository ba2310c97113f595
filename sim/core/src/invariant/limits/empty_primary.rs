//! The limits for a primary that returns without its data (promise P15).

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_ha::replication::ReplicationId;

use super::millis;
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Ack, Role, Scene};

/// With sentinels, a refusal lasts 8 s.
const WITH_SENTINELS: Duration = millis(7500);
/// In a cluster, a replica that connects within 10 s of the primary's start refuses its snapshot, until 60 s after that start.
const BEGINS_WITHIN: Duration = millis(9500);
const LASTS: Duration = millis(59_000);

/// A replica with the data that its primary has lost.
#[derive(Clone, Copy, Debug)]
struct Heir {
    primary: Number,
    /// The primary's process, and when that started.
    life: u32,
    started: Duration,
    /// The replication ID of the data.
    id: ReplicationId,
    has_refused: bool,
}

#[derive(Debug, Default)]
pub(super) struct EmptyPrimary {
    /// For each replica, the replication ID under which its process has had a link to its present primary.
    followed: BTreeMap<Number, ReplicationId>,
    heirs: BTreeMap<Number, Heir>,
}

impl EmptyPrimary {
    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) -> Checked {
        let is_new = role.life != before.life;
        if is_new || role.upstream != before.upstream || role.parameters.accepts_empty_primary {
            self.followed.remove(&node);
            self.heirs.remove(&node);
        }
        // A primary that has loaded a file is a restored backup.
        if is_new || role.has_loaded || role.second.is_some() || role.upstream.is_some() {
            self.heirs.retain(|_, heir| heir.primary != node);
        }
        if is_new
            && before.upstream.is_none()
            && role.upstream.is_none()
            && !role.has_keys
            && !role.has_loaded
        {
            self.find_heirs(scene, node, before, role);
        }
        if role.is_linked && role.is_settled && !role.parameters.accepts_empty_primary {
            self.followed.insert(node, role.id);
        }
        self.check_heir(scene, node, role)
    }

    fn find_heirs(&mut self, scene: &Scene, primary: Number, before: &Role, role: &Role) {
        for (node, _, replica) in scene.replicas(primary) {
            let can_take_over = replica.has_keys && replica.is_settled && !replica.is_unwatched;
            if can_take_over && self.followed.get(&node) == Some(&before.id) {
                let heir =
                    Heir { primary, life: role.life, started: scene.now, id: replica.id, has_refused: false };
                self.heirs.insert(node, heir);
            }
        }
    }

    fn check_heir(&mut self, scene: &Scene, node: Number, role: &Role) -> Checked {
        let Some(heir) = self.heirs.get_mut(&node) else { return Ok(()) };
        heir.has_refused |= role.is_refusing;
        let Heir { primary, life, started, id, has_refused } = *heir;
        let (age, limit) = (scene.ago(started), if has_refused { LASTS } else { BEGINS_WITHIN });
        let limit = if role.shard.is_some() { limit } else { WITH_SENTINELS };
        let is_same = scene.servers[primary].role.is_some_and(|theirs| theirs.life == life);
        // The last commands of the old process may have deleted the keys.
        if age > scene.conditions.at_least(limit)
            || !is_same
            || role.is_unwatched && !has_refused
            || role.id == id && !role.has_keys && role.is_settled
        {
            self.heirs.remove(&node);
            return Ok(());
        }
        scene.demand(Rule::EmptyPrimary, node, role.id == id || !role.is_settled, || {
            format!("node {node} has copied node {primary}, which has started without its data {age:?} ago")
        })
    }

    /// A primary of a cluster has acknowledged a write.
    pub fn on_ack(&self, scene: &Scene, Ack { node, invoked, .. }: Ack) -> Checked {
        self.owners_heirs(scene, node).try_for_each(|(replica, heir)| {
            scene.demand(Rule::EmptyOwner, node, invoked < heir.started, || {
                format!(
                    "node {node} has started empty and acknowledges writes, while node {replica} has its data"
                )
            })
        })
    }

    /// Notes that primaries of a cluster have to wait for their replicas.
    pub fn on_tick(&self, scene: &Scene) {
        if self.heirs.values().any(|heir| self.owners_heirs(scene, heir.primary).next().is_some()) {
            scene.applies(Rule::EmptyOwner);
        }
    }

    /// The replicas that have the lost data, could take over, and have been within reach since the start.
    fn owners_heirs(&self, scene: &Scene, primary: Number) -> impl Iterator<Item = (Number, &Heir)> {
        let counts = move |node: Number, heir: &Heir| {
            let may_stand = |role: &Role| role.shard.is_some() && !role.parameters.never_fails_over;
            heir.primary == primary
                && scene.ago(heir.started) < scene.conditions.at_least(LASTS)
                && scene.role(node).is_some_and(|role| may_stand(role) && role.has_keys)
                && scene.conditions.in_touch_since(node, primary) <= heir.started
        };
        self.heirs.iter().map(|(node, heir)| (*node, heir)).filter(move |(node, heir)| counts(*node, heir))
    }
}
