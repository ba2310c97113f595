//! The gate at which requests wait for the budget.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{sometimes, tuned};

use super::queues::Need;
use super::room::SMALL_BYTES;
use crate::clients::session::SessionHandle;
use crate::command::key_flags::ACCESS;
use crate::command::{Flag, Group};
use crate::request::gates::{Admission, Candidate, Place, Verdict};
use crate::{Engine, Failure};

/// The long reads that are under way at a time. Other clients wait for a slice of each.
const READS_MAX: usize = 16;
/// A request is woken when its turn has come, and looks at the time this often.
const RECHECK: Duration = Duration::from_millis(500);
/// The same for one that waits until its own client has read. There are only few of these.
const OWN_OUTPUT_RECHECK: Duration = Duration::from_millis(10);
/// A client that keeps others waiting is closed if it takes nothing of its replies for this time.
const STALL_MAX: Duration = Duration::from_secs(10);

#[inline(always)]
pub(crate) fn is_short(admission: &Admission<'_>) -> bool {
    has_shortage(admission.engine, admission.client)
}

#[inline(always)]
pub(crate) fn has_shortage(engine: &Engine, _: SessionHandle) -> bool {
    !engine.budget.queues.is_empty() || engine.sessions.room.is_tight()
}

/// Delays a request that was postponed until its turn has come, and one that would add to too many unsent replies.
#[inline(always)]
pub(crate) fn wait_for_budget(engine: &mut Engine, candidate: Candidate<'_>, place: Place) -> Verdict {
    let (room, unsent) = (&engine.sessions.room, engine.sessions[candidate.client].held().unsent);
    if place == Place::Unblocked {
        return if room.is_exhausted() { Verdict::Wait(candidate.now.mono) } else { Verdict::Pass };
    }
    if room.is_too_much_for_one(unsent) {
        return Verdict::Wait(candidate.now.mono + OWN_OUTPUT_RECHECK);
    }
    let may_add = may_add_much(&candidate.at(engine));
    engine.judge_turn(candidate.client, may_add, candidate.now.mono)
}

/// Whether a request may add much output, and cannot be postponed when that shows.
#[inline(always)]
fn may_add_much(admission: &Admission<'_>) -> bool {
    let Admission { session, row, intent, .. } = admission;
    // Large strings are not copied.
    let returns_data = || {
        row.command.group != Group::String && row.command.keys.iter().any(|key| key.flags.contains(ACCESS))
    };
    let runs_others = intent.has_any(Flag::RunsScript) || row.has(Flag::RunsQueue) && intent.touches_data();
    !admission.is_queued()
        && (session.held().unsent > SMALL_BYTES || runs_others || !row.is_repeatable && returns_data())
}

impl Engine {
    #[cold]
    fn judge_turn(&mut self, client: SessionHandle, may_add_much: bool, now: Monotonic) -> Verdict {
        match self.budget.queues.of(client) {
            None if may_add_much && self.sessions.room.is_exhausted() => {
                Verdict::Wait(self.join_queue(client, Need::AnyBytes, now))
            }
            None => Verdict::Pass,
            Some((need, since)) if self.budget.queues.first(need) == Some(client) && self.is_met(need) => {
                self.budget.queues.called = Some((self.request_of(client), since));
                self.leave_queue(client);
                Verdict::Pass
            }
            // A client that still has much to read would not see an error any sooner.
            Some((_, since))
                if self.has_waited_too_long(now - since)
                    && self.sessions[client].held().unsent <= SMALL_BYTES =>
            {
                Verdict::Refuse(Failure::OVER_TIME)
            }
            Some(_) => {
                self.budget.queues.note_waiting(client);
                Verdict::Wait(self.end_of_wait(now, RECHECK))
            }
        }
    }

    /// Whether a client's request waits for the budget. Redis would have run it already.
    #[doc(hidden)]
    pub fn is_postponed(&self, client: SessionHandle) -> bool {
        self.budget.queues.of(client).is_some()
            || self.sessions.room.is_too_much_for_one(self.sessions[client].held().unsent)
    }

    /// Whether this request of a client may block until it can take something, as BLPOP does.
    #[cold]
    #[doc(hidden)]
    pub fn is_blocking_write(&self, client: SessionHandle, request: &crate::Prepared) -> bool {
        let row = request
            .command
            .filter(|_| self.sessions[client].transaction.is_none())
            .map(|id| self.table.row(id));
        row.is_some_and(|it| it.has(Flag::Blocking) && it.has(Flag::Write))
    }

