//! Requests that run inside another: those of a transaction, and those that a script sends.
//!
//! They belong to the atomic batch of the outer request. Only the gates that depend on the request itself are
//! checked for them. Those that depend on the client and the node were checked for the outer request. A
//! script has its own rules for writes, memory and forbidden commands.

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::Request;
use seawall_base::time::Now;

use super::executed::{Executed, Rest};
use super::gates::{self, Candidate, Place, Verdict};
use super::running::{Running, Source};
use crate::clients::session::{Closing, SessionHandle};
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::{Engine, Failure, Flow, Prepared};

/// How a request runs inside another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Nested {
    /// The protocol version of the reply.
    pub version: Version,
    /// Where the request comes from.
    pub source: Source,
}

impl Engine {
    /// [`Engine::run_nested`] that returns all that the request has left: a job, or a large argument that it has taken.
    pub(crate) fn run_inside(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
        now: Now,
        how: Nested,
    ) -> Option<Box<Rest>> {
        let running = match self.admit_nested(client, request, prepared, now, how) {
            Ok(running) => running,
            Err(failure) => {
                self.count_rejected(prepared, &failure);
                on_unhandled(self, client, (request, prepared), (Context::Multi, now.wall), Some(&failure));
                Reply::new(out, how.version).error(failure.text());
                return None;
            }
        };
        self.count_indirect(client);
        let begin = (self.stopwatch)();
        let outer_time = self.hosting.replace_time(Some(now));
        self.nesting += 1;
        let Executed { count, rest } = self.execute(request, running, out, now);
        self.nesting -= 1;
        let flow = rest.as_ref().map(|rest| &rest.flow);
        if self.hosting.is_on() && !matches!(flow, Some(Flow::Script)) {
            crate::host::events::settle(self);
        }
        self.hosting.replace_time(outer_time);
        let nanos = (self.stopwatch)().0.saturating_sub(begin.0);
        self.scripts.called_nanos += nanos;
        self.count_request(client, (&request, &prepared), count, nanos, &now);
        if matches!(flow, Some(Flow::Close)) {
            self.sessions[client].closing = Some(Closing::AfterReply);
        }
        rest
    }

    /// Passes a request through the gates that were not checked for the outer one.
    fn admit_nested(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        now: Now,
        how: Nested,
    ) -> Result<Running, Failure> {
        let row = gates::resolve(&self.table, prepared, request)?;
        let running = Running::new(client, prepared, how.version, how.source);
        if how.source == Source::Script {
            // It has just passed the gates of scripts.
            return Ok(running);
        }
        match self.pass_gates(Candidate::new(client, row, (request, prepared), now), Place::Exec) {
            Verdict::Pass => Ok(running),
            Verdict::Wait(_) => Err(Failure::fixed("TRYAGAIN This command cannot wait inside a transaction")),
            Verdict::Refuse(failure) => Err(failure),
        }
    }
}
