//! Serving replicas: their requests, their acknowledgements, and how long the stream is kept for them.

use std::time::Duration;

use seawall_base::address::Address;
use seawall_base::time::{Monotonic, Now};
use seawall_base::{buggify, injected, sometimes, tuned};
use seawall_config::OutputLimit;
use seawall_ha::replication::{Answer, Parts, Replica, ReplicationId, Stage, flow_control, good};

use super::{Lost, snapshot_memory};
use crate::Engine;
use crate::changes::batch::in_own_batch;
use crate::clients::session::{ClientRole, Closing, SessionHandle};
use crate::roles::replication::{Replication, stall};

/// The backlog may exceed its size by this much, so that it is not trimmed after every write.
const TRIM_BYTES: u64 = 64 * 1024;

/// This much may be kept for a lost replica, however small the data are.
const KEPT_BYTES_MIN: u64 = 32 << 20;

/// How much of the stream is kept for a lost replica. Beyond the size of the data, a full resync costs less.
fn kept_bytes_max(engine: &Engine) -> u64 {
    // With cold values the size of the data is not that of their memory.
    let useful_bytes = match engine.flex {
        Some(_) => u64::MAX,
        None => KEPT_BYTES_MIN.max(engine.keyspace.memory_bytes() as u64),
    };
    match engine.output_limit_of_replicas().hard_bytes {
        0 => useful_bytes,
        limit_bytes => useful_bytes.min(limit_bytes),
    }
}

impl Engine {
    /// The state of a client as a replica. It is created if there is none, and the client counts as a replica
    /// from then on.
    pub fn replica_mut(&mut self, client: SessionHandle, now: Now) -> &mut Replica {
        let peer = match self.sessions[client].peer {
            Address::Ip(peer) => Some(peer),
            Address::Unix(_) => None,
        };
        self.replication.replicas.entry(client).or_insert_with(|| Replica::new(peer, now.mono))
    }

    /// PSYNC and SYNC: a client wants to follow the stream. It has the stream `asked` up to offset `from`.
    pub fn serve_replica(
        &mut self,
        client: SessionHandle,
        asked: Option<ReplicationId>,
        from: Option<u64>,
        now: Now,
    ) -> Answer {
        let answer = match self.replication.answer(asked, from) {
            Answer::Continue { .. } if buggify!("primary: refuses a partial resync") => {
                self.replication.answer(None, None)
            }
            answer => answer,
        };
        self.sessions[client].role = ClientRole::Replica;
        self.replication.exactness.loaded = None;
        self.replication.serving.alone_since = None;
        self.note_other_links(client, now);
        let user = &self.accounts[self.sessions[client].shown_user()].name;
        let is_masteruser = user == self.config.masteruser.as_bytes()
            || self.config.masteruser.is_empty() && user == b"default";
        let is_partial = matches!(answer, Answer::Continue { .. });
        self.replication.begin_foreign_link(client, is_partial, is_masteruser, now.mono);
        match answer {
            Answer::Continue { from } => self.begin_partial_resync(client, from, now),
            Answer::Full(_) => self.begin_full_resync(client, now),
        }
        self.hosting.on_replicas(&self.replication);
        answer
    }

    /// Notes which links lead to the same address and port as this replica. It may have given them up without
    /// this node noticing. But they may also belong to another replica behind the same translated address. A
    /// ping gives that one something to acknowledge.
    fn note_other_links(&mut self, client: SessionHandle, now: Now) {
        let replica = self.replica_mut(client, now);
        let (address, port) = (replica.address(), replica.port);
        for (other, replica) in &mut self.replication.replicas {
            if *other != client && replica.is_at(&address, port) {
                replica.note_other_link();
                sometimes!("primary: replica has a second link");
                self.replication.serving.pinged_at = Monotonic::default();
            }
        }
    }

