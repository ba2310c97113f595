//! Runs the requests of a forwarded session one by one, and finds out how each has ended.
//!
//! A request's frame and note are made before blocked clients are served, since the note joins the request's batch.

use std::time::Duration;

use seawall_base::hash_slot::SLOT_COUNT;
use seawall_base::protocol::client::encode;
use seawall_base::protocol::request::Request;
use seawall_base::text::parse_i64;
use seawall_base::time::{Monotonic, Now};
use seawall_base::{injected, sometimes};
use seawall_ha::proxy::{Change, Flags};

use super::forwarded::{Awaited, Begun, Pending, Stage};
use super::forwarding::{Forwarding, link_of};
use super::framing::Logging;
use super::scripts::recall;
use crate::activity::Activity;
use crate::clients::client::Closing;
use crate::command::table::Row;
use crate::command::{Flag, Group};
use crate::durability::effects::BatchMark;
use crate::host::blocking::ticket_of;
use crate::request::executed::{Count, Rest};
use crate::request::filtered::with_filtered;
use crate::request::pause::PausePurpose;
use crate::{Flow, Job, Laps, Prepared, Requests};

/// They change something that is not in the log, and must not run twice either.
const WITH_OWN_EFFECTS: [&str; 4] = ["client|kill", "client|unblock", "ft.cursor", "ft.cursor|read"];
/// After a large reply, the shared buffer is shrunk to this size.
const KEPT_BYTES: usize = 64 << 10;

/// A request whose handler has returned, or that has got its reply later.
pub(super) struct Ended<'a> {
    pub begun: Begun,
    pub reply: &'a mut Vec<u8>,
    /// The last batch has its effects.
    pub has_effects: bool,
    /// No gate has refused it.
    pub has_run: bool,
}

