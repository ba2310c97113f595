//! Passes a client's request through the gates, which may refuse, delay or queue it.

use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};

use super::gates::{self, Admission};
use crate::clients::access::gate::{Moment, is_permitted};
use crate::clients::session::{ClientRole, SessionHandle};
use crate::command::command_flags::Intent;
use crate::command::{Command, Flag};
use crate::roles::cluster::gate::served_here;
use crate::roles::group::gate::served_in_group;
use crate::{Engine, Failure, Flow, PauseScope, Prepared};

/// A request that waits for the cluster, the group or MIGRATE is woken when it may run, and tries again after this time.
const RECHECK: Duration = Duration::from_secs(1);

/// The outcome of the gates for a request that was not refused.
pub(crate) enum Admitted {
    Run(&'static Command),
    Queue(&'static Command),
    Wait(Monotonic),
}

impl Engine {
    /// The gates in Redis's order, which decides which of several errors a client gets.
    #[inline(always)]
    pub(crate) fn admit(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        now: Now,
    ) -> Result<Admitted, Failure> {
        let row = gates::resolve(&self.table, prepared, request)?;
        let mut admission = Admission::new(self, client, row, (request, prepared), now);
        let intent = self.intent(&admission);
        admission.intent = intent;
        gates::protected(&admission)?;
        gates::authenticated(&admission)?;
        gates::allowed_in_transaction(&admission)?;
        if !is_permitted(&admission) {
            return Err(self.deny(client, (request, prepared), Moment::Arrival, now));
        }
        if served_here(&admission)? || served_in_group(&admission)? || gates::waits_for_migration(&admission)
        {
            return Ok(Admitted::Wait(self.end_of_wait(now.mono, RECHECK)));
        }
        if let Some(until) = gates::waits_for_script(&admission) {
            return Ok(Admitted::Wait(until));
        }
        if let Err(failure) = gates::allowed_by_state(&admission) {
            // Memory comes before these gates. It is checked after them, since eviction changes the engine.
            self.make_room_if_limited(intent.has_any(Flag::DenyOom), now)?;
            return Err(failure);
        }
        let is_queued = admission.session.transaction.is_some() && !row.has(Flag::Unqueued);
        let (command, restores) = (row.command, row.has(Flag::Restores));
        self.make_room_if_limited(intent.has_any(Flag::DenyOom), now)?;
        if let Some(until) = self.waits_for_pause(client, intent, now) {
            return Ok(Admitted::Wait(until));
        }
        if is_queued {
            return Ok(Admitted::Queue(command));
        }
        if let Some(until) = self.waits_for_replicas(intent, now) {
            return Ok(Admitted::Wait(until));
        }
        if restores && !self.prepare_restore(client, request) {
            return Ok(Admitted::Wait(now.mono));
        }
        Ok(Admitted::Run(command))
    }

    /// Until when a client's request waits for the end of a pause.
    #[inline]
    pub(crate) fn waits_for_pause(
        &self,
        client: SessionHandle,
        intent: Intent,
        now: Now,
    ) -> Option<Monotonic> {
        let (scope, until) = self.pause.active(now.mono)?;
        let is_paused = scope == PauseScope::All || intent.may_replicate();
        (is_paused && self.sessions[client].role != ClientRole::Replica).then_some(until)
    }

    /// Until when a request that may write waits for replicas that cannot keep up.
    #[inline]
    fn waits_for_replicas(&mut self, intent: Intent, now: Now) -> Option<Monotonic> {
        if self.replication.holds_writers() && intent.may_replicate() { self.writers_wait(now) } else { None }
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
        let session = &mut self.sessions[client];
        session.commands -= 1;
        session.waiting = true;
        if !was_waiting {
            self.held_back += 1;
            session.place_in_line = self.held_back;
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
        let session = &mut self.sessions[client];
        session.restoring = None;
        let version = session.version;
        let failure = self.refuse_transaction(client, prepared, failure);
        self.count_rejected(prepared, &failure);
        self.trace_refusal(client, prepared.command, failure.code(), now);
        Reply::new(out, version).error(failure.text());
        Flow::Continue
    }

    pub(crate) fn count_rejected(&mut self, prepared: Prepared, failure: &Failure) {
        self.reply_bytes = 0;
        if let Some(id) = prepared.command {
            self.stats.commands[id as usize].rejected += 1;
        }
        self.stats.count_error(failure.code());
    }
}