    fn begin_partial_resync(&mut self, client: SessionHandle, from: u64, now: Now) {
        self.stats.sync_partial_ok += 1;
        sometimes!("primary: partial resync");
        let skipped =
            u64::from(self.replication.faults.skips_byte && from < self.replication.stream.offset());
        let (written, counted) =
            (self.replication_offset(), self.replication.serving.foreign.counted(client, from + skipped));
        let replica = self.replica_mut(client, now);
        replica.begin_partial_resync(from + skipped, now.mono);
        replica.count_up_to(counted);
        // A replica that asks for a partial resync reports its offset with that.
        replica.note_written(written, now.mono);
        replica.on_ack(counted, None, now.mono);
        // A replica that is behind counts for `min-replicas-to-write` only when it reports that it has caught up. One of
        // Redis does that once a second, and all writes might be refused until then. So it is asked.
        let must_report =
            from < written && self.config.min_replicas_to_write > 0 && !self.replication.is_replica();
        self.replication.serving.wants_acks |= must_report && !self.replication.serving.holds_pings;
        // Nearly always this is the replica that has disconnected and come back.
        let lost = &mut self.replication.serving.lost;
        let back =
            lost.iter().enumerate().filter(|(_, lost)| lost.from <= from).max_by_key(|(_, lost)| lost.from);
        if let Some((at, _)) = back {
            lost.swap_remove(at);
        }
        self.look_at_replicas(now.mono);
    }

    fn begin_full_resync(&mut self, client: SessionHandle, now: Now) {
        self.stats.sync_full += 1;
        sometimes!("primary: full resync is served by a replica", self.replication.is_replica());
        sometimes!("primary: full resync");
        let replica = self.replica_mut(client, now);
        replica.begin_full_resync(now.mono);
        // If it is a lost replica, it has no use for what was kept for it.
        let place = (replica.address(), replica.port);
        self.replication.serving.lost.retain(|lost| lost.place != place);
        if self.replication.backlog.is_none() && !self.replication.is_replica() {
            // Writes were not counted while there was no backlog, so the old replication ID and offset mean
            // nothing.
            let id = self.new_replication_id();
            self.replication.stream.forget(id);
        }
        self.open_backlog();
    }

    /// A replica acknowledges an offset (REPLCONF ACK).
    pub fn note_ack(&mut self, client: SessionHandle, acked: u64, synced: Option<u64>, now: Now) {
        let (written, foreign) = (self.replication_offset(), &self.replication.serving.foreign);
        let (acked, synced) = (foreign.counted(client, acked), synced.map(|it| foreign.counted(client, it)));
        let replica = self.replica_mut(client, now);
        let was_online = replica.is_online();
        replica.note_written(written, now.mono);
        replica.on_ack(acked, synced, now.mono);
        let is_online = replica.is_online();
        if replica.has_acknowledged() && replica.must_read.take().is_some() {
            let place = (replica.address(), replica.port);
            self.replication.serving.unread.forget(&place);
        }
        self.note_copies();
        stall::check_answers(self, now.mono);
        if is_online && !was_online {
            sometimes!("primary: replica is online");
            self.look_at_replicas(now.mono);
            // It may now be sent what was written meanwhile.
            self.replication.has_news = true;
            self.wake(client);
        }
    }

    /// The replicas that wait for a snapshot with the same parts as the one that has waited longest, and
    /// since when that one has waited.
    pub fn waiting_replicas(&self) -> Option<(Monotonic, Parts, Vec<SessionHandle>)> {
        let since = |replica: &Replica| match *replica.stage() {
            Stage::Waiting { since } => Some(since),
            _ => None,
        };
        let waiting =
            || self.replication.replicas.iter().filter_map(|(c, r)| since(r).map(|at| (at, *c, r.parts)));
        let (since, _, parts) = waiting().min_by_key(|(at, ..)| *at)?;
        Some((
            since,
            parts,
            waiting().filter(|(.., other)| *other == parts).map(|(_, client, _)| client).collect(),
        ))
    }

