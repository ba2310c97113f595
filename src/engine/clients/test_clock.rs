//! The clock of a server that was started for tests, which DEBUG CLOCK moves.
//!
//! Only the wall clock really moves, and with it TTLs, stream IDs and the idle times of keys and of pending entries. The
//! monotonic clock does not, because servers would take each other for failed. What clients see of it is adjusted
//! instead: the timeouts of blocked commands, and the age and idle time of connections.

use std::time::Duration;

use seawall_base::time::Monotonic;

use crate::Failure;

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

    /// The offset that the node has yet to give to its wall clock. Afterwards it calls [`on_clock_moved`](crate::on_clock_moved).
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
    pub(super) fn apply(&mut self, now: Monotonic) -> Duration {
        let before_ms = std::mem::replace(&mut self.applied_ms, self.wanted_ms);
        if self.applied_ms < before_ms {
            self.jumps.clear();
        } else {
            self.jumps.push((now, before_ms));
        }
        Duration::from_millis(self.applied_ms.saturating_sub(before_ms))
    }
}
