//! The time that a node's code takes.
//!
//! True time stands still while a task is polled. So the work of a poll is a debt: the node's clocks run ahead of
//! true time by it, and what the node sends leaves that much later. A node whose debt has grown too large is not
//! polled until true time has caught up. Real time is never used.

use crate::clock::Nanos;
use crate::random::Random;

/// A reading of a clock stands for the code since the last one, such as a request. It costs up to this.
const READING_MAX: Nanos = 2_000;
/// A poll, and a call that reads or writes a socket or a file.
const CALL: Nanos = 1_000;
/// A key or an element that a command or a step of background work touches.
pub(crate) const ELEMENT_NANOS: Nanos = 300;
/// One reading in so many meets a page fault or a busy scheduler.
const HICCUP_ONE_IN: u64 = 1 << 14;
/// The longest times of a hiccup. One is drawn each time.
const HICCUPS: [Nanos; 4] = [1_000_000, 1_000_000, 5_000_000, 50_000_000];
/// The speeds of machines, as the percentage of the usual time that their code takes.
const TIME_PERCENTS: [u64; 5] = [25, 50, 100, 200, 400];
/// A smaller debt does not stop the node. Each stop is an event, which would make runs dearer.
const DEBT_MAX: Nanos = 250_000;
/// The most work of one poll, as its mean time on a usual machine. Clients would wait that long.
pub(crate) const POLL_WORK_MAX: Nanos = 20_000_000;

/// A process that waits no longer than this for its disk or its processor counts as running.
pub(crate) const STALL_MAX: Nanos = 60_000_000;

/// Something that takes time.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Work {
    Reading,
    /// A call that moves this number of bytes. Each takes a nanosecond.
    Call(usize),
    /// Work on this number of keys or elements. A command on a large value cannot yield, so it has no limit for a poll.
    Elements(usize),
}

/// The processor of a node.
#[derive(Debug)]
pub(crate) struct Cpu {
    /// The percentage of the usual time that code takes here. 0 if it takes none.
    time_percent: u64,
    /// By this factor a fault makes it slower.
    slowdown: Option<u64>,
    /// The true time at which the work so far is done.
    busy_until: Nanos,
    /// The time that all its work takes, with that which is not done yet.
    work: Nanos,
    /// The part of that in *cold polls*, which have waited for cold values. Their requests cannot be interrupted.
    cold_work: Nanos,
    work_before_poll: Nanos,
    is_poll_cold: bool,
    /// The true time at which the last cold poll ends.
    cold_until: Nanos,
    is_stopped: bool,
    pub has_hiccups: bool,
    poll_work: Nanos,
    /// The state of a xorshift generator. ChaCha would cost more than the reading that it prices.
    noise: u64,
}

impl Cpu {
    /// A processor on which code takes no time.
    pub fn new() -> Cpu {
        Cpu {
            time_percent: 0,
            slowdown: None,
            busy_until: 0,
            work: 0,
            cold_work: 0,
            work_before_poll: 0,
            is_poll_cold: false,
            cold_until: 0,
            is_stopped: false,
            has_hiccups: true,
            poll_work: 0,
            noise: 1,
        }
    }

    /// From now on code takes time, at a speed that is drawn.
    pub fn start_charging(&mut self, random: &mut Random) {
        self.time_percent = random.pick(&TIME_PERCENTS);
        self.noise = random.bits() | 1;
    }

    /// Makes code take so many times as long, also where it took no time. `None` ends that.
    pub fn set_slowdown(&mut self, factor: Option<u64>) {
        self.slowdown = factor;
    }

    /// Whether a fault makes it slower.
    pub fn is_slow(&self) -> bool {
        self.slowdown.is_some()
    }

    /// The true time that the node's code has reached.
    pub fn time(&self, now: Nanos) -> Nanos {
        self.busy_until.max(now)
    }

    /// The percentage of the usual time that code takes now.
    pub fn percent(&self) -> u64 {
        self.slowdown.map_or(self.time_percent, |factor| factor * self.time_percent.max(100))
    }

    /// For how long it has worked until this true time.
    pub fn work_done(&self, now: Nanos) -> Nanos {
        self.work.saturating_sub(self.busy_until.saturating_sub(now))
    }

    /// Adds work. Returns false if the poll has done too much.
    pub fn charge(&mut self, now: Nanos, work: Work) -> bool {
        let percent = self.percent();
        if percent == 0 {
            return true;
        }
        let (mean, price, hiccup) = match work {
            Work::Reading => {
                (READING_MAX / 2, self.below(READING_MAX), if self.has_hiccups { self.hiccup() } else { 0 })
            }
            Work::Call(bytes) => (CALL + bytes as Nanos, CALL + bytes as Nanos, 0),
            Work::Elements(count) => (0, count as Nanos * ELEMENT_NANOS, 0),
        };
        self.block(now, price * percent / 100 + hiccup);
        self.poll_work += mean;
        self.poll_work <= POLL_WORK_MAX
    }

    /// The time that cold polls have taken until this true time, and what is left of the last one.
    pub fn cold_work(&self, now: Nanos) -> (Nanos, Nanos) {
        let left = self.cold_until.min(self.busy_until).saturating_sub(now);
        (self.cold_work.saturating_sub(left), left)
    }

    /// The present poll waits for a cold value.
    pub fn note_cold_poll(&mut self) {
        self.is_poll_cold = true;
    }

    /// The node's thread waits for this time.
    pub fn block(&mut self, now: Nanos, lasting: Nanos) {
        (self.busy_until, self.work) = (self.time(now) + lasting, self.work + lasting);
    }

    /// Makes sure that the node stops after this poll, so that other tasks that are ready run before its next one.
    pub fn hold(&mut self, now: Nanos) {
        self.busy_until = self.busy_until.max(now + DEBT_MAX + 1);
    }

    /// Ends a poll. If the node has to stop, returns until when.
    pub fn end_poll(&mut self, now: Nanos) -> Option<Nanos> {
        let took = self.work - std::mem::replace(&mut self.work_before_poll, self.work);
        if std::mem::take(&mut self.is_poll_cold) {
            (self.cold_work, self.cold_until) = (self.cold_work + took, self.busy_until);
        }
        self.poll_work = 0;
        self.is_stopped = self.busy_until > now + DEBT_MAX;
        self.is_stopped.then_some(self.busy_until)
    }

    /// Whether the node's tasks have to wait.
    pub fn is_stopped(&self) -> bool {
        self.is_stopped
    }

    /// Ends a stop if its time is over. Returns whether it did.
    pub fn catch_up(&mut self, now: Nanos) -> bool {
        let is_over = self.is_stopped && self.busy_until <= now;
        self.is_stopped &= !is_over;
        is_over
    }

    /// Drops the debt of a process that has ended.
    pub fn reset(&mut self) {
        (self.busy_until, self.is_stopped, self.poll_work) = (0, false, 0);
    }

    fn hiccup(&mut self) -> Nanos {
        if self.below(HICCUP_ONE_IN) != 0 {
            return 0;
        }
        let longest = HICCUPS[self.below(HICCUPS.len() as u64) as usize];
        self.below(longest)
    }

    fn below(&mut self, limit: u64) -> u64 {
        self.noise ^= self.noise << 13;
        self.noise ^= self.noise >> 7;
        self.noise ^= self.noise << 17;
        ((u128::from(self.noise) * u128::from(limit)) >> 64) as u64
    }
}
