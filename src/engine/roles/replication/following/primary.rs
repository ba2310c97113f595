//! REPLICAOF, promotion, the state of the link, and what a replica must not do.

use seawall_base::sometimes;
use seawall_base::time::{Monotonic, Now};
use seawall_ha::replication::{Backlog, Link, ReplicationId, Upstream};
use tracing::info;

use crate::Engine;
use crate::clients::blocking::Unblocked;
use crate::clients::session::{Closing, SessionHandle};
use crate::roles::change::Role;
use crate::roles::replication::ReplicationFaults;
use crate::state::Change;

impl Engine {
    /// REPLICAOF: follows this primary from now on. All effects must have been handed over. False if this
    /// node already follows it.
    pub fn follow(&mut self, host: &str, port: u16, now: Now) -> bool {
        let same = |upstream: &Upstream| upstream.port == port && upstream.host.eq_ignore_ascii_case(host);
        let is_new = !self.replication.upstream.as_ref().is_some_and(same);
        if is_new {
            self.change_role(Role::Replica(host, port), now);
        }
        is_new
    }

    /// Ends the old role, and returns the state with which this node begins to follow a primary.
    pub(in crate::roles) fn turn_to_primary(&mut self, host: &str, port: u16, now: Now) -> Upstream {
        let stream = &self.replication.stream;
        let written = (!self.replication.is_replica()).then(|| (stream.id(), stream.offset()));
        let mut upstream = Upstream::new(host, port, now.mono);
        upstream.has_position = match &self.replication.upstream {
            Some(before) => before.has_position,
            // Without a backlog writes were not counted, so the replication ID and offset mean nothing.
            None => self.replication.backlog.is_some(),
        };
        upstream.db = match &self.replication.upstream {
            Some(before) => before.db,
            None => self.return_to_loaded_position().or(self.effects.selected()).unwrap_or_default(),
        };
        if let Some(before) = &self.replication.upstream {
            sometimes!("replica: follows another primary");
            // Only a full resync mends torn data.
            upstream.is_torn = before.is_torn;
            // Sentinels compare how long replicas have been without a primary.
            upstream.down_since = before.down_since.or(upstream.down_since);
            upstream.left_at = before.left_at.or(before.is_connected().then_some(before.heard_at));
        } else {
            sometimes!("primary: becomes a replica");
            self.forget_start();
            self.accept_edits();
            self.disconnect_waiting(now);
            if upstream.has_position {
                info!(
                    "Before turning into a replica, using my own master parameters to synthesize a cached master: I may be able \
                     to synchronize with the new master with just a partial transfer."
                );
            }
        }
        self.note_role_change(written, now);
        let links = &mut self.following.links;
        (links.current_attempts, links.total_attempts) = (0, 0);
        self.config.replicaof = format!("{host} {port}");
        self.following.generation += 1;
        upstream
    }

    /// REPLICAOF NO ONE: makes this node a primary. False if it is one already.
    pub fn promote(&mut self, now: Now) -> bool {
        self.note_own_edits();
        let was_replica = self.replication.is_replica();
        if was_replica {
            self.change_role(Role::Primary, now);
        }
        was_replica
    }

    /// Ends the link to the primary, and continues its stream under a new replication ID.
    pub(in crate::roles) fn begin_own_stream(&mut self, now: Now) {
        if self.is_loading_from_primary() {
            self.fail_full_sync(now);
        }
        let Some(upstream) = self.replication.upstream.clone() else { return };
        let was_linked = std::mem::take(&mut self.following.was_linked);
        sometimes!(
            "replica: is promoted during a full resync",
            matches!(upstream.link, Link::Transfer { .. })
        );
        sometimes!("replica: is promoted");
        let ReplicationFaults { keeps_old_id, second_offset_off_by_one, .. } = self.replication.faults;
        let id = self.new_replication_id();
        let stream = &mut self.replication.stream;
        let old = stream.id();
        match (keeps_old_id, second_offset_off_by_one) {
            (true, _) => {}
            // The data does not match the old stream at any offset, so no replica of that stream may get a
            // partial resync.
            _ if upstream.is_torn => stream.forget(id),
            (_, true) => stream.promote_beyond(id),
            _ => stream.promote(id),
        }
        info!(
            "Setting secondary replication ID to {old}, valid up to offset: {}. New replication ID is {id}",
            self.replication.stream.offset() + 1
        );
        self.note_promotion(&upstream, was_linked || upstream.is_followed, now);
        self.config.replicaof = String::new();
        self.following.generation += 1;
        // They get the new replication ID when they reconnect.
        self.drop_replicas();
    }

