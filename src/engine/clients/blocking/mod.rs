//! Blocked clients: they wait for a key, or for acknowledgements of what they wrote ([`copies`]).
//!
//! A handler that cannot reply yet calls [`Call::block`](crate::Call::block). The client then waits in the
//! queue of each of its keys, in the order in which clients came.
//!
//! When the outermost request has ended, the keys that it changed are served in the order in which they
//! changed. For each client in a key's queue, the handler runs again from its start. If it calls `block`
//! again, the client keeps its place. Otherwise the reply goes to the client's outbox. The effects form an
//! atomic batch of their own, and may make further keys ready.
//!
//! The node continues to read while a client waits, so that it notices when the client has gone.
//!
//! ```text
//! running --block--> waiting --served | timeout | CLIENT UNBLOCK--> answered
//!                    waiting --disconnected | CLIENT KILL--> removed
//! ```
//!
//! Guarantees:
//!
//! - No command runs for a client whose connection is known to have ended.
//! - Clients keep waiting while their key does not exist or has another type, unless they asked to be told.
//! - Within a transaction or a script, no command blocks.
//! - While CLIENT PAUSE delays writes, no blocked client is served.

mod copies;
mod goal;
mod queues;

pub use goal::Goal;
pub use queues::WaitFigures;

pub(crate) use queues::Queues;

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::Now;
use seawall_data::keyspace::{Keyspace, Value};
use seawall_data::types::ObjectRef;
use seawall_data::types::module::ModuleRef;

use super::session::SessionHandle;
use super::wait::{Blocked, Wait};
use crate::activity::Activity;
use crate::command::Group;
use crate::host::blocking as of_module;
use crate::observability::audit::Context;
use crate::observability::audit::commands::on_unhandled;
use crate::request::executed::{Count, Executed};
use crate::request::gates::{self, Candidate, Verdict};
use crate::request::running::{Running, Source};
use crate::roles::proxy::Forwarding;
use crate::{Call, Engine, Failure, Flow, Prepared};
use queues::Place;

/// How a blocked client is released without what it waited for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unblocked {
    /// As if its timeout had passed.
    TimedOut,
    /// With an error (CLIENT UNBLOCK with ERROR).
    Refused,
    /// With an error, because this node has become a replica.
    Demoted,
}

impl Unblocked {
    fn failure(self) -> Option<Failure> {
        match self {
            Unblocked::TimedOut => None,
            Unblocked::Refused => Some(UNBLOCKED),
            Unblocked::Demoted => Some(DEMOTED),
        }
    }
}

const UNBLOCKED: Failure = Failure::fixed("UNBLOCKED client unblocked via CLIENT UNBLOCK");
const DEMOTED: Failure = Failure::fixed(
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
);

impl Call<'_> {
    /// Blocks the client until the command can be answered. The handler runs again from its start whenever
    /// one of the keys may be ready. Where no command may block (in a transaction or a script), the reply is
    /// that of a timeout.
    pub fn block(&mut self, wait: Wait) {
        if !self.may_block() {
            let value = first_module(&self.engine.keyspace, self.db_index(), &wait.keys, self.now);
            return wait.on_timeout.write(self.request, value, &mut self.reply);
        }
        self.then(Flow::Blocked);
        // A client that is tried again keeps its place and its timeout.
        if self.engine.sessions[self.client].blocked.is_none() {
            let (client, db, now) = (self.client, self.db_index(), self.now);
            let request = wait.request.unwrap_or_else(|| self.request.iter().collect());
            let mut keys = wait.keys;
            keys.sort_unstable();
            keys.dedup();
            let blocked = Blocked {
                request,
                db,
                keys,
                ticket: self.engine.waiting.new_ticket(),
                deadline: wait.timeout.map(|timeout| now.mono + timeout),
                retry: None,
                on_timeout: wait.on_timeout,
                wants_loss: wait.wants_loss,
                goal: None,
                silent: false,
                ran: Duration::ZERO,
            };
            self.engine.waiting.enter(client, &blocked);
            self.engine.sessions[client].blocked = Some(Box::new(blocked));
        }
    }
}

/// The value under the first of these keys, if it is a module's and has not expired.
fn first_module<'k>(keyspace: &'k Keyspace, db: usize, keys: &[Vec<u8>], now: Now) -> Option<ModuleRef<'k>> {
    let entry = keyspace.databases[db].get(&keyspace.hasher().key(keys.first()?))?;
    let Value::Object(ObjectRef::Module(module)) = entry.plain_value()? else { return None };
    entry.expiry().is_none_or(|at_ms| at_ms >= now.wall.millis()).then_some(module)
}

