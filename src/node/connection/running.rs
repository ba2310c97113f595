//! Parses requests, and runs them one after the other.

use std::io;
use std::task::Context;

use seawall_base::protocol::request::{Limits, Parser};
use seawall_base::tuned;
use seawall_engine::proxy::Forwarding;
use seawall_engine::session::SessionHandle;
use seawall_engine::{Engine, Flow, Job, Requests, Rest};
use seawall_runtime::Runtime;
use tracing::debug;

use super::reading::ROOM_BYTES_MAX;
use super::{Connection, Event, Progress};
use crate::clock::laps;
use crate::scratch::{READ_BYTES, Scratch};

/// After this many bytes of replies, they are sent and other tasks run before more requests do.
const OUTPUT_BURST_BYTES: usize = 1024 * 1024;
/// Maximum number of requests that are parsed and looked up together.
const BATCH_MAX: usize = 256;
/// The rest of the input is moved after each turn. So that this takes linear time, a turn runs at least this part of it.
const TURN_DIVISOR: usize = 32;

pub(super) fn output_burst_bytes() -> usize {
    tuned!(OUTPUT_BURST_BYTES, 64..=1024)
}

/// At a sentinel each batch of votes waits for a save, so elections take too long with small ones.
fn batch_max(engine: &Engine) -> usize {
    if engine.sentinel.is_some() { BATCH_MAX } else { tuned!(BATCH_MAX, 1..=4) }
}

impl<R: Runtime> Connection<R> {
    /// Runs the requests in `input` that have waited for the end of a pause or job.
    pub(super) fn run_input(&mut self, cx: &mut Context<'_>) -> io::Result<Progress> {
        let shared = self.shared.clone();
        let mut scratch = shared.scratch.borrow_mut();
        let progress = self.run_kept(&mut scratch);
        self.after_run(&mut scratch, 0, &progress, cx)?;
        Ok(progress)
    }

    pub(super) fn run_kept(&mut self, scratch: &mut Scratch) -> Progress {
        let mut input = std::mem::take(&mut self.input);
        let shared = self.shared.clone();
        shared.engine.borrow_mut().offer_argument(&input, self.copy.take());
        let (consumed, progress) = self.run(&input, scratch);
        let mut engine = shared.engine.borrow_mut();
        let copy = engine.withdraw_argument();
        if let Some(argument) = scratch.wanted_argument.take() {
            self.input = input[consumed..].to_vec();
            let Engine { keyspace, sessions, .. } = &mut *engine;
            argument.give(keyspace, sessions, input, copy);
        } else if consumed == input.len() {
            // Idle connections hold no buffers.
            self.input = Vec::new();
        } else {
            if consumed == 0 && self.unparsed && self.parser.keep_first(&scratch.batch, &input) {
                self.copy = copy;
            }
            input.drain(..consumed);
            if input.capacity() > ROOM_BYTES_MAX {
                input.shrink_to(2 * input.len());
            }
            self.input = input;
        }
        drop(engine);
        self.begin_large();
        progress
    }

    /// Parses and runs the complete requests in `input`. Returns how many bytes were used, and how it ended.
    pub(super) fn run(&mut self, input: &[u8], scratch: &mut Scratch) -> (usize, Progress) {
        let mut consumed = 0;
        let shared = self.shared.clone();
        let mut engine = shared.engine.borrow_mut();
        loop {
            let limits = limits(&engine, self.client);
            // A request that authenticates changes the limits for the next one. Those of a client that has left are checked singly.
            let batch_max = if limits.authenticated && !self.has_left { batch_max(&engine) } else { 1 };
            let rest = &input[consumed..];
            let parsed = self.parser.parse(rest, &limits, batch_max, &mut scratch.batch);
            if self.link.is_none() {
                seawall_engine::fill_gaps_behind(&mut engine, self.output.unsent() > 0);
            }
            let stopped = self.run_batch(&mut engine, rest, scratch);
            engine.fill_gaps(false);
            if let Some((stopped_at, progress)) = stopped {
                // The parser is ahead of the requests that ran. The others will be parsed again.
                self.parser = Parser::default();
                consumed += stopped_at;
                self.unparsed = consumed < input.len();
                return (consumed, progress);
            }
            consumed += parsed.consumed;
            if let Some(error) = parsed.error {
                debug!("Protocol error from client: {error}");
                self.write_protocol_error(&mut engine, error, &mut scratch.output);
                self.ending = true;
            }
            if self.ending {
                return (input.len(), Progress::Done);
            }
            if scratch.batch.len() < batch_max {
                break;
            }
            // Much input piles up while a request waits.
            if consumed >= READ_BYTES.max(input.len() / TURN_DIVISOR) && consumed < input.len() {
                (self.parser, self.unparsed) = (Parser::default(), true);
                self.yield_if(true);
                return (consumed, Progress::Done);
            }
        }
        // As in Redis, complete arguments of an incomplete request do not count towards `client-query-buffer-limit`.
        // They still take memory, and nothing else bounds their number.
        let pending = input.len() - consumed;
        let unusable = pending - self.parser.finished_bytes();
        if self.is_too_long(&engine, unusable) || self.endangers_process(&engine, pending) {
            self.refuse_long_input(&mut engine, pending, &input[consumed..]);
        }
        (consumed, Progress::Done)
    }

