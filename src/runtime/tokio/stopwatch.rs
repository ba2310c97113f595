//! A clock for the durations of commands. It reads the processor's time stamp counter, which takes less than half of
//! the time that the system's clock takes, and does not wait for earlier instructions.
//!
//! The counter is used only if the kernel keeps time by it, since the kernel then has checked that it runs evenly and
//! alike on all cores. Its rate is measured against the system's clock, which serves until then.
#![allow(unsafe_code)]

use std::sync::{LazyLock, OnceLock};

use super::Monotonic;

/// The rate is measured over at least this time.
const MEASURED_NANOS_MIN: u64 = 100_000_000;
/// If reading the system's clock takes more ticks, the thread was interrupted, and the reading is of no use.
const READING_TICKS_MAX: u64 = 50_000;

static IS_TRUSTED: LazyLock<bool> = LazyLock::new(|| {
    let source = || std::fs::read("/sys/devices/system/clocksource/clocksource0/current_clocksource");
    cfg!(all(target_arch = "x86_64", not(portable))) && source().is_ok_and(|name| name == b"tsc\n")
});
static FIRST: OnceLock<Reading> = OnceLock::new();
static RATE: OnceLock<Rate> = OnceLock::new();

/// The counter and the system's clock at one moment.
#[derive(Clone, Copy)]
struct Reading {
    ticks: u64,
    at: Monotonic,
}

struct Rate {
    since: Reading,
    /// With 32 bits behind the point.
    nanos_per_tick: u64,
}

impl Rate {
    /// `None` if the readings are too close to each other, or the machine was suspended between them.
    fn between(first: Reading, since: Reading) -> Option<Rate> {
        let nanos = since.at.0.checked_sub(first.at.0).filter(|nanos| *nanos >= MEASURED_NANOS_MIN)?;
        let ticks = since.ticks.checked_sub(first.ticks)?;
        let nanos_per_tick = u64::try_from((u128::from(nanos) << 32).checked_div(ticks.into())?).ok()?;
        // From 0.5 to 8 GHz.
        (1 << 29..=1 << 33).contains(&nanos_per_tick).then_some(Rate { since, nanos_per_tick })
    }

    /// `None` if the counter was reset, as it may be when the machine is suspended or the process is restored.
    #[inline]
    fn time_at(&self, ticks: u64) -> Option<Monotonic> {
        let nanos =
            (u128::from(ticks.checked_sub(self.since.ticks)?) * u128::from(self.nanos_per_tick)) >> 32;
        Some(Monotonic(self.since.at.0 + nanos as u64))
    }
}

/// Reads the stopwatch. `system` reads the system's monotonic clock.
#[inline]
pub(super) fn read(system: fn() -> Monotonic) -> Monotonic {
    match RATE.get() {
        Some(rate) => rate.time_at(ticks()).unwrap_or_else(system),
        None => read_and_measure(system),
    }
}

#[inline(never)]
fn read_and_measure(system: fn() -> Monotonic) -> Monotonic {
    if !*IS_TRUSTED {
        return system();
    }
    let (before, at, ticks) = (ticks(), system(), ticks());
    if ticks.wrapping_sub(before) <= READING_TICKS_MAX {
        let reading = Reading { ticks, at };
        Rate::between(*FIRST.get_or_init(|| reading), reading).map(|rate| RATE.set(rate));
    }
    at
}

#[cfg(target_arch = "x86_64")]
#[inline]
fn ticks() -> u64 {
    // SAFETY: the instruction touches no memory. Where the kernel keeps time by the counter, programs may read it.
    unsafe { std::arch::x86_64::_rdtsc() }
}

#[cfg(not(target_arch = "x86_64"))]
fn ticks() -> u64 {
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000_000;

    fn reading(ticks: u64, nanos: u64) -> Reading {
        Reading { ticks, at: Monotonic(nanos) }
    }

    #[test]
    fn the_counter_continues_the_systems_clock_for_years() {
        let rate = Rate::between(reading(7, SECOND), reading(7 + 2 * SECOND, 2 * SECOND)).unwrap();
        let years = 10 * 365 * 86_400 * SECOND;
        assert_eq!(rate.time_at(7 + 2 * SECOND + 2 * years), Some(Monotonic(2 * SECOND + years)));
        assert_eq!(rate.time_at(SECOND), None);
    }

    #[test]
    fn a_counter_that_has_stood_still_or_was_reset_gives_no_rate() {
        let first = reading(5 * SECOND, SECOND);
        for ticks in [SECOND, 5 * SECOND, 6 * SECOND] {
            assert!(Rate::between(first, reading(ticks, 3600 * SECOND)).is_none());
        }
    }

    #[test]
    #[cfg(target_arch = "x86_64")]
    fn the_counter_runs() {
        let first = ticks();
        assert!((0..1_000_000).any(|_| ticks() != first));
    }
}
