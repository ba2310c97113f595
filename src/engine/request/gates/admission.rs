//! A request at the gates, and what a gate says of it.

use std::time::Duration;

use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};

use crate::clients::client::SessionHandle;
use crate::clients::session::Session;
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::command::failure::Failure;
use crate::command::table::Row;
use crate::{Engine, Prepared};

/// A request that waits for the cluster, the group or MIGRATE is woken when it may run, and tries again after this time.
const RECHECK: Duration = Duration::from_secs(1);

/// What a gate says of a request.
#[must_use]
pub(crate) enum Verdict {
    Pass,
    /// It is tried again when its client is woken, and at this time at the latest.
    Wait(Monotonic),
    Refuse(Failure),
}

impl Verdict {
    #[inline(always)]
    pub fn is_pass(&self) -> bool {
        matches!(self, Verdict::Pass)
    }
}

/// Where a request meets the gates. The commands of scripts have checks of their own.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Place {
    /// It has come from its client. All gates apply.
    Arrival,
    /// An earlier request of its kind has just passed all gates. If this one does not pass, it arrives like any other.
    Pipeline,
    /// EXEC runs it, and has passed all gates with its intent and its keys.
    Exec,
    /// Its client was blocked, and can be served now.
    Unblocked,
}

/// A request whose command is known. It does not borrow the engine, so a gate may change that.
#[derive(Clone, Copy)]
pub(crate) struct Candidate<'a> {
    pub client: SessionHandle,
    pub request: Request<'a>,
    pub prepared: Prepared,
    /// What the request may do, including the commands that it runs.
    pub intent: Intent,
    pub now: Now,
}

impl<'a> Candidate<'a> {
    /// A request that is judged by the flags of its own command.
    #[inline(always)]
    pub fn new(
        client: SessionHandle,
        row: &Row,
        (request, prepared): (Request<'a>, Prepared),
        now: Now,
    ) -> Self {
        Candidate { client, request, prepared, intent: Intent::of(row.flags), now }
    }

    #[inline(always)]
    pub fn at(self, engine: &'a Engine) -> Admission<'a> {
        let Candidate { client, request, prepared, intent, now } = self;
        let (session, row) =
            (&engine.sessions[client], engine.table.row(prepared.command.unwrap_or_default()));
        Admission { engine, client, session, row, request, prepared, intent, now }
    }
}

/// A [`Candidate`] with all that gates read.
///
/// It is borrowed and lives in registers as long as all gates are inlined. So cold functions get the parts
/// that they need, not the whole.
pub(crate) struct Admission<'a> {
    pub engine: &'a Engine,
    pub client: SessionHandle,
    pub session: &'a Session,
    pub row: &'a Row,
    pub request: Request<'a>,
    pub prepared: Prepared,
    /// What the request may do, including the commands that it runs.
    pub intent: Intent,
    pub now: Now,
}

impl Admission<'_> {
    /// Whether the request only joins its client's transaction.
    #[inline(always)]
    pub fn is_queued(&self) -> bool {
        self.session.transaction.is_some() && !self.row.has(Flag::Unqueued)
    }
}

impl Engine {
    /// The verdict for a request that waits until its client is woken.
    #[cold]
    pub(crate) fn wait_until_woken(&self, now: Monotonic) -> Verdict {
        Verdict::Wait(self.end_of_wait(now, RECHECK))
    }
}
