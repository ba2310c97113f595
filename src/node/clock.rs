//! The time at which requests run, and how often tasks check what does not wake them.

use std::time::Duration;

use crate::runtime::{Now, Runtime};

/// Longest interval between checks of conditions that wake no task. It is the same as in Redis.
pub(super) const TICK_MAX: Duration = Duration::from_millis(100);

/// Reads both clocks.
#[inline]
pub(super) fn now<R: Runtime>() -> Now {
    Now { mono: R::now(), wall: R::wall_clock() }
}

/// The time after a request that began at `before`. The wall clock is read only about every 130 µs, which saves most
/// requests a second reading.
#[inline]
pub(super) fn later<R: Runtime>(before: Now) -> Now {
    let mono = R::now();
    Now { mono, wall: if mono.0 >> 17 == before.mono.0 >> 17 { before.wall } else { R::wall_clock() } }
}
