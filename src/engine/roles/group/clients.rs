//! Clients of a member: whose output may be sent, and connections that other members need.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::group::Directory;

use super::state::Conversion;
use crate::Engine;
use crate::clients::session::{ClientRole, Closing, SessionHandle};

/// The connections that are accepted beyond `maxclients`.
const SURPLUS_MAX: usize = 8;

impl Engine {
    /// Whether a client was connected when this member was deposed. Its replies may tell of writes that are lost.
    pub fn is_deposed_client(&self, client: SessionHandle) -> bool {
        let (state, session) = (self.group.as_ref(), self.sessions.get(client));
        state.zip(session).is_some_and(|(state, session)| session.id <= state.deposed_until_id)
    }

    /// Whether a suspended script has effects. They are not in the log yet, so no round would cover the messages
    /// that tell of them.
    #[inline]
    pub fn holds_messages(&self) -> bool {
        self.group.is_some() && self.is_script_suspended() && self.effects.is_within_batch()
    }

    /// Whether a client gets messages about what other clients do.
    pub fn is_listener(&self, client: SessionHandle) -> bool {
        self.sessions
            .get(client)
            .is_some_and(|it| it.monitor || it.subscriptions.is_some() || it.tracking.is_some())
    }

    /// Lets the messages of a script be sent, after it has ended.
    pub fn release_messages(&mut self) {
        if self.group.is_some() {
            let all = self.sessions.iter().map(|(client, _)| client);
            let listeners: Vec<SessionHandle> = all.filter(|client| self.is_listener(*client)).collect();
            listeners.into_iter().for_each(|client| self.wake(client));
        }
    }

    /// Notes a connection beyond `maxclients`. It can only become a link. The oldest one gives way, so that idle
    /// clients cannot keep members out.
    pub fn add_surplus(&mut self, client: SessionHandle) {
        let Some(state) = &mut self.group else { return };
        state
            .surplus
            .retain(|id| self.sessions.find(*id).is_some_and(|it| !self.sessions[it].is_forwarded()));
        state.surplus.push_back(self.sessions[client].id);
        let oldest = (state.surplus.len() > SURPLUS_MAX).then(|| state.surplus.pop_front()).flatten();
        if let Some(oldest) = oldest.and_then(|id| self.sessions.find(id)) {
            self.close_session(oldest, Closing::Now);
        }
    }

    /// What a client's connection becomes, if it has sent GROUP LINK or GROUP BASE.
    pub fn take_conversion(&mut self, client: SessionHandle) -> Option<Conversion> {
        let conversions = &mut self.group.as_mut()?.conversions;
        let index = conversions.iter().position(|(id, _)| *id == self.sessions[client].id)?;
        Some(conversions.swap_remove(index).1)
    }
}

#[doc(hidden)]
impl Engine {
    /// Whether a client has only logged in and asked for GROUP INFO. Its replies show no data, so they need no majority.
    pub fn is_only_inspecting(&self, client: SessionHandle) -> bool {
        self.sessions.get(client).is_some_and(|it| it.inspections == it.commands) && !self.tracking.is_on()
    }

    /// The number of sessions that count for `maxclients`.
    pub fn counted_clients(&self) -> usize {
        self.sessions.len() - self.group.as_ref().map_or(0, |state| state.links)
    }

    /// A link of another member keeps its session, as that of a replica does. So it ends with its user.
    pub fn begin_member_link(&mut self, client: SessionHandle) {
        self.unsubscribe_all(client);
        self.stop_tracking(client);
        self.stop_monitor(client);
        let (Some(state), session) = (&mut self.group, &mut self.sessions[client]) else { return };
        (session.role, state.links) = (ClientRole::Replica, state.links + 1);
        state.surplus.retain(|id| *id != session.id);
    }

    /// Ends the session of a link.
    pub fn end_member_link(&mut self, client: SessionHandle) {
        self.group.iter_mut().for_each(|state| state.links -= 1);
        self.disconnect(client);
    }

    /// Libraries that were told of this member as a replica learn its new role from a new connection. Sentinels close
    /// the clients of a promoted server, too.
    pub(super) fn close_replica_readers(&mut self, is_successor: bool) {
        let was_listed = is_successor
            && self.config.group.replica_reads
            && self.group.as_ref().is_some_and(|it| it.has_had_primary);
        for client in self.clients().into_iter().filter(|_| was_listed) {
            if !self.sessions[client].waiting && !self.is_only_inspecting(client) {
                self.end_after_handover(client);
            }
        }
    }

    /// Another primary is named. Many libraries keep a connection whatever errors it gives, so sentinels close
    /// connections after a switch. This does that for those that have wanted the primary here.
    pub(super) fn send_clients_to_primary(&mut self, directory: &Directory, now: Now) {
        let Some(state) = self.group.as_mut().filter(|_| directory.primary.is_some()) else { return };
        let own = directory.members.iter().find(|member| member.disk == directory.own).map(|it| &it.address);
        let closes = (std::mem::replace(&mut state.has_had_primary, true) || directory.epoch > 1)
            && !state.group.is_named_as_primary();
        if closes && directory.last_primary.as_ref().is_none_or(|last| own == Some(last)) {
            state.switched_at = Some(now.mono);
        }
        for client in self.clients() {
            if std::mem::take(&mut self.sessions[client].wants_primary) && closes {
                sometimes!("group: client is sent to the new primary");
                self.close_session(client, Closing::AfterReply);
            }
        }
    }
}
