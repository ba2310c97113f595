//! The steps of long reads, and which of them has to wait for memory.
//!
//! Small reads never wait. Large ones run side by side while they hold little together. Beyond that only the largest goes on,
//! so that it ends and frees its memory.

use seawall_base::protocol::reply::Version;

use super::LongRead;
use super::reading::{Limits, Reading, failure_in};
use crate::clients::session::{Closing, SessionHandle};
use crate::request::budget::room::SMALL_BYTES;
use crate::roles::shards::UNCOVERED;
use crate::{Engine, Failure};

const CLIENT_GONE: Failure =
    Failure::fixed("ERR The read was ended, because its client has closed the connection");
/// Large reads run side by side within this part of the budget, and of `maxmemory-clients`.
const SIDE_BY_SIDE_DIVISOR: usize = 8;

impl Engine {
    /// Takes a step of a client's long read. After the last, it adds the reply to `output` and returns true.
    pub fn step_long_read(&mut self, client: SessionHandle, output: &mut Vec<u8>) -> bool {
        let start = output.len();
        let is_complete = self.step_reading(client, self.sessions[client].version, output);
        if is_complete {
            self.count_long_read(client, &output[start..]);
        }
        is_complete
    }

    /// Whether the last step has done nothing, because others hold the memory.
    #[doc(hidden)]
    pub fn is_read_waiting(&self, client: SessionHandle) -> bool {
        self.sessions[client].reading.as_ref().is_some_and(|reading| reading.waits_since.is_some())
    }

    /// Ends the long read of a client that has gone. The following steps free it.
    #[doc(hidden)]
    pub fn abandon_read(&mut self, client: SessionHandle) {
        self.sessions[client].reading.iter_mut().for_each(|reading| reading.fail(&CLIENT_GONE));
    }

    /// Gives a client a long read whose request cannot be postponed any more.
    pub(crate) fn begin_reading(&mut self, client: SessionHandle, read: Box<dyn LongRead>) {
        self.keep_reading(client, Box::new(Reading::of(read)));
    }

    pub(super) fn keep_reading(&mut self, client: SessionHandle, mut reading: Box<Reading>) {
        reading.needs_all_slots = self.has_all_slots();
        self.drop_reading(client);
        self.sessions[client].reading = Some(reading);
        self.budget.readers.push(client);
        self.sessions.recount(client);
    }

    pub(crate) fn drop_reading(&mut self, client: SessionHandle) {
        if self.sessions[client].reading.take().is_some() {
            self.budget.readers.retain(|reader| *reader != client);
            self.sessions.recount(client);
            self.call_postponed();
        }
    }

    pub(super) fn limits_of_reads(&self) -> Limits {
        Limits { bytes: self.whole_budget_bytes(), slices: self.slices_max() }
    }

    pub(crate) fn step_reading(
        &mut self,
        client: SessionHandle,
        version: Version,
        output: &mut Vec<u8>,
    ) -> bool {
        if self.sessions[client].closing == Some(Closing::Now) {
            self.abandon_read(client);
        }
        match self.take_step(client, version) {
            Some(reply) if output.is_empty() => *output = reply,
            Some(reply) => output.extend_from_slice(&reply),
            None => {
                self.apply_client_limits(client);
                return false;
            }
        }
        self.drop_reading(client);
        true
    }

    fn take_step(&mut self, client: SessionHandle, version: Version) -> Option<Vec<u8>> {
        self.fail_if_replaced(client);
        if self.keeps_waiting(client) || self.read_waits_for_disk(client) {
            return None;
        }
        let (limits, begin) = (self.limits_of_reads(), (self.stopwatch)());
        self.sessions.note_transfer(client);
        let (stopwatch, borrowed) = (self.stopwatch, self.borrow_for_step(false, true));
        let session = &mut borrowed.sessions[client];
        let Some(reading) = &mut session.reading else { return Some(Vec::new()) };
        let reply = reading.step((borrowed.states, borrowed.data), version, limits);
        session.uncounted.iter_mut().for_each(|request| request.ran += stopwatch() - begin);
        match reading.has_ended {
            true => self.unpin(client.index()),
            false => self.fetch_wanted(client.index()),
        }
        reply
    }

