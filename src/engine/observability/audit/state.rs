//! The buffer of records, and what the node asks of it.

use std::collections::VecDeque;
use std::mem::Discriminant;

use seawall_base::time::{Now, UnixTime};
use seawall_base::{sometimes, tuned};

use super::events::{Context, Event};
use super::merging::Refusals;
use super::recent::Recent;
use super::text::{self, Stamp};
use crate::clients::client::{SessionHandle, User};
use crate::request::prepared::CommandId;
use crate::{Engine, Job};

const BUFFER_BYTES_MAX: usize = 16 << 20;
/// This part of the buffer is for administrative commands, so that a flood of other records cannot hide one.
const RESERVED_DIVISOR: usize = 8;
/// Within a batch, the file is offered the records whenever this part of the buffer has been added.
const OFFERED_DIVISOR: usize = 16;
/// The result of a command whose end gets no record.
pub(super) const STARTED: &str = "started";

/// The first fields of a client's last record, and what they were made from. The next one mostly has the same.
#[derive(Debug, Default)]
pub(super) struct LastSubject {
    /// The session's ID and database, its user, the command, and where that ran.
    pub source: Option<(u64, usize, Option<User>, CommandId, Context)>,
    pub client_name: Vec<u8>,
    pub address: String,
    /// Empty if `audit-users` leaves the command out.
    pub fields: Vec<u8>,
}

/// A record that waits for the result of a job of the node.
#[derive(Debug)]
pub(super) struct Unfinished {
    pub client: SessionHandle,
    pub job: Discriminant<Job>,
    pub event: Event,
    pub fields: Vec<u8>,
}

/// What the engine needs of the file before it goes on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Need {
    /// The file gets what it takes without a wait.
    Nothing,
    /// Room for any record.
    Room,
    /// The file has all records.
    Written,
}

/// The node's writer of the file.
pub trait Sink: std::fmt::Debug {
    /// Takes and writes lines. It blocks until the need is met, unless the file fails or stalls.
    fn write(&self, audit: &mut Audit, need: Need);
}

/// The records that were dropped since the last one that was kept.
#[derive(Debug)]
struct Gap {
    count: u64,
    admin_count: u64,
    first: UnixTime,
    last: UnixTime,
}

/// The audit log of a node.
#[derive(Debug, Default)]
pub struct Audit {
    /// The number of the last record.
    pub records: u64,
    pub dropped: u64,
    /// Whether the file cannot be written.
    pub has_failed: bool,
    /// What the node has taken, and has not written yet.
    pub taken_bytes: usize,
    /// The node ends, and waits until the file is synced.
    pub awaits_last_sync: bool,
    pub sink: Option<Box<dyn Sink>>,
    pub(super) lines: Vec<u8>,
    /// For each command, the event that is recorded.
    pub(super) events: Vec<Option<Event>>,
    /// For each handle of a session.
    pub(super) last_subjects: Vec<LastSubject>,
    pub(super) unfinished: VecDeque<Unfinished>,
    pub(super) refusals: Refusals,
    recent: Recent,
    stamp: Stamp,
    bytes_max: usize,
    /// Until `lines` has this length, a record needs no further check.
    unchecked_bytes: usize,
    /// There has been an administrative record since the last output.
    is_urgent: bool,
    gap: Option<Gap>,
}

impl Audit {
    pub(super) fn new(run_id: &str, events: Vec<Option<Event>>) -> Audit {
        let mut audit =
            Audit { events, bytes_max: tuned!(BUFFER_BYTES_MAX, 1024..=8192), ..Audit::default() };
        audit.stamp.run_id = run_id.to_owned();
        audit
    }

    /// `None` without `audit-log`.
    pub fn of(engine: &Engine) -> Option<&Audit> {
        engine.audit.as_deref()
    }

    pub fn of_mut(engine: &mut Engine) -> Option<&mut Audit> {
        engine.audit.as_deref_mut()
    }

    /// The bytes of records that are not in the file yet.
    #[inline]
    pub fn unwritten_bytes(&self) -> usize {
        self.lines.len() + self.taken_bytes
    }

    pub fn is_met(&self, need: Need) -> bool {
        match need {
            Need::Nothing => true,
            Need::Room => self.room_bytes(Event::Write) > 0,
            Need::Written => self.unwritten_bytes() == 0,
        }
    }

    /// Lets the sink write.
    pub fn hand_over(&mut self, need: Need) {
        if let Some(sink) = self.sink.take() {
            sink.write(self, need);
            self.sink = Some(sink);
        }
    }

    /// Whether [`Audit::write_urgent`] must be called before output or effects leave the process.
    #[inline]
    pub fn is_urgent(&self) -> bool {
        self.is_urgent
    }

    #[cold]
    pub fn write_urgent(&mut self) {
        self.is_urgent = false;
        self.hand_over(Need::Written);
    }

    /// The newest records, from the last one backwards.
    pub fn recent(&mut self) -> impl Iterator<Item = &[u8]> {
        self.recent.newest_first(&self.lines)
    }

    fn room_bytes(&self, event: Event) -> usize {
        let reserved = if event == Event::Admin { 0 } else { self.bytes_max / RESERVED_DIVISOR };
        self.bytes_max.saturating_sub(self.unwritten_bytes() + reserved)
    }