impl Call<'_> {
    /// Whether the command has blocked its client before, and runs again.
    pub fn is_retried(&self) -> bool {
        self.engine.sessions[self.client].blocked.is_some()
    }

    /// Makes a client that was just blocked try again after this time, even if its keys do not change. This
    /// is for conditions that time alone fulfils.
    pub fn retry_after(&mut self, time: Duration) {
        let (client, at) = (self.client, self.now.mono + time);
        if let Some(blocked) = &mut self.engine.sessions[client].blocked {
            self.engine.waiting.retry_at(at, client, blocked);
        }
    }
}

impl Engine {
    /// Marks clients as ready whose time from [`Call::retry_after`] has come. Call it periodically, before
    /// [`Engine::serve_waiting`].
    pub fn retry_waiting(&mut self, now: Now) {
        self.waiting.touch_due(now.mono);
        while let Some(client) = self.waiting.take_retry(now.mono) {
            if let Some(blocked) = &self.sessions[client].blocked {
                blocked.keys.iter().for_each(|key| self.waiting.touch(blocked.db, key));
            }
        }
    }

    /// The numbers of blocked clients and of their keys.
    pub fn wait_figures(&self) -> WaitFigures {
        self.waiting.figures()
    }

    /// Releases a blocked client without what it waits for. False if it is not blocked.
    pub fn unblock(&mut self, client: SessionHandle, how: Unblocked, now: Now) -> bool {
        self.release(client, how.failure(), now)
    }

    /// Releases a blocked client with an error, or as after a timeout.
    pub(crate) fn release(&mut self, client: SessionHandle, failure: Option<Failure>, now: Now) -> bool {
        if let Some(ends) = of_module::on_release(self, client, failure.is_some()) {
            return ends;
        }
        let Some(blocked) = self.stop_waiting(client) else { return false };
        let prepared = self.prepare(blocked.db, blocked.request.request());
        let session = &mut self.sessions[client];
        let start = session.outbox.len();
        let mut reply = Reply::new(&mut session.outbox, session.version);
        match (&failure, blocked.goal) {
            (Some(failure), _) => reply.error(failure.text()),
            (None, Some(goal)) => self.answer_copies(client, goal),
            (None, None) => {
                let value = first_module(&self.keyspace, blocked.db, &blocked.keys, now);
                blocked.on_timeout.write(blocked.request.request(), value, &mut reply);
            }
        }
        let session = &mut self.sessions[client];
        let reply_bytes = session.outbox.len() - start;
        if blocked.silent {
            session.outbox.truncate(start);
        }
        if let Some(id) = prepared.command {
            self.stats.commands[id as usize].calls += 1;
            self.stats.commands[id as usize].failed += u64::from(failure.is_some());
        }
        on_unhandled(
            self,
            client,
            (blocked.request.request(), prepared),
            (Context::Toplevel, now.wall),
            failure.as_ref(),
        );
        if let Some(failure) = failure {
            self.stats.count_error(failure.code());
        }
        self.count_answered(client, (blocked.request.request(), prepared), reply_bytes, blocked.ran, now);
        self.wake(client);
        true
    }

    /// Removes a client from the queues, if it is blocked.
    pub(crate) fn stop_waiting(&mut self, client: SessionHandle) -> Option<Box<Blocked>> {
        let blocked = self.sessions[client].blocked.take()?;
        self.waiting.leave(client, &blocked);
        self.hosting.on_left(blocked.ticket);
        Some(blocked)
    }

    /// Serves clients that are blocked on keys that have changed. Call it between requests.
    #[inline]
    pub fn serve_waiting(&mut self, now: Now) {
        if self.waiting.is_any_ready() {
            self.serve_ready(now);
        }
    }

    #[cold]
    fn serve_ready(&mut self, now: Now) {
        if self.may_run(Activity::WaitReply, now.mono) {
            self.serve_copies(now);
        }
        while self.waiting.is_any_key_ready() && self.may_run(Activity::Unblocking, now.mono) {
            for (place, chosen) in self.waiting.take_ready() {
                self.serve_key(&place, chosen.as_ref(), now);
            }
        }
    }

    /// Serves the clients in a key's queue. Each one that was there at the beginning is tried once, or each with a
    /// chosen ticket.
    fn serve_key(&mut self, place: &Place, chosen: Option<&BTreeSet<u64>>, now: Now) {
        let Some(last) = self.waiting.last(place) else { return };
        let mut from = 0;
        while let Some(first) = chosen.map_or(Some(from), |chosen| chosen.range(from..).next().copied())
            && let Some((ticket, client)) =
                self.waiting.next(place, first).filter(|(ticket, _)| *ticket <= last)
        {
            from = ticket + 1;
            let group = self.key_group(place);
            if group.is_none() && !self.waiting.is_loss_wanted(place) {
                return;
            }
            if self.is_wanted(client, group) {
                self.hosting.note_ready(&place.1);
                self.serve(client, now);
            }
        }
    }

