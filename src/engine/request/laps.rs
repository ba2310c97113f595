//! The time at which requests run, and how long each takes, while they run one after the other.

use seawall_base::time::{Monotonic, Now};

/// The clocks are read again after this time. Until then all requests run at the same time, by which all have arrived.
const KEPT_NANOS_MAX: u64 = 128_000;

/// Reads the clocks once for many requests, and the stopwatch once for each.
#[derive(Debug)]
pub struct Laps {
    now: Now,
    clocks: fn() -> Now,
    stopwatch: fn() -> Monotonic,
    /// By the stopwatch: when the present request began, and when the clocks have to be read again.
    begun: Monotonic,
    kept_until: Monotonic,
}

impl Laps {
    /// Call it after the requests have arrived, and just before the first one runs.
    #[inline]
    pub fn begin(clocks: fn() -> Now, stopwatch: fn() -> Monotonic) -> Laps {
        let (now, begun) = (clocks(), stopwatch());
        Laps { now, clocks, stopwatch, begun, kept_until: Monotonic(begun.0 + KEPT_NANOS_MAX) }
    }

    /// The time at which the next request runs.
    #[inline]
    pub fn now(&self) -> Now {
        self.now
    }

    /// Ends a request, and returns the nanoseconds that it took. Calls `on_new_time` if the next has another time.
    #[inline(always)]
    pub fn end_one(&mut self, on_new_time: impl FnOnce()) -> u64 {
        let end = (self.stopwatch)();
        if end >= self.kept_until {
            (self.now, self.kept_until) = ((self.clocks)(), Monotonic(end.0 + KEPT_NANOS_MAX));
            on_new_time();
        }
        end.0.saturating_sub(std::mem::replace(&mut self.begun, end).0)
    }
}
