//! Gives the engine the role that the state machine has, in the same step in which that changes.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::raft::Raft;
use seawall_ha::group::{Directory, Epoch, Group, Local};
use seawall_ha::replication::{Link, Upstream};
use tracing::{info, warn};

use super::state::{Data, GroupState, wall_less_monotonic_ms};
use crate::activity::Activity;
use crate::clients::access::shared::applying::update_accounts;
use crate::clients::access::shared::logins::close_revoked;
use crate::clients::pubsub::Space;
use crate::clients::session::{ClientRole, Closing, SessionHandle};
use crate::roles::change::Role;
use crate::{Engine, stored};

/// What INFO and ROLE name as the primary while there is none.
const NO_HOST: &str = "?";

impl Engine {
    /// Makes this server a member, or one that waits to become one. Call it before the data are loaded.
    pub fn start_group(&mut self, mut group: Group, now: Now) {
        group.run_id = self.identity.run_id.parse().ok();
        group.modules = self.hosting.loaded().iter().map(|module| module.name).collect();
        if group.is_bound() && self.follows_outsider() {
            warn!("'replicaof' is ignored, since this server belongs to a group. Remove that line.");
            self.config.replicaof.clear();
            self.change_role(Role::GroupFollower, now);
        }
        self.group = Some(Box::new(GroupState::new(group)));
        self.strong.is_enabled = self.config.cluster.enabled;
        self.with_group(now, |_| ());
    }

    /// Gives the state machine an input, and acts on what it decides. The node has to do the rest, so a
    /// command must call [`Engine::ask_for_turn`] too.
    pub fn with_group<T>(&mut self, now: Now, input: impl FnOnce(&mut Group) -> T) -> Option<T> {
        let local = self.local_of_member(now)?;
        let state = self.group.as_mut()?;
        let was_planned = state
            .group
            .raft()
            .is_some_and(|it| it.has_ordered_takeover() && it.commit() == it.log().end().offset);
        state.group.local = local;
        let result = input(&mut state.group);
        self.obey_group(was_planned, now);
        Some(result)
    }

    /// Lets the node do what the state machine has asked for.
    pub fn ask_for_turn(&mut self) {
        self.group.iter_mut().for_each(|state| state.wants_turn = true);
    }

    fn local_of_member(&self, now: Now) -> Option<Local> {
        let state = self.group.as_ref()?;
        Some(Local {
            has_data: state.data == Data::Own && !stored::is_empty(self),
            is_serving: state.is_serving(),
            wall_less_monotonic_ms: wall_less_monotonic_ms(now, &self.test_clock),
            is_replica: self.follows_outsider(),
            is_current: state.data == Data::Current,
            has_failed: matches!(state.data, Data::Failed(_)),
            applied: state.follows_log().then(|| self.replication.stream.offset()),
        })
    }

    fn obey_group(&mut self, was_planned: bool, now: Now) {
        let Some(state) = &self.group else { return };
        let leads =
            |raft: &&Raft| raft.is_established() || raft.is_primary() && state.group.faults.serves_at_once;
        let leading = state
            .group
            .raft()
            .filter(leads)
            .filter(|_| !state.group.is_set_aside() && !state.group.is_stalled())
            .map(|raft| raft.ballot().epoch);
        if state.is_serving() && state.serving != leading {
            self.stop_serving(was_planned, now);
        }
        self.follow_log(now);
        update_accounts(self, None);
        match leading.filter(|_| self.is_ready_to_serve()) {
            Some(epoch) => self.begin_serving(epoch, now),
            None if self.replication.is_replica() || self.is_serving_group() => {}
            None => self.change_role(Role::GroupFollower, now),
        }
        self.advance_handover(now);
        self.note_commit();
        if self.strong.is_enabled {
            self.update_shard(now);
        }
    }

    /// Whether this server is the primary of a group, and executes requests.
    pub fn is_serving_group(&self) -> bool {
        self.group.as_ref().is_some_and(|state| state.is_serving())
    }

    /// A primary executes only on data that have its whole log. So each entry fits the entries before it.
    fn is_ready_to_serve(&self) -> bool {
        let Some(state) = self.group.as_ref().filter(|state| !state.is_serving() && state.follows_log())
        else {
            return false;
        };
        let end = state.group.raft().map(|raft| raft.log().end().offset);
        // A rewrite that waits for these data must get them before any write.
        (end == Some(self.replication.stream.offset()) || state.group.faults.serves_at_once)
            && self.may_run_since_tick(Activity::RoleChange)
            && state.apply_until.is_none()
            && state.handover.is_none()
            && !state.group.must_not_begin_serving()
    }

    fn begin_serving(&mut self, epoch: Epoch, now: Now) {
        info!("Serving as the primary of epoch {epoch}, from offset {}.", self.replication.stream.offset());
        sometimes!("group: primary serves");
        self.group.iter_mut().for_each(|state| (state.serving, state.data) = (Some(epoch), Data::Current));
        update_accounts(self, None);
        close_revoked(self);
        self.close_replica_readers(epoch > 1);
        self.change_role(Role::GroupPrimary, now);
        self.wake_held_back();
    }

