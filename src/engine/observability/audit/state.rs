//! The buffer of records, and what the node asks of it.

use std::collections::VecDeque;
use std::mem::Discriminant;

use seawall_base::time::{Now, UnixTime};
use seawall_base::{sometimes, tuned};

use super::events::{Context, Event};
use super::merging::FailedLogins;
use super::text::{self, Stamp};
use crate::clients::client::{SessionHandle, User};
use crate::request::prepared::CommandId;
use crate::{Engine, Job};

const BUFFER_BYTES_MAX: usize = 16 << 20;
/// This part of the buffer is for administrative commands, so that a flood of other records cannot hide one.
const RESERVED_DIVISOR: usize = 8;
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
    pub(super) lines: Vec<u8>,
    /// For each command, the event that is recorded.
    pub(super) events: Vec<Option<Event>>,
    /// For each handle of a session.
    pub(super) last_subjects: Vec<LastSubject>,
    pub(super) unfinished: VecDeque<Unfinished>,
    pub(super) failed_logins: FailedLogins,
    stamp: Stamp,
    bytes_max: usize,
    /// The part of `dropped` that a record has counted.
    reported: u64,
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

    /// Begins a line, to which the caller adds the other fields and the end. False if the record is dropped.
    #[inline(always)]
    pub(super) fn begin_line(&mut self, event: Event, time: UnixTime) -> bool {
        let reserved = if event == Event::Admin { 0 } else { self.bytes_max / RESERVED_DIVISOR };
        if self.unwritten_bytes() + reserved >= self.bytes_max {
            sometimes!("audit: records are dropped");
            self.dropped += 1;
            return false;
        }
        self.stamp_line(time);
        true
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
        if self.failed_logins.has_window_ended(now.mono) || self.awaits_last_sync {
            for (count, mut fields) in self.failed_logins.take_merged() {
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
        if self.reported < self.dropped {
            self.stamp_line(time);
            text::field(&mut self.lines, "event", "dropped");
            text::number(&mut self.lines, "count", self.dropped - self.reported);
            self.end_line();
            self.reported = self.dropped;
        }
        std::mem::swap(&mut self.lines, buffer);
        self.taken_bytes = buffer.len();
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
