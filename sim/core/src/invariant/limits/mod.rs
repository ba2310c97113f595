//! Limits: the invariants of rules that keep a loss or an outage small. The loss meter allows a failover to lose
//! writes, so without a limit such a rule could fail unseen.
//!
//! A limit takes its preconditions from what the world has done, and its bound from the nodes' parameters. It judges
//! what has happened: acknowledged writes, offsets, votes and promotions. If a precondition is in doubt, it demands
//! nothing. All limits are pure functions of the [`Scene`].
//!
//! | file | rules |
//! |---|---|
//! | `replication` | `read-only`, `min-replicas`, `repl-timeout` |
//! | `empty_primary` | `empty-primary`, `empty-owner` |
//! | `saving` | `save-points`, `shutdown-timeout` |
//! | `sentinel_fence` | `sentinel-fence`, `needless-fence`, `step-down` |
//! | `sentinel_election` | `down-after`, `quorum`, `sentinel-majority` |
//! | `sentinel_promotion` | `priority`, `sentinel-patience`, `parallel-syncs` |
//! | `cluster_service` | `lease-time`, `successor`, `cluster-fence` |
//! | `cluster_election` | `node-timeout`, `cluster-majority`, `rank`, `validity`, `cluster-patience`, `replacement` |

mod cluster_election;
mod cluster_service;
mod empty_primary;
mod replication;
mod saving;
mod sentinel_election;
mod sentinel_fence;
mod sentinel_promotion;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub(super) use cluster_election::Victory;

use super::rule::Checked;
use super::scene::{Ack, Role, Scene, SentinelState};
use crate::deployment::Number;

/// All limits, with what they remember.
#[derive(Debug, Default)]
pub(super) struct Limits {
    empty_primary: empty_primary::EmptyPrimary,
    saving: saving::Saving,
    fence: sentinel_fence::Fence,
    promotion: sentinel_promotion::Promotion,
    service: cluster_service::Service,
    elections: cluster_election::Elections,
}

impl Limits {
    /// A client has got the acknowledgement of a write.
    pub fn on_ack(&mut self, scene: &Scene, ack: Ack) -> Checked {
        // The reply may come from an earlier process, or from before a change of the role.
        let Some(role) = scene.role(ack.node) else { return Ok(()) };
        if scene.servers[ack.node].since.upstream >= ack.invoked {
            return Ok(());
        }
        replication::on_ack(scene, role, ack)?;
        self.fence.on_ack(scene, ack)?;
        if role.shard.is_none() || role.upstream.is_some() {
            return Ok(());
        }
        self.elections.on_ack(ack);
        self.empty_primary.on_ack(scene, ack)?;
        self.service.on_ack(scene, role, ack)
    }

    /// The role of a server has changed.
    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) -> Checked {
        self.saving.on_role(scene, node, before, role);
        self.fence.on_role(scene, node, before, role);
        self.service.on_role(scene, node, before, role);
        self.elections.on_role(scene, node, before, role);
        self.promotion.on_role(scene, node, before, role)?;
        self.empty_primary.on_role(scene, node, before, role)
    }

    /// A replica has got more of the replication stream.
    pub fn on_stream(&mut self, node: Number, now: Duration) {
        self.elections.on_stream(node, now);
    }

    /// A replica has won an election in its cluster. It is called before [`Limits::on_role`].
    pub fn on_victory(&mut self, scene: &Scene, victory: &Victory) -> Checked {
        self.elections.on_victory(scene, victory)
    }

    /// The state of a sentinel's process has changed. `saved_vote` tells the epoch of the last vote that a sentinel
    /// would know after a power loss, if that can be told.
    pub fn on_sentinel(
        &mut self,
        scene: &Scene,
        number: usize,
        [before, state]: [&SentinelState; 2],
        saved_vote: impl Fn(usize) -> Option<u64>,
    ) -> Checked {
        sentinel_election::on_change(scene, number, before, state, saved_vote)?;
        self.promotion.on_sentinel(scene, number, before, state)
    }

    /// Checks what must have happened by now.
    pub fn on_tick(&mut self, scene: &Scene) -> Checked {
        self.empty_primary.on_tick(scene);
        replication::on_tick(scene)?;
        self.saving.on_tick(scene)?;
        self.fence.on_tick(scene)?;
        self.elections.on_tick(scene)
    }
}

fn seconds(count: impl Into<u64>) -> Duration {
    Duration::from_secs(count.into().min(u32::MAX.into()))
}

const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}