    /// Runs the parsed requests. If one of them stops the batch, returns how many bytes of the input were
    /// used, and why it stopped.
    fn run_batch(
        &mut self,
        engine: &mut Engine,
        input: &[u8],
        scratch: &mut Scratch,
    ) -> Option<(usize, Progress)> {
        let Scratch { batch, prepared, output, .. } = scratch;
        engine.prepare_all(engine.sessions[self.client].db, batch, input, prepared);
        if self.has_left && prepared.first().is_some_and(|it| engine.is_blocking_write(self.client, it)) {
            // It could take an element that was pushed after the client had left.
            self.ending = true;
            return None;
        }
        if self.needs_own_task(engine, prepared) {
            return Some((batch.start(0), Progress::Stopped(Event::Administration)));
        }
        let mut laps = laps::<R>();
        let requests =
            Requests { batch, input, prepared, range: 0..batch.len(), out_bytes_max: output_burst_bytes() };
        let (index, rest) = match self.link {
            Some(_) => Forwarding::of(engine, self.client)?.run(requests, output, &mut laps)?,
            None => engine.run_pipeline(self.client, requests, output, &mut laps)?,
        };
        match rest.flow {
            Flow::Job(job @ Job::SentinelSaved(..)) => {
                Some(self.run_votes(engine, input, scratch, (index, job), &mut laps))
            }
            // The request runs again after the pause, so its bytes are not used up.
            Flow::Paused(until) => Some((batch.start(index), Progress::Stopped(Event::Paused(until)))),
            // The caller drops the rest of the input.
            Flow::Close => {
                self.take_rest(engine, scratch, index, rest);
                None
            }
            _ => {
                let event = self.take_rest(engine, scratch, index, rest);
                Some((scratch.batch.end(index), event.map_or(Progress::Done, Progress::Stopped)))
            }
        }
    }

    /// Takes over what the request with this index has left. Returns the event that it causes, if any.
    pub(super) fn take_rest(
        &mut self,
        engine: &mut Engine,
        scratch: &mut Scratch,
        index: usize,
        mut rest: Rest,
    ) -> Option<Event> {
        let unsent = self.output.unsent() + scratch.output.len() + rest.gap_bytes();
        (scratch.gaps, scratch.wanted_argument) = (rest.take_gaps(), rest.argument);
        self.ending |= rest.flow == Flow::Close;
        let event = match rest.flow {
            Flow::Continue => self.pause_for_output(engine, unsent, index + 1 < scratch.batch.len()),
            flow => Event::of(flow),
        };
        if matches!(event, Some(Event::End)) {
            scratch.output.clear();
            scratch.gaps.clear();
            self.output.clear();
        }
        event
    }

    /// Called when there are many replies. Ends the connection if the `unsent` bytes exceed the limit, and otherwise lets
    /// other tasks run.
    fn pause_for_output(&mut self, engine: &mut Engine, unsent: usize, has_more: bool) -> Option<Event> {
        self.yield_if(has_more);
        engine.close_if_over_hard_limit(self.client, unsent).then_some(Event::End)
    }
}

pub(super) fn limits(engine: &Engine, client: SessionHandle) -> Limits {
    Limits {
        bulk_bytes_max: engine.config.proto_max_bulk_len_bytes as usize,
        authenticated: !engine.must_authenticate(&engine.sessions[client]),
    }
}
