//! How a handler begins a long read.

use std::time::Duration;

use seawall_base::sometimes;

use super::LongRead;
use super::reading::{Limits, Reading, Uncounted, failure_in};
use super::steps::{OfState, Steps};
use crate::request::budget::queues::Need;
use crate::request::budget::room::SMALL_BYTES;
use crate::state::StateRead;
use crate::{Call, Flow, Job, Prepared};

impl Call<'_> {
    /// Answers by a read that may take many steps, or by an error if it exceeds the budget. The handler must not have
    /// written a reply, and may be called again if the read has to wait. In a transaction or a script all steps are taken at once.
    pub fn read_in_slices(&mut self, read: impl LongRead + 'static) {
        self.begin_read(read);
    }

    /// [`Call::read_in_slices`] for a read of the module's state.
    #[doc(hidden)]
    pub fn read_state(&mut self, read: impl StateRead + 'static) {
        self.engine.states.time = (self.stamp_ms(), self.now.mono);
        let (db, generation) = (self.engine.states.chosen_db, self.engine.states.generation);
        self.begin_read(OfState { read, db, generation });
    }

    fn begin_read(&mut self, read: impl Steps + 'static) {
        let mut reading = Reading::of(read);
        // What the handler has written before may have been cut.
        if self.reply.missing_bytes() == 0 && !self.answer_at_once(&mut reading) {
            self.go_on_in_slices(Box::new(reading));
        }
    }

    /// Lets other clients run before this one's next request.
    #[doc(hidden)]
    pub fn end_turn(&mut self) {
        if self.flow.is_none() && !self.is_nested() && !self.is_applying() {
            self.then(Flow::Job(Job::LongRead));
        }
    }

    /// Takes the first step, or all if the command cannot wait. True if it is answered.
    fn answer_at_once(&mut self, reading: &mut Reading) -> bool {
        // A node runs its own part of a query to all shards as a nested command, but can wait for it.
        let is_nested = self.is_nested() && self.session().asking.is_none();
        let reply = match is_nested || self.is_applying() || self.is_retried() {
            true => Some(self.take_all_steps(reading)),
            false => self.take_step(reading, self.engine.limits_of_reads(), true),
        };
        reply.map(|reply| self.answer_with(reply)).is_some()
    }

    fn take_step(&mut self, reading: &mut Reading, limits: Limits, may_wait: bool) -> Option<Vec<u8>> {
        let borrowed = self.engine.borrow_for_step(false, may_wait);
        reading.step((borrowed.states, borrowed.data), self.reply.version(), limits)
    }

    /// The reads of a transaction share its time. A script can be interrupted after each.
    fn take_all_steps(&mut self, reading: &mut Reading) -> Vec<u8> {
        let is_shared = self.is_nested() && !self.engine.scripts.is_calling;
        let spent = if is_shared { self.engine.budget.slices_at_once } else { 0 };
        let bytes = self.budget_bytes().min(usize::MAX / 2);
        let limits = Limits { bytes, slices: self.budget_slices().saturating_sub(spent) };
        loop {
            if let Some(reply) = self.take_step(reading, limits, false) {
                self.engine.budget.slices_at_once += reading.slices.saturating_sub(1);
                return reply;
            }
        }
    }

    fn answer_with(&mut self, reply: Vec<u8>) {
        if let Some(failure) = failure_in(&reply) {
            self.note_failed();
            self.engine.count_failure(&failure);
        }
        if self.reply.position() == 0 && (SMALL_BYTES..self.reply.room_bytes()).contains(&reply.len()) {
            *self.reply.out() = reply;
        } else {
            self.reply.raw(&reply);
        }
    }

    fn go_on_in_slices(&mut self, reading: Box<Reading>) {
        // The read that asks has a place on its own node. Two nodes must not wait for each other's places.
        let is_part = reading.generation().is_some() && self.is_asked_by_shard();
        if !is_part && self.may_be_postponed() && !self.engine.has_place_for(self.client) {
            return self.postpone(Need::Place);
        }
        sometimes!("long read: goes on in slices");
        self.engine.keep_reading(self.client, reading);
        self.engine.fetch_wanted(self.client.index());
        if !self.is_nested() {
            self.count_later();
        }
        self.then(Flow::Job(Job::LongRead));
    }

    /// Lets the request count in the statistics when its long read has ended.
    pub(crate) fn count_later(&mut self) {
        let prepared = Prepared { command: Some(self.command), key: self.hashed.1 };
        let uncounted =
            Uncounted { request: self.request.to_owned(), prepared, began: self.now, ran: Duration::ZERO };
        self.session().uncounted = Some(Box::new(uncounted));
        self.is_counted_later = true;
    }
}
