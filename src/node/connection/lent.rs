//! A connection whose socket is lent to an I/O thread. Its task waits for the return.

use std::task::{Context, Poll};

use seawall_base::protocol::request::Parser;
use seawall_engine::Flow;
use seawall_engine::burst::Interruption;
use seawall_engine::session::Closing;
use seawall_runtime::Runtime;

use super::{Connection, Event};
use crate::gate;
use crate::io_thread::Leftovers;
use crate::lending::loans::Recall;

/// A connection is lent after this many plain turns in between those of others. A single client gains nothing
/// from an I/O thread.
const TURNS_MIN: u8 = 8;
/// Each move costs as much as several requests. So after a loan of fewer requests than this, it takes as many
/// turns.
const TURNS_MAX: u8 = 250;

impl<R: Runtime> Connection<R> {
    /// Notes that requests have run, or messages have come.
    #[inline]
    pub(super) fn count_turn(&mut self, follows_other: bool) {
        self.turns_among_others = self.turns_among_others.saturating_add(follows_other.into());
        let engine = self.shared.engine.borrow();
        if engine.io_threads.active > 0 {
            let weight =
                if engine.config.io_threads_always_active { TURNS_MAX } else { follows_other.into() };
            self.plain_turns = self.plain_turns.saturating_add(weight);
        }
    }

    /// Whether the connection is to be lent now, before it reads.
    #[inline]
    pub(super) fn wants_thread(&mut self) -> bool {
        if self.plain_turns < TURNS_MIN
            || self.was_loan_short && self.plain_turns < TURNS_MAX
            || !self.is_plain()
        {
            return false;
        }
        self.plain_turns = 0;
        self.shared.loans.borrow().thread_for(self.client).is_some()
    }

    /// An open transaction may have commands that an I/O thread would not take.
    fn is_plain(&self) -> bool {
        let engine = self.shared.engine.borrow();
        let session = &engine.sessions[self.client];
        let is_empty = self.input.is_empty() && self.large.is_none() && self.output.unsent() == 0;
        let is_calm =
            !engine.shutdown.is_under_way() && !gate::spares_readers(&engine) && !engine.holds_messages();
        is_empty
            && is_calm
            && session.user.is_some()
            && session.transaction.is_none()
            && session.outbox.is_empty()
            && session.closing.is_none()
    }

    /// Lends the socket until it is recalled. Returns what its last request has left to do.
    pub async fn stay_lent(&mut self) -> Option<Event> {
        // If it comes from a round, other tasks have run since it was chosen.
        let thread = self.shared.loans.borrow().thread_for(self.client).filter(|_| self.is_plain())?;
        let before = self.commands();
        self.lend(thread);
        let recall = std::future::poll_fn(|cx| self.poll_return(cx)).await;
        self.was_loan_short = self.commands() - before < TURNS_MAX.into();
        let event = self.take_back(recall).await;
        self.shared.loans.borrow_mut().end(self.client);
        self.shared.engine.borrow_mut().note_returned(self.client);
        // Messages that have come since the recall are still in the outbox.
        self.shared.wake(self.client);
        event
    }

    /// Limits apply only to what the socket does not take.
    async fn take_back(&mut self, Recall { leftovers, diverted, interruption }: Recall) -> Option<Event> {
        self.shared.engine.borrow_mut().close_share(self.client);
        self.take_over(*leftovers?, diverted);
        let event = interruption.and_then(|interruption| self.resume(interruption));
        // The event loop has to find out that the socket is writable.
        R::yield_now().await;
        self.send_at_once().await;
        self.note_traffic(self.input.len(), 0);
        // The recall may have waited at the gate.
        self.look_for_close().await;
        event
    }

    fn commands(&self) -> u64 {
        self.shared.engine.borrow().sessions[self.client].commands
    }

    fn lend(&mut self, thread: usize) {
        self.note_traffic(0, 0);
        self.shared.engine.borrow_mut().note_lent(self.client, thread);
        self.shared.loans.borrow_mut().lend(self.client, self.stream.detach::<R>(), thread);
    }

    fn poll_return(&mut self, cx: &mut Context<'_>) -> Poll<Recall> {
        self.shared.poll_mailbox(self.client, cx);
        if self.shared.engine.borrow().io_threads.faults.ends_early && self.closing().is_some() {
            self.shared.loans.borrow_mut().recall(self.client);
            return Poll::Ready(Recall::default());
        }
        self.shared.loans.borrow_mut().take_back(self.client).map_or(Poll::Pending, Poll::Ready)
    }

    fn take_over(&mut self, Leftovers { wire, input, mut unsent, has_ended }: Leftovers, diverted: Vec<u8>) {
        if self.shared.engine.borrow().io_threads.faults.drops_unsent {
            unsent.clear();
        }
        unsent.extend(diverted);
        self.recount(input.len() as u64, unsent.len() as u64);
        self.stream = wire.attach::<R>();
        self.parser = Parser::default();
        self.ending = has_ended;
        self.unparsed = !input.is_empty();
        self.input = input;
        self.output.push(unsent);
    }

    /// The engine has counted input when it ran, and output when it was made.
    fn recount(&mut self, input_bytes: u64, unsent_bytes: u64) {
        let mut engine = self.shared.engine.borrow_mut();
        let traffic = engine.sessions[self.client].traffic;
        self.received_bytes = traffic.received_bytes + input_bytes;
        self.output.sent_bytes = traffic.sent_bytes - unsent_bytes;
        engine.stats.total_net_output_bytes =
            engine.stats.total_net_output_bytes.saturating_sub(unsent_bytes);
    }

    /// A request that had to wait is still in the input, and is simply tried again.
    fn resume(&mut self, Interruption { flow, replies, gaps, owed_garbage }: Interruption) -> Option<Event> {
        if gaps.is_empty() {
            self.output.push(replies)
        } else {
            self.push_with_gaps(&replies, gaps)
        }
        self.owed_garbage += owed_garbage;
        self.ending |= flow == Flow::Close;
        Event::of(flow).filter(|event| !matches!(event, Event::Paused(_)))
    }

    /// Ready when no connection that has to be closed is still in an I/O thread. The reply to CLIENT KILL
    /// waits for that.
    #[cold]
    pub(super) fn poll_killed(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let (engine, mut loans) = (self.shared.engine.borrow(), self.shared.loans.borrow_mut());
        self.has_killed = loans.clients().any(|client| engine.sessions[client].closing == Some(Closing::Now));
        if self.has_killed {
            loans.watchers.push(cx.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(())
    }
}
