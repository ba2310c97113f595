//! Whether one offset follows another in time: the applied one the committed one, or the synced one the log's end.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// It waits for one value of the goal at a time, so a goal that keeps rising is no lag.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Lag {
    awaited: u64,
    since: Monotonic,
    /// The distance to the awaited offset when the wait began.
    pub bytes: u64,
    pub is_late: bool,
}

impl Lag {
    /// It is late until this offset has been reached in time.
    pub fn late_for(awaited: u64, now: Monotonic) -> Lag {
        Lag { awaited, since: now, bytes: 0, is_late: true }
    }

    /// After an [`Lag::update`]: it is late only while it waits, and not for having arrived late.
    pub fn forgive_if_reached(&mut self, now: Monotonic) {
        self.is_late &= self.since != now;
    }

    pub fn update(&mut self, reached: u64, goal: u64, limit: Duration, now: Monotonic) {
        let is_overdue = self.bytes > 0 && now - self.since > limit;
        if reached < self.awaited.min(goal) {
            self.bytes = self.bytes.max(1);
            self.is_late |= is_overdue;
        } else {
            let bytes = goal.saturating_sub(reached);
            *self = Lag { awaited: goal, since: now, bytes, is_late: is_overdue && bytes > 0 };
        }
    }
}
