//! The rule for empty primaries (P15): when a replica refuses a snapshot, because its primary has lost the data.
//!
//! A refusal leads to a failover, which loses what the primary has accepted since its start. So the rule protects
//! only data that came from this primary, and only shortly after that start. In doubt the snapshot is accepted,
//! as in Redis.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_ha::replication::{ReplicationId, Start};
use tracing::warn;

use super::Glimpse;
use crate::Engine;
use crate::clients::session::SessionHandle;

/// A replica that connects later than this after the primary's start accepts its snapshot.
const BEGINS_WITHIN: Duration = Duration::from_secs(10);
/// A replica that has refused accepts the snapshot this long after the primary's start.
const ENDS_AFTER: Duration = Duration::from_secs(60);

impl Engine {
    /// How this process has started, for the snapshots of its replicas.
    pub fn own_start(&self, now: Monotonic) -> Start {
        let (age, has_loaded) = (now - self.identity.started.mono, self.replication.has_loaded);
        Start { age, has_loaded, previous: self.replication.stream.second() }
    }

    /// Whether these replicas are likely to refuse this node's snapshot. Its writes until then are lost, so the snapshot
    /// should not wait. Any other replica would only lose its data sooner.
    pub fn expects_refusal(&self, replicas: &[SessionHandle], now: Monotonic) -> bool {
        let start = self.own_start(now);
        let can_refuse = |client| self.replication.replicas[client].capabilities.refusal;
        !start.has_loaded && start.age < BEGINS_WITHIN && replicas.iter().all(can_refuse)
    }

    /// Whether this node's keys are worth more than a primary that has started empty. After a restart that needs
    /// files which this node keeps up to date: an RDB file that was left over may be of any age.
    pub fn protects_keys(&self) -> bool {
        let is_followed = self.replication.upstream.as_ref().is_some_and(|upstream| upstream.is_followed);
        let is_persistent = self.config.appendonly || !self.config.save.0.is_empty();
        let trusts_files = is_followed && is_persistent || self.replication.faults.protects_leftover_keys;
        !self.config.replica_accept_empty_primary && (self.following.was_linked || trusts_files)
    }

    /// Whether this node would refuse its primary's snapshot, if that had lost its data.
    pub fn would_refuse(&self) -> bool {
        let is_followed = self.replication.upstream.as_ref().is_some_and(|upstream| upstream.is_followed);
        is_followed && !self.keyspace.is_empty() && self.protects_keys()
    }

    /// Why a snapshot has to be refused: its primary has lost the data that this node still has. `None` if it is
    /// acceptable.
    pub fn refusal(&self, id: Option<ReplicationId>, glimpse: Glimpse) -> Option<&'static str> {
        let upstream = self.replication.upstream.as_ref()?;
        let is_known = id.is_some_and(|id| self.replication.stream.knows(id));
        let is_followed =
            upstream.is_followed || self.replication.faults.protects_leftover_keys && glimpse.is_empty;
        let is_protected = is_followed && !self.keyspace.is_empty() && self.protects_keys();
        let is_refused = !is_known && is_protected && self.shows_loss(glimpse) && self.is_early(glimpse);
        is_refused.then_some(if glimpse.is_empty { "is empty" } else { "has restarted without its data" })
    }

    fn shows_loss(&self, Glimpse { is_empty, origin, start }: Glimpse) -> bool {
        let stream = &self.replication.stream;
        let is_other = origin.is_some() && origin != self.replication.origin;
        let faults = self.replication.faults;
        match start {
            _ if faults.refuses_emptied_primary && is_empty
                || faults.refuses_restored_primary && is_other =>
            {
                true
            }
            // Keys from a file are a restore.
            Some(Start { has_loaded: true, .. }) => is_other && is_empty,
            // Its file had no keys. If that was saved after all that is here, these keys were deleted.
            Some(Start { previous: Some((id, end)), .. }) if id == stream.id() => end < stream.offset(),
            _ if origin.is_some() => is_other,
            // Redis and Valkey tell nothing. The keys may have been deleted while this node was not running.
            _ => is_empty && self.following.was_linked,
        }
    }

    /// A primary that does not tell its age is taken to have started when it was first refused.
    fn is_early(&self, glimpse: Glimpse) -> bool {
        let Some(upstream) = &self.replication.upstream else { return false };
        let now = upstream.heard_at;
        match (glimpse.start, upstream.refused_since) {
            _ if self.replication.faults.refuses_late => true,
            (Some(start), None) => start.age.saturating_sub(now - upstream.connected_at) < BEGINS_WITHIN,
            (Some(start), Some(since)) => start.age.max(now - since) < ENDS_AFTER,
            (None, since) => since.is_none_or(|since| now - since < ENDS_AFTER),
        }
    }

    /// Whether the last snapshot was refused because its primary had lost the data.
    pub fn is_refusing(&self) -> bool {
        self.replication.upstream.as_ref().is_some_and(|upstream| upstream.refused.is_some())
    }

    /// Notes that a snapshot was refused, and why.
    pub fn note_refused(&mut self, why: &str) {
        if let Some(upstream) = &mut self.replication.upstream {
            if upstream.refused.is_none() {
                warn!("{why} The refusal ends {} s after the primary's start.", ENDS_AFTER.as_secs());
                upstream.refused_since = Some(upstream.heard_at);
            }
            upstream.refused = Some(why.to_owned());
        }
    }
}
