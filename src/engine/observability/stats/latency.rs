//! Data for the LATENCY commands: the slow moments of each kind of event.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// The maximum number of slow moments that are kept for an event, as in Redis.
const SAMPLES_MAX: usize = 160;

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

#[cfg(test)]
mod tests {
    use super::*;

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
