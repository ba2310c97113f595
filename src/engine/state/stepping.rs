//! Gives a module's state its steps and its notes, and propagates their effects.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_ha::proxy;

use super::contract::{Authority, Effect, ModuleState, Turn, Urgency};
use super::data::Data;
use super::fetching::end_cancelled_wait;
use super::holder::States;
use super::room::room;
use crate::activity::Activity;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::access::shared::applying as users;
use crate::clients::session::{SessionHandle, Sessions};
use crate::flex::STATE_WAITER;
use crate::roles::regions::event::Cause;
use crate::roles::regions::pending::{has_pending, update_all, update_key, update_some};
use crate::roles::regions::writing::propagate_removal;
use crate::roles::replication::following::Writer;
use crate::roles::transfer::state::hidden;
use crate::{Class, Engine, Routes};

/// The parts of the engine that a step borrows.
pub(crate) struct Borrowed<'a> {
    pub states: &'a mut States,
    pub data: Data<'a>,
    pub sessions: &'a mut Sessions,
}

#[doc(hidden)]
impl Engine {
    /// The states of all databases as one.
    pub fn state(&self) -> &dyn ModuleState {
        self.states.live()
    }

    /// Whether there may be a state that is not empty.
    #[inline]
    pub fn has_state(&self) -> bool {
        self.states.is_active
    }

    /// Whether writers have to take steps before they go on.
    #[inline]
    pub fn is_state_behind(&self) -> bool {
        self.states.status().is_behind
    }

    /// Whether there may be new work for the background since the last call.
    #[inline]
    pub fn take_state_turn(&mut self) -> bool {
        self.states.wants_turn && std::mem::take(&mut self.states.wants_turn) && self.states.status().has_work
    }

    /// Sets the time for the next steps of long reads.
    pub fn set_state_time(&mut self, now: Now) {
        self.states.time = (now.wall.millis(), now.mono);
    }

