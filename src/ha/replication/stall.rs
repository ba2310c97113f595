//! A primary that was stalled asks its replicas before it takes further writes.
//!
//! While a process stands still, it can be replaced, and requests gather in its sockets. Only one of its replicas can
//! have replaced it, and that one has closed its link. So if all acknowledge something that was sent after the stall, it
//! is still the primary. That needs nothing new from replicas or sentinels, so they may run Redis.
//! A replica that has closed its link may also have stopped. If its port refuses a connection, that is an answer too, but only
//! if the port has accepted one before. Otherwise a firewall or an address translation may be the cause.
//!
//! Each stall needs an answer of its own. So that a series of long commands cannot hold a write up for ever, reads wait
//! too if a stall comes while a write waits. All requests then continue in the order in which they came.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;

/// The shortest stall that counts. `down-after-milliseconds` and an election together take longer.
const STALL_MIN: Duration = Duration::from_millis(500);
/// Writes wait for silent replicas as long as the stall has lasted, and at most this time.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(2);
/// If a replica has left, writes wait this long for the order of a sentinel. Those of Redis send it after about 10 s.
const ORDER_WAIT_MAX: Duration = Duration::from_secs(15);
/// After this many ticks all sockets have been read, so a link that was closed during a stall is known to be.
const TICKS_MIN: u32 = 3;

/// The host and port at which a replica listens.
type Place = (String, u16);

/// What a primary knows of the link of a replica.
#[derive(Debug)]
pub struct ReplicaLink {
    /// Where the replica listens. It stays the same on a new link.
    pub place: Place,
    /// The offset that it has acknowledged.
    pub acked: u64,
    /// It follows the stream, and was heard lately.
    pub is_current: bool,
}

#[derive(Debug)]
struct Question {
    stall: Duration,
    /// Where the stream ended before it. Only a higher acknowledgement is an answer.
    offset: u64,
    /// The time without stalls since the first of the questions in a row.
    waited: Duration,
    ticks: u32,
    holds_reads: bool,
    /// The successors that have left, and whose ports were found closed after the stall.
    stopped: Vec<Place>,
}

/// Notices stalls, and decides how long writes wait after one.
#[derive(Debug)]
pub struct StallWatch {
    /// From this time on a request may have to wait. Most compare only this.
    doubt_from: Monotonic,
    /// The time of the last tick or question.
    ran_at: Monotonic,
    /// The time of the last question.
    asked_at: Monotonic,
    /// The replicas that could be promoted, as of the last tick before a stall.
    successors: Vec<Place>,
    /// The successors whose ports have been tried, and whether they have accepted the connection.
    ports: BTreeMap<Place, bool>,
    question: Option<Question>,
    /// A write waits, or may not have run since its wait.
    has_writer: bool,
}

impl Default for StallWatch {
    fn default() -> StallWatch {
        let (ran_at, asked_at, successors, ports, question, has_writer) = Default::default();
        StallWatch {
            doubt_from: Monotonic(u64::MAX),
            ran_at,
            asked_at,
            successors,
            ports,
            question,
            has_writer,
        }
    }
}

impl StallWatch {
    /// Whether writes wait, or a stall has not been noted yet.
    #[inline]
    pub fn is_in_doubt(&self, now: Monotonic) -> bool {
        now >= self.doubt_from
    }

    /// Whether writes wait.
    pub fn is_asking(&self) -> bool {
        self.question.is_some()
    }

    /// Whether reads wait.
    pub fn holds_reads(&self) -> bool {
        self.question.as_ref().is_some_and(|it| it.holds_reads)
    }

    /// Notes that a request waits, if it has to.
    pub fn delays_request(&mut self) -> bool {
        self.has_writer |= self.is_asking();
        self.is_asking()
    }

    /// The primary runs, with its stream at this offset. Returns the length of a stall about which it has to ask now.
    pub fn note_running(&mut self, offset: u64, now: Monotonic) -> Option<Duration> {
        let stall = Some(now - self.ran_at).filter(|gap| *gap >= STALL_MIN && !self.successors.is_empty())?;
        let waited = self.question.as_ref().map_or(Duration::ZERO, |it| it.waited);
        self.question = Some(Question {
            stall,
            offset,
            waited,
            ticks: 0,
            holds_reads: self.has_writer,
            stopped: Vec::new(),
        });
        (self.ran_at, self.asked_at) = (now, now);
        self.update_doubt();
        Some(stall)
    }

    /// A tick, after [`StallWatch::note_running`]. `promotable` is empty if nothing would promote a replica.
    pub fn tick(&mut self, promotable: &[ReplicaLink], now: Monotonic) {
        let gap = now - std::mem::replace(&mut self.ran_at, now);
        if let Some(question) = &mut self.question {
            (question.waited, question.ticks) = (question.waited + gap, question.ticks + 1);
        } else {
            self.successors =
                promotable.iter().filter(|it| it.is_current).map(|it| it.place.clone()).collect();
            self.ports.retain(|place, _| self.successors.contains(place));
            self.has_writer = false;
        }
        self.update_doubt();
    }

    /// The successors whose ports are to be tried for the first time.
    pub fn take_untried(&mut self) -> Vec<Place> {
        let untried =
            Vec::from_iter(self.successors.iter().filter(|it| !self.ports.contains_key(*it)).cloned());
        self.ports.extend(untried.iter().map(|place| (place.clone(), false)));
        untried
    }

    /// The port of a successor has accepted a connection.
    pub fn note_reachable(&mut self, place: &Place) {
        self.ports.get_mut(place).into_iter().for_each(|is_reachable| *is_reachable = true);
    }

    /// The successors that have left, and whose ports can tell whether they still run.
    pub fn missing(&self, links: &[ReplicaLink]) -> Vec<Place> {
        let Some(question) = &self.question else { return Vec::new() };
        let has_left = |place: &&Place| links.iter().all(|link| link.place != **place);
        let reachable = self.ports.iter().filter(|(_, is_reachable)| **is_reachable).map(|(place, _)| place);
        reachable.filter(has_left).filter(|it| !question.stopped.contains(it)).cloned().collect()
    }

    /// Nothing listens at the port of a successor. An attempt that began before a further stall proves nothing.
    pub fn note_stopped(&mut self, place: Place, tried_at: Monotonic) {
        let question = self.question.as_mut().filter(|_| tried_at >= self.asked_at);
        question.into_iter().for_each(|question| question.stopped.push(place.clone()));
    }

    /// Ends the wait if it is over. Then it returns whether all replicas have answered.
    pub fn check_answers(&mut self, links: &[ReplicaLink], has_sentinel: bool) -> Option<bool> {
        let question = self.question.as_ref()?;
        let acked = |place: &Place| links.iter().filter(|it| it.place == *place).map(|it| it.acked).max();
        let running = self.successors.iter().filter(|place| !question.stopped.contains(place));
        let lowest = running.map(acked).min().unwrap_or(Some(u64::MAX));
        let awaits_order = lowest.is_none() && has_sentinel;
        let longest = if awaits_order { ORDER_WAIT_MAX } else { question.stall.min(ANSWER_WAIT_MAX) };
        let is_answered = lowest > Some(question.offset);
        self.question.take_if(|it| is_answered || it.waited >= longest && it.ticks >= TICKS_MIN)?;
        self.update_doubt();
        Some(is_answered)
    }

    fn update_doubt(&mut self) {
        self.doubt_from = match self.question {
            Some(_) => Monotonic(0),
            None if self.successors.is_empty() => Monotonic(u64::MAX),
            None => self.ran_at + STALL_MIN,
        };
    }
}
