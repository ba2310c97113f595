//! MULTI and EXEC. After MULTI, requests are queued once they have passed the gates. EXEC runs them as one
//! atomic batch, during which nothing else runs.
//!
//! ```text
//! none --MULTI--> queueing --EXEC--> run | aborted (a watched key has changed) | refused (a request was)
//!                 queueing --DISCARD, RESET--> none
//! ```
//!
//! A command that exceeds the request's budget fails, where Redis would run it. No write runs after that, since it could
//! remove what was to be read or copied. If none has run before either, the transaction is discarded as a whole.
//!
//! If a script within a transaction takes long, both are suspended together. The batch stays open, and the
//! replies so far are kept. When the script has ended, the transaction continues.

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::Request;
use seawall_base::text::number::parse_i64;
use seawall_base::time::Now;

use super::budget::room::SMALL_BYTES;
use super::given::WantedArgument;
use super::nested::Nested;
use super::running::Source;
use crate::clients::pending::{Left, Performance, Queued};
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::table::{CommandTable, Row};
use crate::roles::cluster::gate::is_redirection;
use crate::triggers::calling::Batch;
use crate::{Call, Engine, Failure, Flow, Prepared};

const AFTER_EXCESS: Failure = Failure::fixed(
    "ERR This command has not run, because an earlier one of its transaction has exceeded the budget",
);

impl Performance {
    /// Notes whether a queued command has exceeded a limit. Redis looks at `maxmemory` only before a transaction, and
    /// within a script.
    pub(crate) fn note_reply(&mut self, reply: &[u8], is_script: bool) {
        let Some(error) = reply.strip_prefix(b"-").filter(|_| self.excess.is_none()) else { return };
        let limits = [Failure::OVER_BUDGET, Failure::OVER_TIME].into_iter();
        self.excess =
            limits.chain((!is_script).then_some(Failure::OOM)).find(|limit| error.starts_with(limit.text()));
    }
}

/// Whether a queued request does more than read.
fn acts(table: &CommandTable, prepared: Prepared) -> bool {
    prepared.command.is_some_and(|id| !table.row(id).is_repeatable)
}

/// The reply of EXEC if nothing has run for this reason.
fn discarded(cause: &Failure) -> Failure {
    let text = cause.text().strip_prefix(b"ERR ").unwrap_or(cause.text());
    Failure::new([b"EXECABORT Transaction discarded because of: ", text].concat())
}

/// What EXEC has to do.
#[derive(Debug)]
pub enum Outcome {
    /// No transaction has begun.
    None,
    /// A queued request was refused, so nothing runs.
    Refused,
    /// A watched key has changed, so nothing runs.
    Changed,
    /// These requests are to be run.
    Run(Vec<Queued>),
}

impl Call<'_> {
    /// Runs the queued requests of a transaction. If a script among them takes long, the transaction is
    /// suspended with [`Flow::Script`].
    pub fn perform(&mut self, queue: Vec<Queued>) {
        // The queued requests are propagated instead.
        self.propagate_nothing();
        self.engine.scripts.batch_has_written = false;
        let start = self.reply.position();
        self.reply.array(queue.len());
        let mut performance =
            Performance { queue: queue.into_iter(), jobs: Vec::new(), has_acted: false, excess: None };
        let out = self.reply.out();
        if self.engine.perform(self.client, &mut performance, out, start, self.now) {
            if let Some(job) = performance.job(out, start) {
                self.then(Flow::Job(job));
            }
        } else {
            let (replies, request) = (out.split_off(start), self.request.to_owned());
            self.engine.scripts.leave_transaction(Left { performance, replies, request, id: None });
            self.then(Flow::Script);
        }
    }
}

impl Engine {
    /// Queues a request in a client's transaction. If the transaction can no longer succeed, the request is
    /// not kept. Returns its large argument, if the request is queued only when that is handed over.
    #[cold]
    pub(crate) fn queue(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
    ) -> Option<WantedArgument> {
        let flags = prepared.command.map_or(0, |id| self.table.row(id).flags);
        let session = &mut self.sessions[client];
        let mut argument = None;
        if let Some(transaction) = &mut session.transaction
            && !transaction.refused
            && !session.watch.changed
        {
            argument = self.given.take_for_queue(client, request, prepared, flags);
            if argument.is_none() {
                transaction.push(request.iter().collect(), prepared, flags, None);
            }
        }
        self.note_selection(client, request, prepared);
        out.extend_from_slice(b"+QUEUED\r\n");
        argument
    }

    fn note_selection(&mut self, client: SessionHandle, request: Request<'_>, prepared: Prepared) {
        if let Some(db) = prepared.command.and_then(|id| self.selected_by(self.table.row(id), request))
            && let Some(transaction) = &mut self.sessions[client].transaction
        {
            transaction.selected = Some(db);
        }
    }

    /// The database that a request selects, if it is a SELECT that will succeed.
    pub(crate) fn selected_by(&self, row: &Row, request: Request<'_>) -> Option<usize> {
        let db = parse_i64(request.get(1).filter(|_| row.command.name == "select")?)?;
        let count = if self.strong.is_enabled { 1 } else { self.keyspace.databases.len() };
        usize::try_from(db).ok().filter(|db| *db < count)
    }

