//! Passes a client's request through the gates, which may refuse, delay or queue it.

use seawall_base::injected;
use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};

use super::gates::{self, Candidate, Place, Verdict};
use crate::clients::session::SessionHandle;
use crate::command::Command;
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::{Engine, Failure, Flow, Prepared};

/// The outcome of the gates for a request that was not refused.
pub(crate) enum Admitted {
    Run(&'static Command),
    Queue(&'static Command),
    Wait(Monotonic),
}

impl Engine {
    /// Passes a request that has arrived through all gates.
    #[inline(always)]
    pub(crate) fn admit(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        now: Now,
    ) -> Result<Admitted, Failure> {
        let row = gates::resolve(&self.table, prepared, request)?;
        let (command, mut candidate) = (row.command, Candidate::new(client, row, (request, prepared), now));
        let admission = candidate.at(self);
        let is_queued = admission.is_queued();
        candidate.intent = self.intent(&admission);
        let verdict = match injected!("flex-gates-not-passed-again") && self.has_waited_for_disk(client) {
            true => crate::flex::gate::wait_for_values(self, candidate, Place::Arrival),
            false => self.pass_gates(candidate, Place::Arrival),
        };
        match verdict {
            Verdict::Pass if is_queued => Ok(Admitted::Queue(command)),
            Verdict::Pass => Ok(Admitted::Run(command)),
            Verdict::Wait(until) => Ok(Admitted::Wait(until)),
            Verdict::Refuse(failure) => Err(failure),
        }
    }

    /// Makes a client wait with its request.
    #[cold]
    pub(crate) fn hold_back(
        &mut self,
        client: SessionHandle,
        was_waiting: bool,
        until: Monotonic,
        now: Now,
    ) -> Flow {
        // If another gate delays it now, it keeps no pins.
        self.flex
            .iter_mut()
            .filter(|flex| !flex.is_waiting(client) && until > now.mono)
            .for_each(|flex| _ = flex.release(client));
        if self.budget.queues.is_woken(client) {
            // Its turn for the budget has come, but another gate delays it.
            self.leave_queue(client);
        }
        let session = &mut self.sessions[client];
        session.commands -= 1;
        session.waiting = true;
        if !was_waiting {
            session.waiting_since = now.mono;
            self.sessions.last_place += 1;
            self.sessions[client].place_in_line = self.sessions.last_place;
        }
        if self.observation.spans.is_on {
            self.trace_delay(client, now);
        }
        Flow::Paused(until)
    }

    /// Answers a request that a gate has refused.
    #[cold]
    pub(crate) fn refuse(
        &mut self,
        client: SessionHandle,
        (request, prepared): (Request<'_>, Prepared),
        failure: Failure,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Flow {
        if prepared.command.is_none() && gates::is_http(request) {
            tracing::warn!(
                "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to \
                 Redis. This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise \
                 your instance. Connection aborted."
            );
            return Flow::Abort;
        }
        self.leave_queue(client);
        self.flex.iter_mut().for_each(|flex| _ = flex.release(client));
        let session = &mut self.sessions[client];
        session.restoring = None;
        let version = session.version;
        let context = if session.transaction.is_some() { Context::Multi } else { Context::Toplevel };
        on_unhandled(self, client, (request, prepared), (context, now.wall), Some(&failure));
        let failure = self.refuse_transaction(client, prepared, failure);
        self.count_rejected(prepared, &failure);
        self.count_not_run(client);
        self.trace_refusal(client, prepared.command, failure.code(), now);
        Reply::new(out, version).error(failure.text());
        Flow::Continue
    }

    pub(crate) fn count_rejected(&mut self, prepared: Prepared, failure: &Failure) {
        if let Some(id) = prepared.command {
            self.stats.commands[id as usize].rejected += 1;
        }
        self.count_failure(failure);
    }

    pub(crate) fn count_failure(&mut self, failure: &Failure) {
        self.stats.requests_over_budget +=
            u64::from([Failure::OVER_BUDGET, Failure::OVER_TIME].contains(failure));
        // The error of a module's call counts only if the module passes it on.
        if self.hosting.audience_of_call().is_none() {
            self.stats.count_error(failure.code());
        }
    }
}
