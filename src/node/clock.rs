//! The time at which requests run, and how often tasks check what does not wake them.

use std::time::Duration;

use seawall_engine::Laps;
use seawall_runtime::{Now, Runtime};

/// Longest interval between checks of conditions that wake no task. It is the same as in Redis.
pub(super) const TICK_MAX: Duration = Duration::from_millis(100);

/// Reads both clocks.
#[inline]
pub(super) fn now<R: Runtime>() -> Now {
    Now { mono: R::now(), wall: R::wall_clock() }
}

/// Begins to time requests that have arrived.
#[inline]
pub(super) fn laps<R: Runtime>() -> Laps {
    Laps::begin(now::<R>, R::stopwatch)
}
