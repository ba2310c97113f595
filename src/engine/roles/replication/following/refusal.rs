//! The rule for primaries that restart with less data (P15): when a replica refuses a snapshot.
//!
//! A refusal only buys the time for a failover, which loses what the primary has accepted since its start. So it needs
//! a cluster or a sentinel that can promote this replica. It protects only data that came from this primary, and only
//! shortly after that start. In doubt the snapshot is accepted, as in Redis. `refused.rs` has the primary's side.

use std::time::Duration;

use seawall_base::injected;
use seawall_base::time::Monotonic;
use seawall_ha::replication::{ReplicationId, ReplicationStream, Start, Upstream};
use seawall_ha::sentinel::hello::{HELLO_CHANNEL, LIBRARY_NAME, REFUSAL};
use tracing::warn;

use super::Glimpse;
use crate::Engine;
use crate::clients::pubsub::Space;
use crate::stored::is_worth_a_failover;

/// A replica that connects later than this after the primary's start accepts its snapshot.
pub(super) const BEGINS_WITHIN: Duration = Duration::from_secs(10);
/// Writes wait this long at a primary that is refused.
pub(super) const HOLD: Duration = Duration::from_secs(10);
/// A refusal ends this much earlier, so that a last promotion can still demote the primary.
const DEMOTION: Duration = Duration::from_secs(2);
/// In a cluster, a refusal ends this long after the primary's start.
const ENDS_IN_CLUSTER: Duration = Duration::from_secs(60);
/// A replica that had lost its primary for longer before that started may have missed another start.
const OUTAGE_MAX: Duration = Duration::from_secs(60);

/// The last refusal.
#[derive(Clone, Copy, Debug)]
pub(super) struct Refusal {
    /// The replication ID of the snapshot. Each process of the primary has another one, and is refused once.
    id: Option<ReplicationId>,
    until: Monotonic,
}

/// Whether `replica-priority` keeps this node from being promoted. A cluster ignores that parameter.
pub fn is_never_promoted(engine: &Engine) -> bool {
    engine.config.replica_priority == 0 && engine.cluster.is_none()
}

impl Engine {
    /// Whether this node's keys are worth more than a primary that has started empty. After a restart that needs
    /// files which this node keeps up to date: an RDB file that was left over may be of any age.
    pub fn protects_keys(&self) -> bool {
        let is_followed = self.replication.upstream.as_ref().is_some_and(|upstream| upstream.is_followed);
        let trusts_files =
            is_followed && self.is_persistent() || self.replication.faults.protects_leftover_keys;
        !self.config.replica_accept_empty_primary && (self.following.was_linked || trusts_files)
    }

    /// Whether a sentinel of any kind is connected.
    #[doc(hidden)]
    pub fn has_sentinel(&self) -> bool {
        self.pubsub.subscribers(Space::Channels, HELLO_CHANNEL) > 0
    }

    /// Whether a refusal can lead to this replica's promotion. The sentinels of Redis and Valkey ignore it.
    #[doc(hidden)]
    pub fn can_take_over(&self) -> bool {
        let is_watched = || self.sessions.iter().any(|(_, session)| session.library_name == LIBRARY_NAME);
        self.cluster.is_some()
            || self.config.replica_priority > 0 && is_watched()
            || self.replication.faults.refuses_without_end
    }

    /// Whether this node would refuse its primary's snapshot, if that had lost its data.
    pub fn would_refuse(&self) -> bool {
        let is_followed = self.replication.upstream.as_ref().is_some_and(|upstream| upstream.is_followed);
        is_followed && is_worth_a_failover(self) && self.protects_keys() && self.can_take_over()
    }