    /// A replica has disconnected. The stream that it needs for a partial resync is kept for a while.
    pub fn note_replica_lost(&mut self, client: SessionHandle, now: Monotonic) {
        self.replication.serving.foreign.on_lost(client, now);
        let Some(replica) = self.replication.replicas.remove(&client) else { return };
        self.hosting.on_replicas(&self.replication);
        self.note_unread(&replica, now);
        if replica.is_online() && !replica.only_snapshot && !replica.is_old {
            let place = (replica.address(), replica.port);
            self.replication.serving.lost.push(Lost { place, from: replica.has_at_least(), at: now });
            sometimes!("primary: replica is lost");
        }
        self.look_at_replicas(now);
    }

    /// Disconnects all replicas, since the replication ID has changed. They reconnect and get a partial or a
    /// full resync.
    pub fn drop_replicas(&mut self) {
        let served: Vec<SessionHandle> = self.replication.served().map(|(client, _)| client).collect();
        served.into_iter().for_each(|client| self.close_session(client, Closing::Now));
    }

    /// The number of replicas that count for `min-replicas-to-write`. It is computed for each write, since an
    /// earlier result may be wrong after the process was stopped for a while.
    pub fn good_replicas(&self, now: Monotonic) -> usize {
        let lag_max = Duration::from_secs(self.config.min_replicas_max_lag_seconds.into());
        let members = self.group.as_ref().map_or(0, |state| state.followers_having(0));
        members + good(self.replication.replicas.values(), lag_max, now)
    }

    /// Updates how far writers may go. Call it after all that changes a replica's position, and regularly.
    pub fn look_at_replicas(&mut self, now: Monotonic) {
        self.hosting.on_replicas(&self.replication);
        let limit = match self.config.replica_slows_writers {
            true => self.output_limit_of_replicas().hard_bytes,
            false => 0,
        };
        let held = injected!("writers-wait-for-held-memory").then(|| self.save_figures().held_bytes as u64);
        let Replication { stream, replicas, serving, .. } = &mut self.replication;
        let reach = flow_control::write_until(replicas.values(), limit, held.unwrap_or(0), now);
        serving.write_until = match held {
            None => serving.least_rate.write_until(reach, stream.offset(), limit, now),
            Some(_) => reach,
        };
    }

    /// The limit for how far a replica may be behind. As in Redis, it is at least the size of the backlog,
    /// which is kept in any case.
    pub fn output_limit_of_replicas(&self) -> OutputLimit {
        let raised = |bytes: u64| if bytes == 0 { 0 } else { bytes.max(self.config.repl_backlog_size_bytes) };
        let OutputLimit { hard_bytes, soft_bytes, soft_seconds } =
            self.config.client_output_buffer_limits.replica;
        OutputLimit { hard_bytes: raised(hard_bytes), soft_bytes: raised(soft_bytes), soft_seconds }
    }

    /// Drops the part of the backlog that is not needed any more.
    #[inline]
    pub fn trim_backlog(&mut self) {
        let size = self.config.repl_backlog_size_bytes;
        if self
            .replication
            .backlog
            .as_ref()
            .is_some_and(|backlog| backlog.len() > size.saturating_add(tuned!(TRIM_BYTES, 0..=1024)))
        {
            self.trim_backlog_to(size);
        }
    }

    fn trim_backlog_to(&mut self, size: u64) {
        if !self.replication.serving.lost.is_empty() {
            let (kept_bytes, end) = (kept_bytes_max(self), self.replication.stream.offset());
            self.replication.serving.lost.retain(|lost| end.saturating_sub(lost.from) <= kept_bytes);
        }
        let Replication { replicas, serving, backlog, .. } = &mut self.replication;
        let Some(backlog) = backlog else { return };
        let lost = serving.lost.iter().map(|lost| lost.from);
        // What a socket has taken may never arrive. While a replica keeps up, `size` covers that anyway.
        let unconfirmed =
            |replica: &Replica| Some(replica.needs_from()?.saturating_sub(size).max(replica.has_at_least()));
        let needed = replicas.values().filter_map(unconfirmed).chain(lost).min();
        backlog.trim(size, needed);
    }

