//! Runs a request in several calls, for callers that cannot pass its result from one to the next.
//!
//! These methods are released, and their signatures have no place for the result of a request. So the engine keeps that between
//! them, in `LastRequest`. Nothing else reads or writes it: connections and nested commands get the result as a value.

use std::time::Duration;

use seawall_base::protocol::reply::Gap;
use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_ha::replication::Blocks;

use super::executed::bytes_of;
use crate::clients::session::SessionHandle;
use crate::host::requests::filter;
use crate::{Engine, Flow, Job, Laps, Nested, Prepared, Requests, Unapplied};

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
        let (request, prepared) = match &changed {
            Some(changed) => (changed.request(), self.prepare_at_once(changed.request())),
            None => (request, prepared),
        };
        let (mut executed, _) = self.run_through_gates(client, &request, &prepared, out, now);
        self.last_request.count = executed.count;
        self.last_request.keep(executed.take_rest())
    }

    /// Runs and [finishes](Engine::finish) requests until one needs the node: its flow is not [`Flow::Continue`], its
    /// reply has gaps or fills the output, or it wants an argument. Returns its index and its flow.
    pub fn run_all(
        &mut self,
        client: SessionHandle,
        requests: Requests<'_>,
        out: &mut Vec<u8>,
        laps: &mut Laps,
    ) -> Option<(usize, Flow)> {
        let (index, rest) = self.run_pipeline(client, requests, out, laps)?;
        Some((index, self.last_request.keep(rest)))
    }

    /// Runs a request inside the one that is running, for `client` and in its selected database. The reply,
    /// which may be an error, is appended to `out`. A command that would block replies as after a timeout.
    ///
    /// If the request needs the node, the job is returned. Then nothing is appended, and the caller has to
    /// provide the job's reply.
    pub fn run_nested(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
        now: Now,
        how: Nested,
    ) -> Option<Job> {
        let rest = self.run_inside(client, request, prepared, out, now, how)?;
        self.last_request.keep(*rest).into_job()
    }

    /// Applies a command that has already happened, as this client. Its reply is written to `out`; callers
    /// may ignore it.
    pub fn apply(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Result<(), Unapplied> {
        let (count, result) = self.apply_request(client, request, prepared, out, now);
        self.last_request.count = count;
        result
    }

    /// Must be called after [`Engine::run`]. Notes how long the request took, then serves blocked clients
    /// that waited for its changes.
    pub fn finish(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        elapsed: Duration,
        now: Now,
    ) {
        self.count_time(client, request, prepared, elapsed, now);
        self.serve_waiting(now);
    }

    /// Updates the statistics of the command that [`Engine::run`] or [`Engine::apply`] has just run, and adds it to the
    /// slow log and the like.
    pub fn count_time(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        elapsed: Duration,
        now: Now,
    ) {
        self.count_nanos(client, &request, &prepared, elapsed.as_nanos() as u64, &now);
    }

    /// [`Engine::count_time`] with the time in nanoseconds.
    pub fn count_nanos(
        &mut self,
        client: SessionHandle,
        request: &Request<'_>,
        prepared: &Prepared,
        nanos: u64,
        now: &Now,
    ) {
        self.count_request(client, (request, prepared), self.last_request.count, nanos, now);
    }

    /// The number of bytes that the output lacks because of gaps.
    pub fn gap_bytes(&self) -> usize {
        bytes_of(&self.last_request.gaps)
    }

    /// Whether the output of the last command has gaps.
    pub fn has_gaps(&self) -> bool {
        self.last_request.gaps.is_some()
    }

    /// The gaps in the output of the last command, in order.
    pub fn take_gaps(&mut self) -> Vec<Gap> {
        self.last_request.gaps.take().map_or_else(Vec::new, |gaps| *gaps)
    }

    /// Whether a command waits for the argument of [`Engine::offer_argument`].
    pub fn wants_argument(&self) -> bool {
        self.last_request.argument.is_some()
    }

    /// Hands over the buffer that begins with the argument, and the copy that was not used.
    pub fn give_argument(&mut self, buffer: Vec<u8>, copy: Option<Blocks>) {
        if let Some(argument) = self.last_request.argument.take() {
            argument.give(&mut self.keyspace, &mut self.sessions, buffer, copy);
        }
    }
}