    fn is_met(&self, need: Need) -> bool {
        let room = &self.sessions.room;
        match need {
            Need::Place => self.budget.readers.len() < tuned!(READS_MAX, 1..=2),
            Need::Bytes(bytes) => bytes.min(room.whole()) <= room.reply_max(true),
            Need::AnyBytes => !room.is_exhausted(),
        }
    }

    pub(crate) fn has_waited_too_long(&self, time: Duration) -> bool {
        (1..time.as_millis() as u64).contains(&self.config.request_max_time_ms)
    }

    /// Whether a client's request may become a long read now.
    pub(crate) fn has_place_for(&self, client: SessionHandle) -> bool {
        let is_next = self.budget.queues.first(Need::Place).is_none() || self.waited_since(client).is_some();
        is_next && self.is_met(Need::Place)
    }

    fn request_of(&self, client: SessionHandle) -> (u64, u64) {
        (self.sessions[client].id, self.sessions[client].commands)
    }

    /// When the running request began to wait, if it has waited.
    fn waited_since(&self, client: SessionHandle) -> Option<Monotonic> {
        self.budget.queues.called.filter(|(request, _)| *request == self.request_of(client)).map(|it| it.1)
    }

    /// Returns when the request is to be tried again.
    pub(super) fn join_queue(&mut self, client: SessionHandle, need: Need, now: Monotonic) -> Monotonic {
        sometimes!("budget: a request is postponed");
        let since = self.waited_since(client);
        self.stats.postponed_requests += u64::from(since.is_none());
        self.budget.queues.join(client, need, since.unwrap_or(now));
        self.end_of_wait(now, RECHECK)
    }

    pub(crate) fn leave_queue(&mut self, client: SessionHandle) {
        self.budget.queues.leave(client);
        self.call_postponed();
    }

    /// Wakes the postponed requests whose turn has come, and returns whether there are any. Call it when a client holds less.
    #[doc(hidden)]
    #[inline]
    pub fn call_postponed(&mut self) -> bool {
        !self.budget.queues.is_empty() && self.wake_firsts()
    }

    #[cold]
    fn wake_firsts(&mut self) -> bool {
        let before = self.woken.len();
        for (client, need) in self.budget.queues.firsts().into_iter().flatten() {
            if self.is_met(need) && self.budget.queues.note_woken(client, need) {
                self.wake(client);
            }
        }
        self.woken.len() > before
    }

    /// The periodic work. A client that does not read must not hold up others for long.
    #[doc(hidden)]
    pub fn tick_budget(&mut self, now: Monotonic) {
        self.resize_budget();
        self.note_progress(now);
        if self.budget.progress.is_empty() {
            return;
        }
        let is_stalled =
            |id| self.budget.progress.get(&id).is_some_and(|(_, since)| now - *since >= STALL_MAX);
        let stalled = self
            .sessions
            .iter()
            .filter(|(client, it)| is_stalled(it.id) && self.keeps_others_waiting(*client));
        if let Some((client, _)) = stalled.max_by_key(|(_, session)| session.held().unsent) {
            self.close_over_limit(client, self.sessions[client].held().unsent);
        }
    }

    fn note_progress(&mut self, now: Monotonic) {
        let before = std::mem::take(&mut self.budget.progress);
        if self.sessions.room.held().unsent <= self.whole_budget_bytes() / 8 {
            return;
        }
        for (_, session) in self.sessions.iter().filter(|(_, it)| it.held().unsent > 0) {
            let sent = session.traffic.sent_bytes;
            let known = before.get(&session.id).filter(|(known, _)| *known == sent);
            self.budget.progress.insert(session.id, known.copied().unwrap_or((sent, now)));
        }
    }

    fn keeps_others_waiting(&self, client: SessionHandle) -> bool {
        let waits_for_output = |reader: &SessionHandle| *reader != client && self.waits_for_output(*reader);
        let keeps_blocked = self.sessions.room.is_exhausted() && self.wait_figures().clients > 0;
        keeps_blocked
            || self.budget.queues.waits_for_bytes_beside(client)
            || self.budget.readers.iter().any(waits_for_output)
    }
}
