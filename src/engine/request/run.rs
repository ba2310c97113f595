//! How a client's request runs: through the gates and the handler, to its reply.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;

use super::admit::Admitted;
use super::running::{Running, Source};
use crate::clients::session::{ReplyMode, SessionHandle};
use crate::command::flow::Job;
use crate::command::flow::Stop;
use crate::host::requests::filter;
use crate::{Engine, Flow, Prepared};

impl Engine {
    /// Runs a client's request and appends its reply to `out`.
    pub fn run(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Flow {
        let changed = filter(self, Some(client), request);
        let (request, prepared) = changed
            .as_ref()
            .map_or((request, prepared), |it| (it.request(), self.prepare_at_once(it.request())));
        Flow::of(self.run_through_gates(client, &request, &prepared, out, now).0)
    }

    /// [`Engine::run`]. Also returns whether the gates have let the command run.
    #[inline(never)]
    pub(crate) fn run_through_gates(
        &mut self,
        client: SessionHandle,
        &request: &Request<'_>,
        &prepared: &Prepared,
        out: &mut Vec<u8>,
        now: Now,
    ) -> (Stop, bool) {
        let was_waiting = self.begin_request(client, now);
        let admitted = self.admit(client, request, prepared, now);
        if self.tracking.is_on() && !matches!(admitted, Ok(Admitted::Wait(_))) {
            // Keys that were evicted to make room are invalidated before the reply, which may depend on their absence.
            out.append(&mut std::mem::take(&mut self.sessions[client].outbox));
        }
        let (start, runs) = (out.len(), matches!(admitted, Ok(Admitted::Run(_))));
        let flow = match admitted {
            Ok(Admitted::Run(command)) => {
                let session = &mut self.sessions[client];
                session.last_command = command.name;
                let running = Running::new(client, prepared, session.version, Source::Client);
                self.execute_briefly(request, running, out, now)
            }
            Ok(Admitted::Queue(command)) => {
                self.sessions[client].last_command = command.name;
                self.count_not_run(client);
                self.queue(client, request, prepared, out);
                None
            }
            Ok(Admitted::Wait(until)) => {
                // It counts when it runs.
                self.uncounted = true;
                return (self.hold_back(client, was_waiting, until, now).into_stop(), false);
            }
            Err(failure) => self.refuse(client, (request, prepared), failure, out, now).into_stop(),
        };
        (self.end_request(client, flow, out, start), runs)
    }

    /// Returns whether the request has had to wait before.
    #[inline(always)]
    fn begin_request(&mut self, client: SessionHandle, now: Now) -> bool {
        self.uncounted = false;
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
        flow: Stop,
        out: &mut Vec<u8>,
        start: usize,
    ) -> Stop {
        let session = &self.sessions[client];
        let is_complete = flow.is_none()
            && session.reply_mode == ReplyMode::On
            && session.outbox.is_empty()
            && !self.tracking.is_on()
            && !self.has_flushed();
        if is_complete {
            return None;
        }
        self.complete_reply(client, Flow::of(flow), out, start).into_stop()
    }

    #[inline(never)]
    fn complete_reply(&mut self, client: SessionHandle, flow: Flow, out: &mut Vec<u8>, start: usize) -> Flow {
        if matches!(flow, Flow::Script | Flow::Paused(_)) {
            return flow;
        }
        let wanted = self.apply_reply_mode(client, out, start);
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
        self.hold_reply_of_flush(flow, out, start)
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
        self.gaps.left = None;
        let mode = &mut self.sessions[client].reply_mode;
        *mode = match *mode {
            ReplyMode::SkipNext => ReplyMode::Skip,
            ReplyMode::Skip => ReplyMode::On,
            mode => mode,
        };
    }
}
