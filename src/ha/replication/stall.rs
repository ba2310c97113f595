//! A primary that was stalled asks its replicas before it takes further writes.
//!
//! While a process stands still, it can be replaced, and requests gather in its sockets. Only one of its replicas can
//! have replaced it, and that one has closed its link. So if all acknowledge something that was sent after the stall, it
//! is still the primary. That needs nothing new from replicas or sentinels, so they may run Redis.
//!
//! Each stall needs an answer of its own. So that a series of long commands cannot hold a write up for ever, reads wait
//! too if a stall comes while a write waits. All requests then continue in the order in which they came.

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
}

/// Notices stalls, and decides how long writes wait after one.
#[derive(Debug)]
pub struct StallWatch {
    /// From this time on a request may have to wait. Most compare only this.
    doubt_from: Monotonic,
    /// The time of the last tick or question.
    ran_at: Monotonic,
    /// The replicas that could be promoted, as of the last tick before a stall.
    successors: Vec<Place>,
    question: Option<Question>,
    /// A write waits, or may not have run since its wait.
    has_writer: bool,
}

impl Default for StallWatch {
    fn default() -> StallWatch {
        let (ran_at, successors, question, has_writer) = Default::default();
        StallWatch { doubt_from: Monotonic(u64::MAX), ran_at, successors, question, has_writer }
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
        self.question = Some(Question { stall, offset, waited, ticks: 0, holds_reads: self.has_writer });
        self.ran_at = now;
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
            self.has_writer = false;
        }
        self.update_doubt();
    }

    /// Ends the wait if it is over. Then it returns whether all replicas have answered.
    pub fn check_answers(&mut self, links: &[ReplicaLink], has_sentinel: bool) -> Option<bool> {
        let question = self.question.as_ref()?;
        let acked = |place: &Place| links.iter().filter(|it| it.place == *place).map(|it| it.acked).max();
        let lowest = self.successors.iter().map(acked).min().flatten();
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