    /// Why a snapshot has to be refused if this node can take over: its primary has lost data that this node still
    /// has. `None` if it is acceptable.
    pub fn refusal(&self, id: Option<ReplicationId>, glimpse: Glimpse) -> Option<&'static str> {
        let upstream = self.replication.upstream.as_ref()?;
        let is_known = id.is_some_and(|id| self.replication.stream.knows(id));
        let is_followed =
            upstream.is_followed || self.replication.faults.protects_leftover_keys && glimpse.is_empty;
        let is_protected = is_followed && is_worth_a_failover(self) && self.protects_keys();
        if is_known || !is_protected || !self.is_early(upstream, id, glimpse) {
            None
        } else if self.has_lost_all(glimpse) {
            Some(if glimpse.is_empty { "is empty" } else { "has restarted without its data" })
        } else {
            self.has_older_snapshot(upstream, glimpse).then_some("has restarted from an older snapshot")
        }
    }

    fn has_lost_all(&self, Glimpse { is_empty, origin, start }: Glimpse) -> bool {
        let stream = &self.replication.stream;
        let is_other = origin.is_some() && origin != self.replication.origin;
        let faults = self.replication.faults;
        match start {
            _ if faults.refuses_emptied_primary && is_empty
                || faults.refuses_restored_primary && is_other =>
            {
                true
            }
            Some(Start { has_loaded: true, .. }) => is_other && is_empty,
            // Its file had no keys. If that was saved after all that is here, these keys were deleted.
            Some(Start { previous: Some((id, end)), .. }) if id == stream.id() => end < stream.offset(),
            _ if origin.is_some() => is_other,
            // Redis and Valkey tell nothing. The keys may have been deleted while this node was not running.
            _ => is_empty && self.following.was_linked,
        }
    }

    /// Whether the primary has loaded its last save, and this node has later writes. Offsets continue across restarts
    /// and promotions, so they also order a file whose replication ID this node has forgotten.
    fn has_older_snapshot(&self, upstream: &Upstream, Glimpse { origin, start, .. }: Glimpse) -> bool {
        let is_overlooked = self.cluster.is_some() && injected!("old-snapshot-is-copied");
        let Some(start) = start.filter(|start| start.has_own_file && !is_overlooked) else { return false };
        let now = upstream.heard_at;
        let is_continued = start.previous.is_some_and(|(id, _)| self.replication.stream.knows(id));
        let is_current = upstream.left_at.is_some_and(|left| now - left < start.age + OUTAGE_MAX);
        // The primary serves while it writes a snapshot to disk. Those writes may be more than the lost ones.
        let is_prompt = now - upstream.connected_at < BEGINS_WITHIN;
        (is_continued || is_current && origin == self.replication.origin)
            && is_prompt
            && start.previous.map_or(0, |(_, end)| end) < self.offset_of_last_write()
    }

    /// A primary that does not tell its age is taken to have started when it was first refused.
    fn is_early(&self, upstream: &Upstream, id: Option<ReplicationId>, glimpse: Glimpse) -> bool {
        let (now, faults) = (upstream.heard_at, self.replication.faults);
        let is_young = |start: Start| start.age.saturating_sub(now - upstream.connected_at) < BEGINS_WITHIN;
        // Between two attempts, a short `repl-backlog-ttl` gives the same process another ID.
        let goes_on = |last: &Refusal| last.id == id || self.cluster.is_some() && now < last.until;
        match self.following.refusal.filter(goes_on) {
            Some(last) => now < last.until || faults.refuses_without_end,
            None => glimpse.start.is_none_or(is_young) || faults.refuses_late,
        }
    }

    /// Whether the last snapshot was refused because its primary had lost the data.
    pub fn is_refusing(&self) -> bool {
        self.replication.upstream.as_ref().is_some_and(|upstream| upstream.refused.is_some())
    }

    /// Notes that a snapshot was refused, and why.
    pub fn note_refused(&mut self, why: &str) {
        if let Some(upstream) = &mut self.replication.upstream {
            upstream.refused_since.get_or_insert(upstream.heard_at);
            upstream.refused = Some(why.to_owned());
        }
    }

    /// Begins to refuse the snapshots with this replication ID. `held` is how much longer writes wait at the primary,
    /// if it has said so. False if that leaves no time for a failover.
    #[doc(hidden)]
    pub fn begin_refusal(
        &mut self,
        id: Option<ReplicationId>,
        glimpse: Glimpse,
        held: Option<Duration>,
        now: Monotonic,
    ) -> bool {
        let lasts = match self.cluster {
            Some(_) => ENDS_IN_CLUSTER.saturating_sub(glimpse.start.unwrap_or_default().age),
            None => held.unwrap_or(HOLD).min(HOLD).saturating_sub(DEMOTION),
        };
        if self.following.refusal.is_none_or(|last| last.id != id) {
            self.following.refusal = Some(Refusal { id, until: now + lasts });
        }
        self.publish(Space::Channels, HELLO_CHANNEL, REFUSAL);
        !lasts.is_zero() || self.replication.faults.refuses_without_end
    }

    /// Ends the refusal if no promotion has come in time, or the operator accepts the primary.
    #[doc(hidden)]
    pub fn expire_refusal(&mut self, now: Monotonic) {
        let is_late = self.following.refusal.is_none_or(|last| now >= last.until);
        if (is_late && !self.replication.faults.refuses_without_end
            || self.config.replica_accept_empty_primary)
            && let Some(upstream) = self.replication.upstream.as_mut().filter(|it| it.refused.is_some())
        {
            warn!("This replica has not been promoted, and now accepts the data of its primary.");
            (upstream.refused, upstream.refused_since) = (None, None);
        }
    }

    /// Whether this snapshot would replace what may be the last copy of a data set or of some writes, though no operator
    /// has named its primary. The data of a server that saves nothing are not worth a file.
    #[doc(hidden)]
    pub fn replaces_other_data(&self, id: Option<ReplicationId>, glimpse: Glimpse) -> bool {
        let replication = &self.replication;
        let previous =
            glimpse.start.filter(|start| start.has_loaded).and_then(|start| Some(start.previous?.0));
        let is_related = id.into_iter().chain(previous).any(|id| replication.stream.knows(id));
        let is_other = glimpse.origin.map_or(glimpse.is_empty, |origin| Some(origin) != replication.origin);
        // A sentinel's order closes all connections but its own, and so the subscriptions too.
        let is_ordered = self.sessions.iter().any(|(_, session)| session.name.starts_with(b"sentinel-"));
        let is_unasked = is_ordered || replication.upstream.as_ref().is_some_and(|it| it.is_followed);
        let has_value =
            self.is_persistent() && !self.keyspace.is_empty() && !self.config.replica_accept_empty_primary;
        let drops_writes =
            shared_end(&replication.stream, id, glimpse).is_some_and(|end| end < self.offset_of_last_write());
        (is_other && !is_related || drops_writes) && is_unasked && self.group.is_none() && has_value
    }

    fn is_persistent(&self) -> bool {
        self.config.appendonly || !self.config.save.0.is_empty()
    }
}

/// An offset after which the primary with the replication ID `id` has other writes than this node. `None` if it has
/// all of this node's stream, or does not tell. Offsets continue across restarts and promotions, so the one at which the
/// primary's stream began also counts if this node has forgotten the ID before it.
fn shared_end(own: &ReplicationStream, id: Option<ReplicationId>, glimpse: Glimpse) -> Option<u64> {
    let end_of = |id| match own.second() {
        _ if id == own.id() => Some(u64::MAX),
        second => second.filter(|(second, _)| *second == id).map(|(_, end)| end),
    };
    let (previous, end) = glimpse.start?.previous.filter(|_| id != Some(own.id()))?;
    id.and_then(end_of).or(Some(end_of(previous).map_or(end, |own| own.min(end))))
}