    /// With `is_load`, the data are those that are being loaded. With `may_wait`, [`Engine::fetch_wanted`] should follow.
    pub(crate) fn borrow_for_step(&mut self, is_load: bool, may_wait: bool) -> Borrowed<'_> {
        let keyspace = self.following.incoming.as_ref().filter(|_| is_load).unwrap_or(&self.keyspace);
        let (now_ms, monotonic) = self.states.time;
        let routes = Routes::of(self.cluster.as_deref(), &self.strong, self.group.as_deref());
        let wanted = self.flex.as_ref().map(|flex| flex.wanted.emptied()).filter(|_| may_wait);
        let (config, hidden, room) = (&self.config, hidden!(self), room(self));
        let data = Data { keyspace, db: 0, config, hidden, routes, now_ms, monotonic, room, wanted };
        Borrowed { states: &mut self.states, data, sessions: &mut self.sessions }
    }

    pub(super) fn state_at(&mut self, is_load: bool, now: Now) -> (&mut dyn ModuleState, Data<'_>) {
        self.state_for_step(is_load, false, now)
    }

    fn state_for_step(
        &mut self,
        is_load: bool,
        may_wait: bool,
        now: Now,
    ) -> (&mut dyn ModuleState, Data<'_>) {
        self.set_state_time(now);
        let Borrowed { states, data, .. } = self.borrow_for_step(is_load, may_wait);
        (if is_load { states.loading_mut() } else { states.live_mut() }, data)
    }

    /// Takes a step of the state's work. True if more of this urgency can be done.
    pub fn step_state(&mut self, urgency: Urgency, now: Now) -> bool {
        if !self.states.is_active || urgency == Urgency::Background && self.state_waits_for_disk() {
            return false;
        }
        let mut turn = Turn { urgency, authority: self.authority(now), effects: Vec::new() };
        let mut has_more = self.take_turn(&mut turn, now);
        debug_assert!(turn.effects.is_empty() || turn.authority == Authority::Primary);
        if urgency == Urgency::Background {
            has_more |= self.states.free_step();
            self.states.wants_turn = false;
            self.states.rest_if_empty();
        }
        turn.effects.into_iter().for_each(|effect| self.carry_out(effect, now));
        has_more
    }

    /// The keys of writers, and those of a load beside the data, have just been written. So these steps fetch nothing.
    fn take_turn(&mut self, turn: &mut Turn, now: Now) -> bool {
        let is_load = turn.urgency == Urgency::Load;
        let may_wait = turn.urgency == Urgency::Background || is_load && self.following.incoming.is_none();
        let may_wait = may_wait && !end_cancelled_wait(self);
        let (state, data) = self.state_for_step(is_load, may_wait, now);
        let has_more = state.step(data, turn);
        self.fetch_wanted(STATE_WAITER);
        self.unpin_changed();
        if may_wait && !has_more {
            self.unpin(STATE_WAITER);
        }
        has_more
    }

    fn authority(&self, now: Now) -> Authority {
        match self.stream_writer() {
            _ if !self.may_run(Activity::ActiveExpiry, now.mono) => Authority::Held,
            Writer::Redis(_) | Writer::Valkey => Authority::ForeignReplica,
            _ if self.replication.is_replica() => Authority::Replica,
            _ if self.replication.holds_writers() || self.transfer.frozen().is_some() => Authority::Held,
            // A note must stand for the same data at each replica, and those update pending keys at other times.
            _ if has_pending(self) => Authority::Held,
            _ => Authority::Primary,
        }
    }

    fn carry_out(&mut self, effect: Effect, now: Now) {
        in_batch(self, Origin::Module, now, |engine| match effect {
            Effect::Note(note) => engine.propagate_note(&note),
            Effect::Delete(db, key) => _ = engine.delete_for_state(db, &key, None),
            Effect::Command(words) => {
                engine.changes += 1;
                engine.effects.push(0, &words.iter().map(Vec::as_slice).collect::<Vec<_>>());
            }
        });
    }

    pub(crate) fn propagate_note(&mut self, note: &[u8]) {
        self.effects.push(self.effects.selected().unwrap_or(0), &[b"PING", note]);
    }

    pub(super) fn delete_for_state(&mut self, db: usize, name: &[u8], by: Option<SessionHandle>) -> bool {
        let key = self.keyspace.hasher().key(name);
        update_key(self, db, &key);
        let Some(removed) = self.keyspace.databases[db].remove(&key) else { return false };
        self.discard(removed);
        self.changes += 1;
        self.key_changed(db, &key, by);
        self.key_event(db, Class::Generic, "del", &key);
        propagate_removal(self, (db, &key), b"DEL", Cause::Index);
        true
    }

    /// Does a slice of the work that precedes a command of the AOF or the primary. True if it can be applied without
    /// holding up clients. Otherwise the session that applies it may wait for the disk.
    #[cold]
    pub fn prepare_state_for(&mut self, client: SessionHandle, request: Request<'_>, now: Now) -> bool {
        if let Some(note) =
            note_in(request).filter(|note| !crate::feed::is_note(note) && !proxy::is_note(note))
        {
            if update_some(self) {
                return false;
            }
            let (state, data) = self.state_for_step(false, true, now);
            let is_prepared = state.prepare_note(note, data);
            self.fetch_wanted(client.index());
            return is_prepared;
        }
        !self.is_state_behind() || !self.step_state(Urgency::Writer, now)
    }

    /// Applies a command of the AOF or the primary if it is a note, and passes it on to this node's AOF.
    #[inline]
    pub(crate) fn apply_if_note(&mut self, request: Request<'_>, now: Now) -> bool {
        note_in(request).is_some_and(|note| self.apply_note(note, now))
    }

    #[cold]
    pub(crate) fn apply_note(&mut self, note: &[u8], now: Now) -> bool {
        // A group's log is not made of the effects of its followers, so these notes are not passed on.
        if crate::roles::proxy::upkeep::apply_note(self, note) {
            return true;
        }
        let is_own = crate::feed::hooks::apply_note(self, note) || users::apply_note(self, note) || {
            update_all(self);
            let (state, data) = self.state_at(false, now);
            while !state.prepare_note(note, data) {}
            state.apply_note(note, data)
        };
        if is_own {
            self.propagate_note(note);
        }
        is_own
    }
}

#[inline]
fn note_in<'a>(request: Request<'a>) -> Option<&'a [u8]> {
    (request.len() == 2 && request.name() == b"PING").then(|| request.arg(1))
}