impl Forwarding<'_> {
    /// [`Engine::run_pipeline`](crate::Engine::run_pipeline) for a forwarded session. `out` gets frames.
    pub fn run(
        &mut self,
        requests: Requests<'_>,
        out: &mut Vec<u8>,
        laps: &mut Laps,
    ) -> Option<(usize, Rest)> {
        let (Requests { batch, input, prepared, range, out_bytes_max }, client) = (requests, self.client);
        let end = range.end;
        for index in range {
            let (request, joins_next) = (batch.request(index, input), self.may_join(&prepared[index..end]));
            let rest = match self.engine.hosting.needs_second_look() {
                true => with_filtered(self.engine, client, request, |engine, request, prepared| {
                    Forwarding { engine, client }.run_one((request, prepared), false, out, laps)
                }),
                false => self.run_one((request, prepared[index]), joins_next, out, laps),
            };
            if !rest.is_nothing() || out.len() >= out_bytes_max {
                self.end_joined_batch(laps.now());
                return Some((index, rest));
            }
        }
        None
    }

    fn run_one(
        &mut self,
        (request, prepared): (Request<'_>, Prepared),
        joins_next: bool,
        out: &mut Vec<u8>,
        laps: &mut Laps,
    ) -> Rest {
        let now = laps.now();
        self.take_frames(out);
        if self.session().closing.is_some() {
            return Rest::of(Flow::Paused(now.mono));
        } else if joins_next {
            self.begin_joined_batch();
        }
        let (count, rest) = self.execute((request, prepared), out, now);
        // The commands of blocked clients are batches of their own.
        if !joins_next || self.engine.waiting.is_any_ready() {
            self.end_joined_batch(now);
        }
        self.engine.finish_with_rest(
            self.client,
            (request, prepared),
            (count, &rest),
            laps.end_one(|| ()),
            now,
        );
        rest
    }

    fn execute(
        &mut self,
        (request, prepared): (Request<'_>, Prepared),
        out: &mut Vec<u8>,
        now: Now,
    ) -> (Count, Rest) {
        let (begun, mark) = self.begin(request, prepared);
        let mut reply = std::mem::take(&mut self.engine.proxies.reply);
        let (mut executed, has_run) =
            self.engine.run_through_gates(self.client, &request, &prepared, &mut reply, now);
        let has_effects = has_run && self.has_effects(begun, mark);
        let ended = Ended { begun, reply: &mut reply, has_effects, has_run };
        let flow = self.conclude(ended, executed.take_rest().flow, Some(request), out);
        reply.clear();
        reply.shrink_to(KEPT_BYTES);
        self.engine.proxies.reply = reply;
        (executed.count, Rest::of(flow))
    }

    fn begin(&mut self, request: Request<'_>, Prepared { command, .. }: Prepared) -> (Begun, BatchMark) {
        if let Some(row) =
            command.map(|id| self.engine.table.row(id)).filter(|row| row.command.group == Group::Scripting)
        {
            recall(self.engine, row.command.name, request);
        }
        let session = self.session();
        let queued = session.transaction.as_ref().map(|transaction| transaction.len());
        (Begun { command, user: session.user, queued }, self.engine.effects.mark_batch())
    }

    fn row(&self, begun: Begun) -> Option<&Row> {
        begun.command.map(|id| self.engine.table.row(id))
    }

    /// A read has no effects, although keys may expire in its batch.
    fn has_effects(&self, begun: Begun, mark: BatchMark) -> bool {
        let Some(row) = self.row(begun) else { return false };
        let has_own = row.command.keys.is_empty()
            && WITH_OWN_EFFECTS.iter().any(|it| it.eq_ignore_ascii_case(row.command.name));
        self.engine.effects.has_client_effects(mark) && (!row.has(Flag::ReadOnly) || row.command.is_loaded())
            || has_own && self.engine.may_run_since_tick(Activity::ActiveExpiry)
    }

    /// Makes the frame of a request that has its reply, or notes what it waits for. Returns what the node has to do.
    fn conclude(
        &mut self,
        ended: Ended<'_>,
        flow: Flow,
        request: Option<Request<'_>>,
        out: &mut Vec<u8>,
    ) -> Flow {
        match flow {
            Flow::Paused(_) if request.is_some() && self.is_paused_by_client() => self.pause(ended, out),
            Flow::Paused(_) => self.send_messages(ended.reply, out),
            _ if self.redirects(&ended, out) => return Flow::Close,
            flow if matches!(self.link().stage, Stage::Restoring(_)) => {
                return self.end_restoring_request(ended.reply, flow, out);
            }
            Flow::Continue => self.answer(ended, false, out),
            Flow::Close => self.answer(ended, true, out),
            Flow::Abort | Flow::Replica => return self.close(),
            Flow::Blocked => self.block(ended, request, out),
            Flow::Script => self.postpone(ended, Awaited::Script),
            Flow::Job(job) => return self.begin_job(ended, job, false, out),
            Flow::SilentJob(job) => return self.begin_job(ended, job, true, out),
        }
        flow
    }

    /// Closes the session on purpose, so that the proxy closes its client.
    pub(super) fn close(&mut self) -> Flow {
        self.engine.close_session(self.client, Closing::Now);
        Flow::Abort
    }

    fn answer(
        &mut self,
        Ended { begun, reply, has_effects, has_run }: Ended<'_>,
        is_last: bool,
        out: &mut Vec<u8>,
    ) {
        let is_reset = has_run && self.row(begun).is_some_and(|row| row.command.name == "reset");
        let is_serving = self.engine.is_serving_group();
        let session = self.session();
        let is_queued = session
            .transaction
            .as_ref()
            .is_some_and(|it| begun.queued.is_none_or(|before| it.len() > before));
        let is_last = is_last || is_serving && session.closing == Some(Closing::AfterReply);
        let (has_other_user, link) = (session.user != begun.user, link_of(session));
        let is_login = std::mem::take(&mut link.has_logged_in) || is_reset;
        // Only a module changes the user in another way.
        link.is_bound |= has_other_user && !is_login;
        link.has_blocked_for = Duration::ZERO;
        let flags = Flags::ANSWERS
            .with(Flags::LOGIN, is_login)
            .with(Flags::QUEUED, is_queued)
            .with(Flags::LAST, is_last);
        self.write_frame(flags, reply, if has_effects { Logging::InLastBatch } else { Logging::None }, out);
    }

    /// In a strong cluster: ends the session if a request has not run because its slot is not served here.
    fn redirects(&mut self, ended: &Ended<'_>, out: &mut Vec<u8>) -> bool {
        let Some(error) = ended.reply.strip_prefix(b"-").filter(|_| self.engine.strong.is_enabled) else {
            return false;
        };
        let runs_others =
            |row: &Row| row.has(Flag::RunsScript) || row.has(Flag::RunsQueue) || row.command.is_loaded();
        let mut words = error.split(u8::is_ascii_whitespace);
        let is_redirection = matches!(words.next(), Some(b"MOVED" | b"TRYAGAIN" | b"CLUSTERDOWN"));
        if !is_redirection
            || ended.has_effects
            || ended.has_run && self.row(ended.begun).is_some_and(runs_others)
        {
            return false;
        }
        let slot = words.next().and_then(parse_i64).and_then(|slot| u16::try_from(slot).ok());
        self.write_redirection(slot.filter(|slot| *slot < SLOT_COUNT), out);
        true
    }

    fn postpone(&mut self, Ended { begun, reply, .. }: Ended<'_>, wait: Awaited) {
        self.link().pending = Some(Pending { begun, wait, reply: std::mem::take(reply) });
    }

    /// Ends the pending request, whose reply ends with these bytes.
    fn end_pending(&mut self, rest: Vec<u8>, mark: Option<BatchMark>, flow: Flow) -> Flow {
        let link = self.link();
        let Some(Pending { begun, wait, reply }) = link.pending.take() else { return flow };
        let (mut reply, mut frames) =
            (if reply.is_empty() { rest } else { [reply, rest].concat() }, std::mem::take(&mut link.frames));
        let has_effects = mark.is_some_and(|mark| self.has_effects(begun, mark));
        let ended = Ended { begun, reply: &mut reply, has_effects, has_run: wait != Awaited::Unblocking };
        let flow = self.conclude(ended, flow, None, &mut frames);
        self.link().frames = frames;
        flow
    }
}

/// Requests that block.
impl Forwarding<'_> {
    fn is_paused_by_client(&mut self) -> bool {
        let pause = &self.engine.pause;
        pause.is_for(PausePurpose::Client) && !pause.is_fence && self.link().stage == Stage::Serving
    }

    /// In Redis a request that waits for CLIENT PAUSE counts as blocked, so it is dropped if its client closes.
    fn pause(&mut self, ended: Ended<'_>, out: &mut Vec<u8>) {
        Change::Blocked(&[]).write(&mut self.link().changes);
        self.write_frame(Flags::NONE, ended.reply, Logging::None, out);
    }

    fn block(&mut self, ended: Ended<'_>, request: Option<Request<'_>>, out: &mut Vec<u8>) {
        // A module's thread may write at any time from now on.
        let may_write =
            self.row(ended.begun).is_some_and(|row| !row.has(Flag::ReadOnly) && !row.has(Flag::NoAuth));
        let is_of_module = ticket_of(self.engine, self.client).is_some();
        let session = self.session();
        let earlier = std::mem::take(&mut link_of(session).has_blocked_for);
        let Some(blocked) = &mut session.blocked else { return };
        blocked.deadline =
            blocked.deadline.map(|at| Monotonic(at.0.saturating_sub(earlier.as_nanos() as u64)));
        let (has_thread, mut replacement) = (is_of_module && blocked.keys.is_empty(), Vec::new());
        if request.is_some_and(|request| !request.iter().eq(blocked.request.words())) {
            encode(&mut replacement, &Vec::from_iter(blocked.request.words()));
        }
        let link = link_of(session);
        Change::Blocked(if link.has_room_for(&replacement) { &replacement } else { &[] })
            .write(&mut link.changes);
        let is_incomplete = is_of_module && ended.has_effects || has_thread && may_write;
        self.write_frame(
            Flags::NONE,
            ended.reply,
            if is_incomplete { Logging::Incomplete } else { Logging::None },
            out,
        );
        self.postpone(ended, Awaited::Unblocking);
    }

    /// Must be called when a blocked client's command has run again, and has left its reply in the outbox.
    pub(crate) fn on_served(&mut self, mark: BatchMark) {
        sometimes!("proxy: blocked client is served");
        self.end_blocked((!injected!("blocked-reply-not-remembered")).then_some(mark));
    }

    pub(super) fn end_blocked(&mut self, mark: Option<BatchMark>) {
        let reply = std::mem::take(&mut self.session().outbox);
        if self.end_pending(reply, mark, Flow::Continue) == Flow::Close {
            self.session().closing.get_or_insert(Closing::AfterReply);
        }
    }
}

/// Requests that the node finishes.
impl Forwarding<'_> {
    /// Must be called when a suspended script has ended, before any other batch begins. Takes its reply.
    pub(crate) fn on_script_end(&mut self, reply: Vec<u8>, flow: Flow) -> Flow {
        self.end_pending(reply, Some(BatchMark::START), flow)
    }

    fn begin_job(&mut self, ended: Ended<'_>, job: Job, is_silent: bool, out: &mut Vec<u8>) -> Flow {
        if is_silent || job.append_known_reply(ended.reply) {
            self.answer(ended, false, out);
            return Flow::SilentJob(job);
        }
        if ended.has_effects {
            self.log_as_incomplete();
        }
        self.postpone(ended, Awaited::Job);
        Flow::Job(job)
    }

    /// Takes the reply of a job. [`Forwarding::take_frames`] has its frame.
    pub fn on_job_end(&mut self, reply: Vec<u8>) {
        if self.link().awaits(Awaited::Job) && self.end_pending(reply, None, Flow::Continue) == Flow::Close {
            self.session().closing.get_or_insert(Closing::AfterReply);
        }
    }
}