    /// Called when a request was refused. If the client is in a transaction, EXEC will refuse to run it. If
    /// EXEC itself was refused, the transaction ends, and the reply contains the reason.
    pub(crate) fn refuse_transaction(
        &mut self,
        client: SessionHandle,
        prepared: Prepared,
        failure: Failure,
    ) -> Failure {
        let is_exec = prepared.command.is_some_and(|id| self.table.row(id).has(Flag::RunsQueue));
        if is_exec {
            self.drop_transaction(client);
            if is_redirection(&failure) {
                return failure;
            }
            return discarded(&failure);
        }
        if let Some(transaction) = &mut self.sessions[client].transaction {
            transaction.refused = true;
        }
        failure
    }

    /// Continues a transaction whose reply begins at `start`. False if a script in it was suspended.
    fn perform(
        &mut self,
        client: SessionHandle,
        performance: &mut Performance,
        out: &mut Vec<u8>,
        start: usize,
        now: Now,
    ) -> bool {
        (self.budget.transaction_start, self.budget.slices_at_once) = (start, 0);
        self.budget.transaction_writes =
            performance.queue.as_slice().iter().any(|it| acts(&self.table, it.prepared));
        self.hosting.note_exec(true);
        while let Some(Queued { request, prepared, copy }) = performance.queue.next() {
            if out.len() > SMALL_BYTES && !self.keeps_replies(client, out) {
                out.truncate(start);
                performance.jobs.iter_mut().for_each(|(_, at)| *at = 0);
                performance.excess = Some(Failure::OVER_BUDGET);
            }
            let how = Nested { version: self.sessions[client].version, source: Source::Client };
            let (before, reply_start, acts) = (self.changes, out.len(), acts(&self.table, prepared));
            if let Some(cause) = performance.excess.as_ref().filter(|_| acts) {
                if performance.has_acted || !performance.jobs.is_empty() {
                    Reply::new(out, how.version).error(AFTER_EXCESS.text());
                    continue;
                }
                out.truncate(start);
                Reply::new(out, how.version).error(discarded(cause).text());
                break;
            }
            if request.request().has_leading() {
                self.offer_argument(request.buffer(), copy);
            }
            let rest = self.run_inside(client, request.request(), prepared, out, now, how);
            self.withdraw_argument();
            let mut job = None;
            if let Some(rest) = rest {
                job = rest.flow.into_job();
                if let Some(argument) = rest.argument {
                    argument.give(&mut self.keyspace, &mut self.sessions, request.into_buffer(), None);
                }
            }
            self.scripts.batch_has_written |= self.changes != before;
            performance.has_acted |= acts;
            let is_script = prepared.command.is_some_and(|id| self.table.row(id).has(Flag::RunsScript));
            performance.note_reply(out.get(reply_start..).unwrap_or_default(), is_script);
            if self.is_script_suspended() {
                self.hosting.note_exec(false);
                return false;
            }
            performance.jobs.extend(job.map(|job| (job, out.len() - start)));
        }
        self.hosting.note_exec(false);
        (self.budget.transaction_start, self.budget.transaction_writes) = (0, false);
        true
    }

    /// Continues a transaction whose script has ended. Its reply begins at `start`. `begun`: when the
    /// transaction began.
    pub(crate) fn resume_transaction(
        &mut self,
        client: SessionHandle,
        mut left: Left,
        out: &mut Vec<u8>,
        start: usize,
        (begun, now): (Now, Now),
    ) -> Flow {
        if !self.perform(client, &mut left.performance, out, start, begun) {
            left.replies = out.split_off(start);
            self.scripts.leave_transaction(left);
            return Flow::Script;
        }
        Batch { engine: self, now: begun }.end_or_suspend(client, left.request.request());
        let prepared = Prepared { command: left.id, key: None };
        self.count_answered(
            client,
            (left.request.request(), prepared),
            out.len() - start,
            now.mono - begun.mono,
            now,
        );
        if self.monitors > 0 {
            self.feed_monitors(
                client,
                &left.request.request().iter().collect::<Vec<_>>(),
                Source::Client,
                now,
            );
        }
        let job = left.performance.job(out, start);
        match (job, self.apply_reply_mode(client, out, start)) {
            (None, _) => Flow::Continue,
            (Some(job), true) => Flow::Job(job),
            (Some(job), false) => Flow::SilentJob(job),
        }
    }

    /// Begins a transaction. False if the client has begun one already.
    pub fn begin_transaction(&mut self, client: SessionHandle) -> bool {
        let is_asking = self.sessions[client].is_asking();
        let transaction = &mut self.sessions[client].transaction;
        let begins = transaction.is_none();
        transaction.get_or_insert_default().is_asking = is_asking;
        begins
    }

    /// Drops a client's transaction and its watched keys. False if there was no transaction.
    pub fn drop_transaction(&mut self, client: SessionHandle) -> bool {
        let dropped = self.sessions[client].transaction.take();
        self.unwatch(client);
        dropped.is_some()
    }

    /// Ends a client's transaction, and returns whether and what EXEC has to run. No keys are watched any
    /// more.
    pub fn end_transaction(&mut self, client: SessionHandle, now: Now) -> Outcome {
        if self.sessions[client].transaction.is_none() {
            return Outcome::None;
        }
        let changed = self.is_watch_broken(client, now);
        self.unwatch(client);
        let session = &mut self.sessions[client];
        if session.is_asking() {
            // Scripts in the transaction need it.
            session.asking_for = session.commands;
        }
        match session.transaction.take() {
            None => Outcome::None,
            Some(transaction) if transaction.refused => Outcome::Refused,
            Some(_) if changed => Outcome::Changed,
            Some(transaction) => Outcome::Run(transaction.queue),
        }
    }
}