    /// Disconnects blocked clients. They waited for writes of other clients, which a replica does not take.
    fn disconnect_waiting(&mut self, now: Now) {
        let waiting: Vec<SessionHandle> =
            self.sessions.iter().filter(|(_, s)| s.blocked.is_some()).map(|(client, _)| client).collect();
        for client in waiting {
            sometimes!("primary: unblocks a client as it is demoted");
            self.unblock(client, Unblocked::Demoted, now);
            self.close_session(client, self.sessions[client].closing.unwrap_or(Closing::AfterReply));
        }
    }

    /// Sets the state of the link to the primary.
    pub fn set_link(&mut self, link: Link, now: Monotonic) {
        let Some(upstream) = &mut self.replication.upstream else { return };
        let was_connected = upstream.is_connected();
        upstream.link = link;
        let links = &mut self.following.links;
        if link == Link::Connecting {
            upstream.connected_at = now;
            links.current_attempts += 1;
            links.total_attempts += 1;
        }
        match upstream.is_connected() {
            true => {
                if let Some(since) = upstream.down_since.take().filter(|_| self.following.was_linked) {
                    links.down_for += now - since;
                }
                links.up_since = Some(now);
                upstream.left_at = None;
                upstream.heard_at = now;
                upstream.failure = None;
                self.following.was_linked = true;
            }
            false if was_connected => {
                upstream.down_since = Some(now);
                links.current_attempts = 0;
                sometimes!("replica: link goes down");
                upstream.left_at = Some(upstream.heard_at);
            }
            false => {}
        }
        self.hosting.on_primary_link(&self.replication);
    }

    /// Notes that the link to the primary has ended, and why.
    pub fn end_link(&mut self, why: &str, now: Monotonic) {
        self.set_link(Link::Connect, now);
        if let Some(upstream) = &mut self.replication.upstream {
            upstream.failure = Some(why.replace(char::is_control, " "));
        }
    }

    /// Notes that bytes have arrived from the primary.
    pub fn heard_of_primary(&mut self, bytes: usize, now: Monotonic) {
        self.following.received_bytes += bytes as u64;
        self.stats.total_net_input_bytes += bytes as u64;
        if let Some(upstream) = &mut self.replication.upstream {
            upstream.heard_at = now;
            if let Link::Transfer { total, received, last } = &mut upstream.link {
                // Bytes after the end of the snapshot belong to the stream.
                *received = (*received + bytes as u64).min(total.unwrap_or(u64::MAX));
                *last = now;
            }
        }
    }

    /// The replication ID and offset with which the node can ask for a partial resync.
    pub fn resume_point(&self) -> Option<(ReplicationId, u64)> {
        let upstream = self.replication.upstream.as_ref()?;
        let stream = &self.replication.stream;
        upstream.has_position.then(|| (stream.id(), stream.offset()))
    }

    /// Notes that the primary has agreed to a partial resync, perhaps with a new replication ID.
    pub fn resume_sync(&mut self, id: Option<ReplicationId>) {
        let replication = &mut self.replication;
        let old = replication.stream.id();
        if let Some(id) = id.filter(|id| *id != old) {
            if !replication.faults.keeps_old_id {
                info!("Master replication ID changed to {id}");
            }
            replication.stream.renamed(id);
            sometimes!("replica: partial resync with a new replication ID");
            self.states.tell_all(Change::Writer);
            self.drop_replicas();
        }
        let replication = &mut self.replication;
        let offset = replication.stream.offset();
        replication.backlog.get_or_insert_with(|| Backlog::new(offset));
        if let Some(upstream) = &mut replication.upstream {
            upstream.is_followed = true;
            upstream.refused = None;
            upstream.refused_since = None;
        }
    }

    /// Whether expired keys are only hidden, since the primary will replicate a DEL.
    #[inline]
    pub(crate) fn hides_expired(&self) -> bool {
        self.replication.is_replica() && !self.replication.faults.expires_as_replica
    }

    /// Whether writes of clients are refused (`replica-read-only`).
    #[inline]
    pub(crate) fn is_read_only(&self) -> bool {
        self.replication.is_replica() && (self.config.replica_read_only || self.group.is_some())
    }

    /// Whether this node evicts no keys, since its primary does (`replica-ignore-maxmemory`), or the next one will.
    #[inline]
    pub(crate) fn leaves_memory_to_primary(&self) -> bool {
        self.replication.is_replica()
            && (self.config.replica_ignore_maxmemory || self.group.is_some())
            && !self.replication.faults.evicts_as_replica
            || self.group.as_ref().is_some_and(|state| state.group.postpones_eviction())
    }

    /// Whether the data may be stale and must not be shown (`replica-serve-stale-data no`).
    #[inline]
    pub(crate) fn is_master_down(&self) -> bool {
        !self.config.replica_serve_stale_data
            && self.replication.upstream.as_ref().is_some_and(|upstream| !upstream.is_connected())
    }
}
