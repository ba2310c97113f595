//! What a primary and its replicas do for each other, so that a failover loses little.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_ha::cluster::{Cluster, Health, OpenSlot};
use seawall_ha::replication::{Link, Upstream};
use tracing::warn;

use super::Behind;
use crate::Engine;
use crate::activity::Activity;
use crate::clients::session::{ClientRole, Closing};

/// A link to the primary is replaced if the bus shows that it has owed bytes for this long.
const STALL_MAX: Duration = Duration::from_secs(1);

impl Engine {
    /// Does what depends on time. Call it after each [`TICK`](seawall_ha::cluster::TICK).
    pub fn tick_cluster(&mut self, now: Now) {
        self.with_cluster(now, Cluster::tick);
        if self.replication.is_replica() {
            self.replace_stalled_link(now);
            self.reconnect_if_back();
        } else if self.may_run(Activity::ReplicaProbe, now.mono) {
            self.probe_replicas(now);
            self.tell_open_slots();
        }
    }

    fn probe_replicas(&mut self, now: Now) {
        let changes = self.changes;
        let offset = self.replication_offset();
        for probe in [&mut self.shard.best, &mut self.shard.worst] {
            self.replication.serving.wants_acks |= probe.follow(changes, offset, now.mono);
        }
        // The followed write may be old, and lacking only at a replica that is about to be dropped. That must not
        // end the fence while another replica lacks later writes.
        if self.cluster.as_ref().is_some_and(|cluster| cluster.delays_writes()) {
            self.replication.serving.wants_acks |= self.shard.worst.extend(changes, offset);
        }
    }

    /// A snapshot does not say which slots are open, so each new replica is told.
    pub(super) fn tell_open_slots(&mut self) {
        let may_tell = self.may_run_since_tick(Activity::ReplicaMessage);
        let Some(cluster) = self.cluster.as_ref().filter(|cluster| cluster.replicates_slots() && may_tell)
        else {
            return;
        };
        let served = self.replication.served().filter(|(_, replica)| replica.needs_from().is_some());
        let replicas: Vec<u64> = served.map(|(client, _)| self.sessions[client].id).collect();
        if std::mem::replace(&mut self.shard.told, replicas) == self.shard.told {
            return;
        }
        for (slot, open) in cluster.open.clone() {
            let state = if matches!(open, OpenSlot::Migrating(_)) { b"MIGRATING" } else { b"IMPORTING" };
            self.tell_replicas(&[
                b"CLUSTER",
                b"SETSLOT",
                slot.to_string().as_bytes(),
                state,
                open.partner().as_bytes(),
            ]);
        }
    }

    /// After a partition, TCP repeats lost packets only after a pause about as long as the partition. If the
    /// primary failed meanwhile, all writes since the cut would be lost. A new link gets them at once.
    fn replace_stalled_link(&mut self, now: Now) {
        let received = self.following.received_bytes;
        let earlier = self.shard.behind.take().filter(|behind| behind.received_bytes == received);
        self.shard.behind = self
            .is_behind(now)
            .then(|| earlier.unwrap_or(Behind { since: now.mono, received_bytes: received }));
        let link = self.shard.behind.take_if(|behind| now.mono - behind.since >= STALL_MAX);
        let link =
            link.and_then(|_| self.sessions.iter().find(|(_, session)| session.role == ClientRole::Primary));
        if let Some((client, _)) = link {
            warn!("The primary has written, but nothing arrives from it. Reconnecting");
            self.close_session(client, Closing::Now);
        }
    }

    /// Does not wait for the next attempt to connect if the bus shows that the primary is back.
    fn reconnect_if_back(&mut self) {
        let is_down = self.cluster.as_ref().is_some_and(|cluster| cluster.my_head().health != Health::Up);
        let is_back = std::mem::replace(&mut self.shard.was_primary_down, is_down) && !is_down;
        let link = self.replication.upstream.as_ref().map(|upstream| upstream.link);
        self.following.generation +=
            u64::from(is_back && matches!(link, Some(Link::Connect | Link::Connecting)));
    }

    fn is_behind(&self, now: Now) -> bool {
        let primary = self.cluster.as_ref().and_then(|cluster| cluster.my_primary());
        primary
            .is_some_and(|primary| primary.health == Health::Up && primary.offset > self.replication_offset())
            && self.replication.upstream.as_ref().is_some_and(Upstream::is_connected)
            && !self.holds_stream(now)
    }
}
