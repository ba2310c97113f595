//! Data for the LATENCY commands: the slow moments of each kind of event, and a histogram of each command's
//! run times.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use hdrhistogram::Histogram;

/// The maximum number of slow moments that are kept for an event, as in Redis.
const SAMPLES_MAX: usize = 160;
/// The largest duration in a histogram, in nanoseconds. Longer ones count as this.
const NANOS_MAX: u64 = 1_000_000_000;
/// The precision of a histogram, in significant decimal digits.
const DIGITS: u8 = 2;
/// The first limit in [`Durations::cumulative`]. Each following limit is twice the one before.
const FIRST_LIMIT_NANOS: u64 = 1024;

/// The slow moments of one event.
#[derive(Clone, Debug, Default)]
pub struct Series {
    /// Unix times in seconds, in ascending order, each with the longest duration in that second, in
    /// milliseconds.
    samples: VecDeque<(i64, u64)>,
    /// The longest duration so far, in milliseconds.
    pub max_ms: u64,
}

impl Series {
    fn add(&mut self, seconds: i64, ms: u64) {
        self.max_ms = self.max_ms.max(ms);
        match self.samples.back_mut() {
            Some((last, longest)) if *last == seconds => *longest = ms.max(*longest),
            _ => self.samples.push_back((seconds, ms)),
        }
        if self.samples.len() > SAMPLES_MAX {
            self.samples.pop_front();
        }
    }

    /// The Unix time in seconds and the duration in milliseconds of each slow moment, with the oldest first.
    pub fn samples(&self) -> impl DoubleEndedIterator<Item = (i64, u64)> + ExactSizeIterator + Clone {
        self.samples.iter().copied()
    }
}

/// The slow moments of all events.
#[derive(Clone, Debug, Default)]
pub struct LatencyMonitor {
    events: BTreeMap<&'static str, Series>,
}

impl LatencyMonitor {
    /// Adds a slow moment of an event. `seconds` is its Unix time.
    pub fn add(&mut self, event: &'static str, seconds: i64, duration: Duration) {
        self.events.entry(event).or_default().add(seconds, duration.as_millis() as u64);
    }

    /// All events, ordered by name.
    pub fn events(&self) -> impl ExactSizeIterator<Item = (&'static str, &Series)> {
        self.events.iter().map(|(name, series)| (*name, series))
    }

    /// The event with exactly this name.
    pub fn event(&self, name: &[u8]) -> Option<(&'static str, &Series)> {
        self.events().find(|(event, _)| event.as_bytes() == name)
    }

    /// Removes an event. Returns whether it existed.
    pub fn forget(&mut self, name: &[u8]) -> bool {
        let known = self.event(name).map(|(event, _)| event);
        known.is_some_and(|event| self.events.remove(event).is_some())
    }

    /// Removes all events. Returns how many there were.
    pub fn clear(&mut self) -> usize {
        std::mem::take(&mut self.events).len()
    }
}

/// A histogram of a command's run times.
#[derive(Clone, Debug)]
pub struct Durations(Histogram<u64>);

impl Default for Durations {
    fn default() -> Self {
        // This fails only if the bounds or the number of digits are out of range.
        Durations(Histogram::new_with_bounds(1, NANOS_MAX, DIGITS).expect("constant bounds are in range"))
    }
}

impl Durations {
    /// Adds a run time.
    #[inline]
    pub fn record(&mut self, duration: Duration) {
        let nanos = u64::try_from(duration.as_nanos()).unwrap_or(NANOS_MAX);
        self.0.saturating_record(nanos.clamp(1, NANOS_MAX));
    }

    /// The number of recorded runs.
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// The run time that `percent` of the runs did not exceed, in microseconds.
    pub fn percentile_us(&self, percent: f64) -> f64 {
        self.0.value_at_percentile(percent) as f64 / 1000.0
    }

    /// Limits in microseconds, each about twice the one before, with the number of runs that did not exceed
    /// them. Limits that would add no runs are left out.
    pub fn cumulative(&self) -> Vec<(u64, u64)> {
        let (mut found, mut limit, mut before) = (Vec::new(), FIRST_LIMIT_NANOS, 0);
        while before < self.count() {
            let count = self.0.count_between(0, limit);
            if count > before {
                found.push((self.0.highest_equivalent(limit) / 1000, count));
                before = count;
            }
            limit *= 2;
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_those_that_redis_shows() {
        let mut durations = Durations::default();
        for us in [0, 1, 3, 9, 20, 50, 100, 200, 400, 1000, 1_000_000, 5_000_000] {
            durations.record(Duration::from_micros(us));
        }
        let limits: Vec<u64> = durations.cumulative().into_iter().map(|(us, _)| us).collect();
        assert_eq!(limits, [1, 4, 16, 33, 66, 132, 264, 528, 1056, 1_082_130]);
        assert_eq!(durations.cumulative().last(), Some(&(1_082_130, 12)));
    }

    #[test]
    fn a_second_has_one_moment_and_old_ones_go() {
        let mut monitor = LatencyMonitor::default();
        for second in 0..200 {
            monitor.add("command", second, Duration::from_millis(5));
            monitor.add("command", second, Duration::from_millis(second as u64));
        }
        let (_, series) = monitor.event(b"command").unwrap();
        assert_eq!((series.samples().len(), series.max_ms), (160, 199));
        assert_eq!(series.samples().next(), Some((40, 40)));
        assert!(monitor.forget(b"command") && !monitor.forget(b"command"));
    }
}