    /// Does what depends on time. Call it several times a second.
    pub fn tend_replicas(&mut self, now: Monotonic) {
        let written = self.replication_offset();
        for replica in self.replication.replicas.values_mut() {
            replica.on_tick(written, now);
        }
        let patience = Duration::from_secs(self.config.repl_timeout_seconds.into());
        self.replication.serving.lost.retain(|lost| now - lost.at <= patience);
        self.look_at_replicas(now);
        self.replication.serving.writers.tick(now);
        snapshot_memory::abort_if_scarce(self);
        self.trim_backlog();
        self.ping_replicas(now);
        if self.replication.is_replica() {
            // A replica's backlog is for those that follow it after a promotion, so `repl-backlog-ttl` only
            // begins then.
            self.replication.serving.alone_since = None;
        } else if self.replication.served().next().is_none() {
            self.replication.serving.alone_since.get_or_insert(now);
        }
        self.drop_old_backlog(now);
    }

    /// Pings the replicas, so that they know that their primary lives. Only a node without a primary does so.
    fn ping_replicas(&mut self, now: Monotonic) {
        let period = Duration::from_secs(self.config.repl_ping_replica_period_seconds.into());
        let serving = &self.replication.serving;
        let is_due = now - serving.pinged_at >= period && !serving.holds_pings;
        // In a group, replicas may follow any member.
        let has_replicas = self.replication.served().next().is_some() || self.is_serving_group();
        if !has_replicas {
            // The first replica gets its first PING after a whole period, as the test suites of Redis expect.
            self.replication.serving.pinged_at = now;
        } else if is_due && !self.replication.is_replica() {
            self.replication.serving.pinged_at = now;
            self.tell_replicas(&[b"PING"]);
        }
    }

    /// Asks replicas for an acknowledgement, if a client waits for one. One request serves all such clients.
    /// Call it before effects are handed over.
    #[inline]
    pub fn ask_for_acks(&mut self) {
        // A replica of Redis takes over only at exactly the offset that it was told.
        let is_final = || self.cluster.as_ref().is_some_and(|cluster| cluster.is_handing_over());
        if std::mem::take(&mut self.replication.serving.wants_acks) && !is_final() {
            self.tell_replicas(&[b"REPLCONF", b"GETACK", b"*"]);
        }
    }

    /// Adds a command to the stream that changes no data. A group's stream is its AOF too, so it gets only PING.
    pub fn tell_replicas(&mut self, arguments: &[&[u8]]) {
        if self.group.is_some() && arguments != [b"PING"] {
            return;
        }
        in_own_batch(self, |engine| engine.effects.push_aside(arguments));
    }

    /// Drops the backlog after `repl-backlog-ttl` seconds without replicas.
    fn drop_old_backlog(&mut self, now: Monotonic) {
        let ttl = Duration::from_secs(self.config.repl_backlog_ttl_seconds);
        let replication = &self.replication;
        let is_old = replication.serving.alone_since.is_some_and(|since| now - since > ttl);
        if is_old
            && !ttl.is_zero()
            && self.group.is_none()
            && !replication.is_replica()
            && replication.backlog.is_some()
        {
            // From here on writes are not counted, so the replication ID must not be used any more.
            let id = self.new_replication_id();
            self.replication.stream.forget(id);
            debug_assert!(self.replication.served().next().is_none(), "a replica still needs the backlog");
            self.replication.backlog = None;
            sometimes!("primary: backlog is freed");
            self.replication.serving.alone_since = None;
            self.update_readers();
            tracing::info!(
                "Replication backlog freed after {} seconds without connected replicas.",
                ttl.as_secs()
            );
        }
    }
}