    /// Begins a line, to which the caller adds the other fields and the end. False if the record is dropped.
    #[inline(always)]
    pub(super) fn begin_line(&mut self, event: Event, time: UnixTime) -> bool {
        if self.lines.len() >= self.unchecked_bytes && !self.make_room(event, time) {
            return false;
        }
        self.is_urgent |= event == Event::Admin;
        self.stamp_line(time);
        true
    }

    #[cold]
    fn make_room(&mut self, event: Event, time: UnixTime) -> bool {
        sometimes!("audit: a full buffer waits for the file", !self.is_met(Need::Room));
        self.hand_over(Need::Room);
        let has_room = self.room_bytes(event) > 0;
        if has_room {
            self.end_gap(time)
        } else {
            self.drop_record(event, time)
        }
        self.plan_check();
        has_room
    }

    fn plan_check(&mut self) {
        let bytes = self.room_bytes(Event::Write).min(self.bytes_max / OFFERED_DIVISOR);
        self.unchecked_bytes = self.lines.len() + if self.gap.is_some() { 0 } else { bytes };
    }

    fn drop_record(&mut self, event: Event, time: UnixTime) {
        sometimes!("audit: records are dropped");
        self.dropped += 1;
        let gap = self.gap.get_or_insert(Gap { count: 0, admin_count: 0, first: time, last: time });
        (gap.count, gap.last) = (gap.count + 1, time);
        gap.admin_count += u64::from(event == Event::Admin);
    }

    /// Adds the record that stands in the place of the dropped ones.
    fn end_gap(&mut self, time: UnixTime) {
        let Some(Gap { count, admin_count, first, last }) = self.gap.take() else { return };
        self.stamp_line(time);
        text::field(&mut self.lines, "event", "dropped");
        text::number(&mut self.lines, "count", count);
        text::number(&mut self.lines, "admin_count", admin_count);
        text::time(&mut self.lines, "first_time", first);
        text::time(&mut self.lines, "last_time", last);
        self.end_line();
    }

    #[inline(always)]
    fn stamp_line(&mut self, time: UnixTime) {
        self.records += 1;
        self.lines.extend_from_slice(self.stamp.next(self.records, time));
    }

    pub(super) fn end_line(&mut self) {
        self.lines.extend_from_slice(b"}\n");
    }

    pub(super) fn add(&mut self, event: Event, fields: &[u8], time: UnixTime) {
        if self.begin_line(event, time) {
            self.lines.extend_from_slice(fields);
            self.end_line();
        }
    }

    /// Completes the record of the command that has left this kind of job, if it has one.
    pub fn on_job_end(
        &mut self,
        client: SessionHandle,
        job: Discriminant<Job>,
        reply: &[u8],
        time: UnixTime,
    ) {
        let place = self.unfinished.iter().position(|it| it.client == client && it.job == job);
        if let Some(record) = place.and_then(|place| self.unfinished.remove(place)) {
            self.finish(record, result_of(reply), time);
        }
    }

    /// Adds the records whose jobs will not end: those of a client that is gone, or all.
    pub(crate) fn give_up_jobs(&mut self, client: Option<SessionHandle>, time: UnixTime) {
        let is_meant = |record: &Unfinished| client.is_none_or(|client| client == record.client);
        let (meant, others): (VecDeque<_>, _) = self.unfinished.drain(..).partition(is_meant);
        self.unfinished = others;
        meant.into_iter().for_each(|record| self.finish(record, STARTED, time));
    }

    fn finish(&mut self, Unfinished { event, mut fields, .. }: Unfinished, result: &str, time: UnixTime) {
        text::field(&mut fields, "result", result);
        self.add(event, &fields, time);
    }

    /// Adds the records that are due. Call it periodically.
    pub fn tick(&mut self, now: Now) {
        if self.refusals.has_window_ended(now.mono) || self.awaits_last_sync {
            for (count, mut fields) in self.refusals.take_merged(now.mono) {
                text::number(&mut fields, "count", count);
                self.add(Event::Login, &fields, now.wall);
            }
        }
        if self.awaits_last_sync {
            self.give_up_jobs(None, now.wall);
        }
    }

    /// Exchanges the lines for an empty buffer. All that was taken before must have been written.
    pub fn take_lines(&mut self, buffer: &mut Vec<u8>, time: UnixTime) {
        debug_assert!(buffer.is_empty() && self.taken_bytes == 0, "records would be lost");
        self.end_gap(time);
        self.recent.add(&self.lines);
        std::mem::swap(&mut self.lines, buffer);
        self.taken_bytes = buffer.len();
        self.plan_check();
    }
}

/// `ok`, or the code of an error. Its text may repeat arguments.
pub(super) fn result_of(reply: &[u8]) -> &str {
    reply.strip_prefix(b"-").map_or("ok", code_of)
}

/// Some errors of modules have no code, and begin with a name that a client has chosen.
pub(super) fn code_of(error: &[u8]) -> &str {
    let word = error.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    let is_code = |word: &&str| {
        (2..32).contains(&word.len()) && word.bytes().all(|it| it.is_ascii_uppercase() || it == b'_')
    };
    str::from_utf8(word).ok().filter(is_code).unwrap_or("ERR")
}
