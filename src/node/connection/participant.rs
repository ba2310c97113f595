//! What a [round](super::rounds) asks of one connection.

use std::ops::ControlFlow;
use std::task::{Context, Poll, Waker};

use seawall_base::protocol::request::{Batch, Parser};
use seawall_base::{injected, tuned};
use seawall_engine::command::Flag;
use seawall_engine::session::Closing;
use seawall_engine::{Engine, Prepared};
use seawall_runtime::{Runtime, Stream};

use super::running::limits;
use super::{Connection, Event, Wake, Yielding};
use crate::gate::Gate;

/// A connection joins the rounds after this many turns in between those of others, without an event.
const TURNS_MIN: u8 = 16;

impl<R: Runtime> Connection<R> {
    /// With TLS the bytes of the socket are not those of the requests. An open transaction may have administrative commands.
    #[inline]
    pub(super) fn wants_rounds(&self) -> bool {
        !self.is_in_rounds
            && self.turns_among_others >= tuned!(TURNS_MIN, 1..=2)
            && !self.stream.is_encrypted()
            && self.stream.socket().is_ok()
            && self.shared.engine.borrow().sessions[self.client].transaction.is_none()
    }

    /// The job of a command such as REPLICAOF must begin before any other request runs. Only the connection's task can do that.
    #[inline]
    pub(super) fn needs_own_task(&self, engine: &Engine, requests: &[Prepared]) -> bool {
        self.is_in_rounds
            && requests.iter().filter_map(|it| it.command).any(|id| engine.table().row(id).has(Flag::Admin))
    }

    /// Whether the next thing to do is a read that begins with a request.
    #[inline]
    pub(super) fn is_readable(&self, waker: &Waker) -> bool {
        let has_other_work = self.ending || self.owed_garbage > 0 || self.yielding != Yielding::No;
        let is_ready = |socket: &R::Stream| socket.poll_readable(&mut Context::from_waker(waker)).is_ready();
        !has_other_work
            && self.input.is_empty()
            && self.large.is_none()
            && self.stream.socket().is_ok_and(is_ready)
    }

    /// Prefetches the bucket for the first request. Returns it with its database.
    #[inline]
    pub(super) fn prepare_first(
        &self,
        engine: &Engine,
        input: &[u8],
        batch: &mut Batch,
    ) -> Option<(usize, Prepared)> {
        Parser::default().parse(input, &limits(engine, self.client), 1, batch);
        let db = engine.sessions[self.client].db;
        (!batch.is_empty()).then(|| (db, engine.prepare(db, batch.request(0, input))))
    }

    /// Runs what was read for it. If an earlier request of the round forbids that, the input waits.
    #[inline]
    pub(super) fn take_input(&mut self, input: &[u8], cx: &mut Context<'_>) -> Option<Event> {
        let shared = self.shared.clone();
        if let ControlFlow::Break(event) = self.prepare_turn(cx) {
            (self.input, self.unparsed) = (input.to_vec(), true);
            self.received_bytes += input.len() as u64;
            self.note_traffic(input.len(), 0);
            return event;
        }
        let progress = self.run_read(input, &mut shared.scratch.borrow_mut(), cx);
        self.event_of(progress).map(|event| self.unless_gone(event, cx))
    }

    /// A client that has blocked and closed must get no element from a later request of the round.
    pub(super) fn unless_gone(&mut self, event: Event, cx: &mut Context<'_>) -> Event {
        if matches!(event, Event::Blocked) && self.poll_blocked(cx) == Poll::Ready(Some(Wake::Gone)) {
            self.shared.engine.borrow_mut().close_session(self.client, Closing::Now);
            self.shared.deliver();
            return Event::End;
        }
        event
    }

    /// The gate, if some output has passed it.
    #[inline]
    pub(super) fn gate_for_output(&mut self, cx: &mut Context<'_>) -> Option<Gate> {
        if self.shared.poll_mailbox(self.client, cx) {
            self.take_outbox();
        }
        if self.output.unsent() == 0 || self.closing() == Some(Closing::Now) {
            return None;
        }
        let mut gate = Gate::for_served_client(&self.shared);
        if injected!("round-skips-gate") {
            gate.position = gate.open_to;
        }
        (self.output.pass(gate) > 0 && self.next_write().is_some()).then_some(gate)
    }

    #[inline]
    pub(super) fn next_write(&self) -> Option<(&R::Stream, &[u8])> {
        Some((self.stream.socket().ok()?, self.output.passed_if_small()?))
    }

    /// The socket has taken so many bytes of [`Connection::next_write`].
    #[inline]
    pub(super) fn on_written(&mut self, bytes: usize, gate: Gate, cx: &mut Context<'_>) -> Option<Event> {
        match self.poll_flush_behind(bytes, gate, cx) {
            Poll::Ready(Err(e)) => Some(self.lost("writing to", &e)),
            _ => None,
        }
    }
}