    fn read_waits_for_disk(&mut self, client: SessionHandle) -> bool {
        let waits = self.waits_for_disk(client)
            && self.sessions[client].reading.as_ref().is_some_and(|it| !it.has_ended);
        if waits {
            // The client is not idle.
            self.sessions.note_transfer(client);
        }
        waits
    }

    /// Ends a read of a module's state if a load replaces that, or if keys that it needs have gone to another shard.
    fn fail_if_replaced(&mut self, client: SessionHandle) {
        let is_loading = self.persistence.loading().is_some() && !self.is_loading_beside();
        let has_all_slots = self.has_all_slots();
        let Some(reading) = &mut self.sessions[client].reading else { return };
        if reading.generation().is_some_and(|it| is_loading || it != self.states.generation) {
            reading.fail(&Failure::LOADING);
        } else if reading.generation().is_some() && reading.needs_all_slots && !has_all_slots {
            reading.fail(&UNCOVERED);
        }
    }

    /// A read of the present data must not see half of a script's writes.
    fn waits_for_script(&self, client: SessionHandle) -> bool {
        self.is_script_suspended()
            && self.sessions[client].reading.as_ref().is_some_and(|it| it.generation().is_some())
    }

    fn keeps_waiting(&mut self, client: SessionHandle) -> bool {
        let (now, waits) = (
            self.sessions.ticked_at,
            self.waits_for_reads(client) || self.waits_for_output(client) || self.waits_for_script(client),
        );
        let Some(reading) = &mut self.sessions[client].reading else { return false };
        reading.waits_since = (waits && !reading.has_ended).then(|| reading.waits_since.unwrap_or(now));
        let Some(since) = reading.waits_since else { return false };
        if self.has_waited_too_long(now - since) {
            self.sessions[client].reading.iter_mut().for_each(|reading| reading.fail(&Failure::OVER_TIME));
        }
        self.sessions.note_transfer(client);
        true
    }

    fn waits_for_reads(&self, client: SessionHandle) -> bool {
        let is_large = |reader: SessionHandle| self.sessions[reader].held().unfinished > SMALL_BYTES;
        let of_clients = Some(self.client_memory_limit() as usize).filter(|bytes| *bytes > 0);
        let share = self.whole_budget_bytes().min(of_clients.unwrap_or(usize::MAX)) / SIDE_BY_SIDE_DIVISOR;
        is_large(client)
            && self.sessions.room.held().unfinished > share
            && self.budget.readers.iter().max_by_key(|it| self.sessions[**it].held().unfinished)
                != Some(&client)
    }

    /// Whether a client's long read has taken what unsent replies have left.
    pub(crate) fn waits_for_output(&self, client: SessionHandle) -> bool {
        let room = &self.sessions.room;
        self.sessions[client].held().unfinished.min(room.whole()) > room.beside(room.held().unsent)
    }

    /// `client-output-buffer-limit` and `maxmemory-clients`.
    fn apply_client_limits(&mut self, client: SessionHandle) {
        self.sessions.recount(client);
        let (session, held) = (&self.sessions[client], self.sessions[client].held());
        let bytes = held.unsent + held.unfinished;
        if session.closing.is_none()
            && !self.close_if_over_hard_limit(client, bytes)
            && self.is_over_soft_limit(client, bytes)
        {
            self.close_over_limit(client, bytes);
        }
        self.evict_clients();
    }

    fn is_over_soft_limit(&mut self, client: SessionHandle, bytes: usize) -> bool {
        let (now, session) = (self.sessions.ticked_at, &mut self.sessions[client]);
        let limit = self.config.client_output_buffer_limits.of(session.class());
        let Some(reading) = &mut session.reading else { return false };
        reading.over_since =
            (1..bytes as u64).contains(&limit.soft_bytes).then(|| reading.over_since.unwrap_or(now));
        reading.over_since.is_some_and(|since| (now - since).as_secs() > limit.soft_seconds)
    }

    /// Counts the request whose reply this is.
    pub(crate) fn count_long_read(&mut self, client: SessionHandle, reply: &[u8]) {
        let Some(it) = self.sessions[client].uncounted.take() else { return };
        if let (Some(failure), Some(id)) = (failure_in(reply), it.prepared.command) {
            self.stats.commands[id as usize].failed += 1;
            self.count_failure(&failure);
        }
        self.count_answered(client, (it.request.request(), it.prepared), reply.len(), it.ran, it.began);
    }
}
