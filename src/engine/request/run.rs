//! How a client's request runs: through the gates and the handler, to its reply.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;

use super::admit::Admitted;
use super::executed::{Count, Executed, Rest};
use super::running::{Running, Source};
use crate::clients::session::{ReplyMode, SessionHandle};
use crate::command::flow::Job;
use crate::{Engine, Flow, Prepared};

impl Engine {
    /// Runs a client's request, and appends its reply to `out`. Also returns whether the gates have let the command run.
    #[inline(never)]
    pub(crate) fn run_through_gates(
        &mut self,
        client: SessionHandle,
        &request: &Request<'_>,
        &prepared: &Prepared,
        out: &mut Vec<u8>,
        now: Now,
    ) -> (Executed, bool) {
        let was_waiting = self.begin_request(client, now);
        let admitted = self.admit(client, request, prepared, now);
        if self.tracking.is_on() && !matches!(admitted, Ok(Admitted::Wait(_))) {
            // Keys that were evicted to make room are invalidated before the reply, which may depend on their absence.
            out.append(&mut std::mem::take(&mut self.sessions[client].outbox));
        }
        let (start, runs) = (out.len(), matches!(admitted, Ok(Admitted::Run(_))));
        let executed = match admitted {
            Ok(Admitted::Run(command)) => {
                let session = &mut self.sessions[client];
                session.last_command = command.name;
                let running = Running::new(client, prepared, session.version, Source::Client);
                self.execute(request, running, out, now)
            }
            Ok(Admitted::Queue(command)) => {
                self.sessions[client].last_command = command.name;
                self.count_not_run(client);
                let argument = self.queue(client, request, prepared, out);
                Executed { count: Count::Later, rest: Rest { argument, ..Rest::of(Flow::Continue) }.boxed() }
            }
            Ok(Admitted::Wait(until)) => {
                return (Executed::new(Count::Later, self.hold_back(client, was_waiting, until, now)), false);
            }
            Err(failure) => {
                Executed::new(Count::REFUSED, self.refuse(client, (request, prepared), failure, out, now))
            }
        };
        (self.end_request(client, executed, out, start), runs)
    }

    /// Returns whether the request has had to wait before.
    #[inline(always)]
    fn begin_request(&mut self, client: SessionHandle, now: Now) -> bool {
        let session = &mut self.sessions[client];
        session.active = now;
        session.commands += 1;
        std::mem::take(&mut session.waiting)
    }

    /// Must be called when a request has run, was queued or was refused. Its reply begins at `start`.
    #[inline(always)]
    pub(crate) fn end_request(
        &mut self,
        client: SessionHandle,
        mut executed: Executed,
        out: &mut Vec<u8>,
        start: usize,
    ) -> Executed {
        let session = &self.sessions[client];
        let is_complete = executed.rest.is_none()
            && session.reply_mode == ReplyMode::On
            && session.outbox.is_empty()
            && !self.tracking.is_on()
            && !self.has_flushed();
        if !is_complete {
            executed.rest = self.complete_reply(client, executed.rest, out, start);
        }
        executed
    }

    /// Drops an unwanted reply, and adds the messages that the command has sent to its own client.
    #[inline(never)]
    fn complete_reply(
        &mut self,
        client: SessionHandle,
        rest: Option<Box<Rest>>,
        out: &mut Vec<u8>,
        start: usize,
    ) -> Option<Box<Rest>> {
        if rest.as_ref().is_some_and(|rest| matches!(rest.flow, Flow::Script | Flow::Paused(_))) {
            return rest;
        }
        let Rest { flow, mut gaps, argument } = rest.map_or(Rest::of(Flow::Continue), |rest| *rest);
        let wanted = self.apply_reply_mode(client, out, start);
        if !wanted {
            gaps = None;
        }
        if self.tracking.is_on() {
            self.tracked_request_ended(client);
        }
        // What the command has sent to its own client follows the reply.
        let mut messages = std::mem::take(&mut self.sessions[client].outbox);
        let flow = match flow {
            Flow::Job(job) if !wanted => Flow::SilentJob(job),
            // The job completes the reply, which may be an array that has begun.
            Flow::Job(job) if !messages.is_empty() => {
                Flow::Job(Job::Several(vec![(job, std::mem::take(&mut messages))]))
            }
            Flow::Blocked => {
                if let Some(blocked) = &mut self.sessions[client].blocked {
                    blocked.silent = !wanted;
                }
                flow
            }
            flow => flow,
        };
        out.extend_from_slice(&messages);
        Rest { flow: self.hold_reply_of_flush(flow, out, start), gaps, argument }.boxed()
    }

    /// Applies CLIENT REPLY after a command. True if the reply is wanted.
    #[inline(always)]
    pub(crate) fn apply_reply_mode(
        &mut self,
        client: SessionHandle,
        out: &mut Vec<u8>,
        start: usize,
    ) -> bool {
        let is_wanted = self.sessions[client].reply_mode == ReplyMode::On;
        if !is_wanted {
            self.drop_reply(client, out, start);
        }
        is_wanted
    }

    /// Removes an unwanted reply and updates the mode, as Redis does.
    #[cold]
    fn drop_reply(&mut self, client: SessionHandle, out: &mut Vec<u8>, start: usize) {
        out.truncate(start);
        let mode = &mut self.sessions[client].reply_mode;
        *mode = match *mode {
            ReplyMode::SkipNext => ReplyMode::Skip,
            ReplyMode::Skip => ReplyMode::On,
            mode => mode,
        };
    }
}