    /// The group of the commands that work on a key's type.
    fn key_group(&self, (db, key): &Place) -> Option<Group> {
        let key = self.keyspace.hasher().key(key);
        Some(match seawall_data::flex::type_name(self.keyspace.databases[*db].get(&key)?) {
            "list" => Group::List,
            "set" => Group::Set,
            "zset" => Group::SortedSet,
            "hash" => Group::Hash,
            "stream" => Group::Stream,
            "string" => Group::String,
            _ => Group::Module,
        })
    }

    /// Whether a client's command works on values of this group.
    fn is_wanted(&self, client: SessionHandle, group: Option<Group>) -> bool {
        let Some(blocked) = &self.sessions[client].blocked else { return false };
        let command = self.table.find(blocked.request.request().name());
        let own = command.map(|id| self.table.row(id).command.group);
        blocked.wants_loss || group.is_some() && (group == own || own == Some(Group::LOADED))
    }

    /// Runs a client's command again.
    pub(crate) fn serve(&mut self, client: SessionHandle, now: Now) {
        let session = &mut self.sessions[client];
        let Some(blocked) = &mut session.blocked else { return };
        let (request, db) = (std::mem::take(&mut blocked.request), blocked.db);
        let mut out = std::mem::take(&mut session.outbox);
        let start = out.len();
        let (begin, mark) = ((self.stopwatch)(), self.effects.mark_batch());
        let executed = self.try_again(client, &request, db, &mut out, now);
        let elapsed = (self.stopwatch)() - begin;
        let (count, flow) = (executed.count, executed.into_flow());
        let Some(blocked) = &mut self.sessions[client].blocked else { return };
        blocked.ran += elapsed;
        let (ran, wanted) = (blocked.ran, flow != Flow::Blocked && !blocked.silent);
        if !wanted {
            out.truncate(start);
        }
        // What other clients have sent it meanwhile follows the reply.
        let session = &mut self.sessions[client];
        out.append(&mut session.outbox);
        session.outbox = out;
        if flow == Flow::Blocked {
            if let Some(blocked) = &mut session.blocked {
                blocked.request = request;
            }
            return;
        }
        self.stop_waiting(client);
        Forwarding::of(self, client).into_iter().for_each(|mut forwarding| forwarding.on_served(mark));
        let prepared = self.prepare(db, request.request());
        self.count_request(client, (&request.request(), &prepared), count, ran.as_nanos() as u64, &now);
        if self.sessions[client].outbox.len() > super::session::REPLY_BUFFER_BYTES {
            self.sessions.recount(client);
        }
        self.wake(client);
    }

    fn try_again(
        &mut self,
        client: SessionHandle,
        request: &OwnedRequest,
        db: usize,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Executed {
        let (request, version) = (request.request(), self.sessions[client].version);
        let prepared = self.prepare(db, request);
        match self.admit_again(client, request, prepared, version, now) {
            Ok(Some(running)) => self.execute(request, running, out, now),
            Ok(None) => Executed::new(Count::Later, self.retry_at_next_tick(client, now)),
            Err(failure) => {
                self.count_rejected(prepared, &failure);
                on_unhandled(
                    self,
                    client,
                    (request, prepared),
                    (Context::Toplevel, now.wall),
                    Some(&failure),
                );
                Reply::new(out, version).error(failure.text());
                Executed::new(Count::REFUSED, Flow::Continue)
            }
        }
    }

    /// Admits a request that has passed the gates before. Since then, its user may have lost a permission, its keys
    /// may have moved to another node, or memory may have run out. `None` if it has to wait.
    fn admit_again(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        version: Version,
        now: Now,
    ) -> Result<Option<Running>, Failure> {
        let row = gates::resolve(&self.table, prepared, request)?;
        let running = Running::new(client, prepared, version, Source::Waiting);
        match self.pass_gates(Candidate::new(client, row, (request, prepared), now), gates::Place::Unblocked)
        {
            Verdict::Pass => Ok(Some(running)),
            Verdict::Wait(_) => Ok(None),
            Verdict::Refuse(failure) => Err(failure),
        }
    }

    /// Lets a client keep its place. The end of a gate's wait wakes only requests that have not run yet.
    fn retry_at_next_tick(&mut self, client: SessionHandle, now: Now) -> Flow {
        if let Some(blocked) = &mut self.sessions[client].blocked {
            self.waiting.retry_at(now.mono, client, blocked);
        }
        Flow::Blocked
    }
}
