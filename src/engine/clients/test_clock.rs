//! The clock of a server that was started for tests, which DEBUG CLOCK moves.
//!
//! Only the wall clock really moves, and with it TTLs, stream IDs and the idle times of keys and of pending entries. The
//! monotonic clock does not, because servers would take each other for failed. What clients see of it is adjusted here
//! instead: the timeouts of blocked commands, and the age and idle time of connections.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};

use super::blocking::{Queues, Unblocked};
use super::session::{SessionHandle, Sessions};
use crate::{Engine, Failure};

/// A thousand years, with which times in microseconds stay far from their limit.
const OFFSET_MAX_MS: u64 = 1000 * 365 * 86_400_000;

const NOT_FOR_TESTS: Failure =
    Failure::fixed("ERR The clock can be moved only in a server that 'seawall test-server' has started");
const TOO_FAR: Failure = Failure::fixed("ERR The clock cannot be more than 1000 years ahead");

/// How far the clock is ahead of the real one.
#[derive(Debug, Default)]
pub struct TestClock {
    /// Whether the process was started for tests. No parameter and no command sets it.
    pub is_movable: bool,
    /// The offset that commands have asked for. The node applies it before it answers them.
    wanted_ms: u64,
    applied_ms: u64,
    /// Each jump since the last reset, in order: when it was applied, and the offset in milliseconds before it.
    jumps: Vec<(Monotonic, u64)>,
}

impl TestClock {
    /// Asks for a jump forward.
    pub fn advance(&mut self, time_ms: u64) -> Result<(), Failure> {
        self.check_movable()?;
        self.wanted_ms =
            self.wanted_ms.checked_add(time_ms).filter(|it| *it <= OFFSET_MAX_MS).ok_or(TOO_FAR)?;
        Ok(())
    }

    /// Asks for the real time again.
    pub fn reset(&mut self) -> Result<(), Failure> {
        self.check_movable()?;
        self.wanted_ms = 0;
        Ok(())
    }

    /// Fails unless the process was started for tests.
    pub fn check_movable(&self) -> Result<(), Failure> {
        if self.is_movable { Ok(()) } else { Err(NOT_FOR_TESTS) }
    }

    /// The offset that the node has yet to give to its wall clock. Afterwards it calls [`on_moved`].
    pub fn pending_offset(&self) -> Option<Duration> {
        (self.wanted_ms != self.applied_ms).then(|| Duration::from_millis(self.wanted_ms))
    }

    /// How far the node's wall clock is ahead of the real one.
    #[inline]
    pub fn offset_ms(&self) -> i64 {
        self.applied_ms as i64
    }

    /// The time from `since` to `now`, with the jumps in between.
    pub fn elapsed(&self, since: Monotonic, now: Monotonic) -> Duration {
        let first_later = self.jumps.get(self.jumps.partition_point(|(at, _)| *at <= since));
        (now - since)
            + Duration::from_millis(first_later.map_or(0, |(_, before_ms)| self.applied_ms - before_ms))
    }

    /// Returns the length of the jump, which is zero if the clock goes back.
    fn apply(&mut self, now: Monotonic) -> Duration {
        let before_ms = std::mem::replace(&mut self.applied_ms, self.wanted_ms);
        if self.applied_ms < before_ms {
            self.jumps.clear();
        } else {
            self.jumps.push((now, before_ms));
        }
        Duration::from_millis(self.applied_ms.saturating_sub(before_ms))
    }
}

/// Lets the time of a jump pass for blocked clients. `asking` has moved the clock, so it does not count as idle.
pub fn on_moved(engine: &mut Engine, asking: SessionHandle, now: Now) {
    let jump = engine.test_clock.apply(now.mono);
    engine.sessions[asking].active = now;
    let blocked = shorten_waits(&mut engine.sessions, &mut engine.waiting, jump);
    // A command that would have been tried again before its timeout, such as XREADGROUP with CLAIM, gets that attempt first.
    let is_over = |it: &&ShortenedWait| it.deadline.is_some_and(|at| at <= now.mono);
    let (retried, others): (Vec<_>, Vec<_>) =
        blocked.iter().filter(is_over).partition(|it| it.is_retried_first);
    others.iter().for_each(|it| _ = engine.unblock(it.client, Unblocked::TimedOut, now));
    engine.retry_waiting(now);
    engine.serve_waiting(now);
    retried.iter().for_each(|it| _ = engine.unblock(it.client, Unblocked::TimedOut, now));
    // The connections of those that still wait set their timers again.
    blocked.iter().for_each(|it| engine.wake(it.client));
}

struct ShortenedWait {
    client: SessionHandle,
    deadline: Option<Monotonic>,
    is_retried_first: bool,
}

/// WAIT and WAITAOF are left alone: they wait for other servers and for disks, which need real time.
fn shorten_waits(sessions: &mut Sessions, queues: &mut Queues, jump: Duration) -> Vec<ShortenedWait> {
    let clients = Vec::from_iter(sessions.iter().map(|(client, _)| client));
    let shorten = |client| {
        let blocked = sessions[client].blocked.as_mut().filter(|it| it.goal.is_none())?;
        let is_retried_first = blocked.retry.is_some() && blocked.retry < blocked.deadline;
        blocked.deadline = blocked.deadline.map(|at| earlier(at, jump));
        if let Some(at) = blocked.retry {
            queues.retry_at(earlier(at, jump), client, blocked);
        }
        Some(ShortenedWait { client, deadline: blocked.deadline, is_retried_first })
    };
    clients.into_iter().filter_map(shorten).collect()
}

fn earlier(at: Monotonic, time: Duration) -> Monotonic {
    Monotonic(at.0.saturating_sub(u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)))
}