    /// Clients are disconnected, which makes all libraries look for the primary. Output that waits is dropped, since
    /// it is not known whether its writes will survive. After a planned failover it is known.
    fn stop_serving(&mut self, was_planned: bool, now: Now) {
        let is_beyond_log = self.is_script_suspended() || !self.effects.is_empty();
        sometimes!("group: planned failover ends", was_planned);
        sometimes!("group: primary is deposed", !was_planned);
        if was_planned && !is_beyond_log {
            self.clients().into_iter().for_each(|client| self.end_after_handover(client));
        } else {
            self.clients().into_iter().for_each(|client| self.close_session(client, Closing::Now));
            // A replica may still wait for the replies before its PSYNC.
            self.replication.has_news = true;
            let last_id = self.sessions.iter().map(|(_, session)| session.id).max().unwrap_or(0);
            self.group.iter_mut().for_each(|state| state.deposed_until_id = last_id);
        }
        self.group.iter_mut().for_each(|state| (state.serving, state.has_stale_output) = (None, true));
        self.change_role(Role::GroupFollower, now);
        if is_beyond_log {
            self.abandon_script();
            self.invalidate_data(now);
        }
    }

    pub(super) fn clients(&self) -> Vec<SessionHandle> {
        let ordinary = self
            .sessions
            .iter()
            .filter(|(_, it)| it.role == ClientRole::Ordinary && it.closing != Some(Closing::Now));
        ordinary.map(|(client, _)| client).collect()
    }

    /// Requests that wait get no error, as when sentinels replace a primary. Libraries send them again after a lost
    /// connection, but pass READONLY and UNBLOCKED on to the application.
    pub(super) fn end_after_handover(&mut self, client: SessionHandle) {
        let is_blocked = self.sessions[client].blocked.is_some();
        self.close_session(client, if is_blocked { Closing::Now } else { Closing::AfterReply });
    }

    pub(in crate::roles) fn upstream_in_group(&self, now: Now) -> Upstream {
        let has_position = self.group.as_ref().is_some_and(|state| state.follows_log());
        let db = self.effects.selected().unwrap_or(0);
        Upstream { has_position, db, ..Upstream::new(NO_HOST, 0, now.mono) }
    }

    /// Wakes what waits for a commit: ordinary replicas, and writers.
    fn note_commit(&mut self) {
        let Some(state) = &mut self.group else { return };
        let seen = (state.group.raft().map_or(0, Raft::commit), state.holds_writers());
        let (commit, held_writers) = std::mem::replace(&mut state.seen, seen);
        self.replication.has_news |= seen.0 != commit;
        self.note_copies();
        if held_writers && !seen.1 {
            self.wake_held_back();
        }
    }
}

/// Where the primary is.
impl Engine {
    /// Reads it from the state machine, for INFO, ROLE and SENTINEL. Returns it if it has changed.
    pub fn refresh_directory(&mut self, now: Now) -> Option<Directory> {
        self.observe_group(now);
        let state = self.group.as_ref()?;
        // A deposed primary may have writes that its successor lacks. Its link is down until they are dropped.
        let is_current = state.data == Data::Absent || self.has_committed_data(state);
        let mut directory = state.group.directory();
        if !self.config.group.replica_reads {
            directory.followers.clear();
            directory.members.iter_mut().for_each(|member| member.is_replica = false);
        }
        if let Some(before) = &self.directory {
            let replaced = before.primary.clone().filter(|_| before.primary != directory.primary);
            directory.last_primary = replaced.or_else(|| before.last_primary.clone());
        }
        if !self.follows_outsider() {
            self.name_upstream(&directory, is_current, now);
        }
        (self.directory.as_ref() != Some(&directory)).then(|| {
            if self.directory.replace(directory.clone()).and_then(|before| before.primary)
                != directory.primary
            {
                self.send_clients_to_primary(&directory, now);
            }
            self.wake_held_back();
            // Other shards watch who the primary is.
            self.slot_jobs.has_news |= self.strong.is_enabled;
            directory
        })
    }

    fn name_upstream(&mut self, directory: &Directory, is_current: bool, now: Now) {
        let Some(upstream) = &mut self.replication.upstream else { return };
        let primary = directory.primary.as_ref();
        (upstream.host, upstream.port) =
            primary.map_or((NO_HOST.to_owned(), 0), |it| (it.host.clone(), it.port));
        self.set_link(
            if primary.is_some() && is_current { Link::Connected } else { Link::Connect },
            now.mono,
        );
    }

    /// For the engine that answers as a sentinel. Subscribers get the events that a sentinel would publish.
    pub fn set_directory(&mut self, directory: Directory) {
        for (channel, text) in directory.events_since(&self.directory.take().unwrap_or_default()) {
            self.publish(Space::Channels, channel.as_bytes(), text.as_bytes());
        }
        self.directory = Some(directory);
        self.wake_held_back();
    }
}
