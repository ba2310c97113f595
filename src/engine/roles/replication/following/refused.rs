//! The primary's side of a refusal: it tells how it has started, and holds writes that a failover would lose.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_ha::replication::{Stage, Start};
use tracing::warn;

use super::Following;
use super::refusal::{BEGINS_WITHIN, HOLD};
use crate::clients::session::SessionHandle;
use crate::{Engine, PausePurpose, PauseScope};

impl Following {
    /// Notes that the RDB file which a primary has just loaded is that of its last save.
    pub fn note_own_file_loaded(&mut self, now: Monotonic) {
        self.own_file_loaded_at = Some(now);
    }

    /// Whether this primary has started from an RDB file that may lack its last writes.
    pub fn has_loaded_own_file(&self) -> bool {
        self.own_file_loaded_at.is_some()
    }
}

impl Engine {
    /// How this process has started, for the snapshots of its replicas.
    pub fn own_start(&self, now: Monotonic) -> Start {
        let loaded_at = self.following.own_file_loaded_at;
        Start {
            age: now - loaded_at.unwrap_or(self.identity.started.mono),
            has_loaded: self.replication.has_loaded,
            previous: self.replication.stream.second(),
            has_own_file: loaded_at.is_some(),
        }
    }

    /// Whether a waiting replica is likely to refuse this node's snapshot. Its writes until then are lost, so the
    /// snapshot should not wait.
    pub fn expects_refusal(&self, replicas: &[SessionHandle], now: Monotonic) -> bool {
        let start = self.own_start(now);
        let can_refuse = |client| self.replication.replicas[client].capabilities.refusal;
        // In a cluster, a replica that has copied the primary prevents the failover.
        let is_likely = if self.cluster.is_some() {
            replicas.iter().all(can_refuse)
        } else {
            // Replicas of other kinds get a snapshot of their own, which may come first.
            let is_waiting =
                |client| matches!(self.replication.replicas[client].stage(), Stage::Waiting { .. });
            self.replication.replicas.keys().any(|client| can_refuse(client) && is_waiting(client))
        };
        (!start.has_loaded || start.has_own_file) && start.age < BEGINS_WITHIN && is_likely
    }

    /// A replica refuses the snapshot with this replication ID. Writes wait, once in the life of a process. Returns how
    /// much longer, or `None` if this is not such a primary.
    #[doc(hidden)]
    pub fn hold_for_refusal(&mut self, id: &[u8], now: Monotonic) -> Option<Duration> {
        let is_plain = self.cluster.is_none() && self.group.is_none() && !self.replication.is_replica();
        if !is_plain || id != self.replication.stream.id().as_bytes() {
            return None;
        }
        if self.following.held_until.is_none() {
            warn!(
                "A replica has data that this primary has lost. Writes wait up to {HOLD:?} for a failover."
            );
            sometimes!("primary: holds writes because it is refused");
            self.pause.start(PausePurpose::Failover, PauseScope::Writes, Some(now + HOLD), now);
        }
        Some(*self.following.held_until.get_or_insert(now + HOLD) - now)
    }

    /// Whether writes wait because of a refusal, and the replication offset need not stand still.
    pub(crate) fn is_held_for_refusal(&self, now: Monotonic) -> bool {
        self.following.held_until.is_some_and(|until| now < until)
            && !self.replication.failover.is_under_way()
            && !self.shutdown.is_under_way()
    }

    /// This primary becomes a replica, so how it has started decides nothing any more.
    pub(super) fn forget_start(&mut self) {
        self.following.own_file_loaded_at = None;
        if self.following.held_until.take().is_some() && !self.replication.failover.is_under_way() {
            self.end_pause(PausePurpose::Failover);
        }
    }
}
