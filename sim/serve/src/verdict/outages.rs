//! The faults of a run, and the times in which its deployment could not serve. No program is to blame for those.

use std::ops::Range;
use std::time::Duration;

/// A fault that has begun.
#[derive(Clone, Debug)]
pub struct Struck {
    pub from: Duration,
    /// `None` if it lasts until the program has ended.
    pub until: Option<Duration>,
    pub text: String,
    /// Whether it can hold up a request. A jump of time cannot.
    pub disturbs: bool,
    /// Whether it takes a server's files away.
    pub wipes: bool,
}

/// The times in which some shard had no primary that took writes from all of the program's processes.
#[derive(Clone, Debug, Default)]
pub struct Outages(Vec<Range<Duration>>);

impl Outages {
    /// Notes whether the deployment could serve at a time, which is later than the last.
    pub fn note(&mut self, now: Duration, serves: bool) {
        match self.0.last_mut().filter(|last| last.end == Duration::MAX) {
            Some(last) if serves => last.end = now,
            None if !serves => self.0.push(now..Duration::MAX),
            _ => {}
        }
    }

    /// Since when the deployment serves. `None` if it does not.
    pub fn over_since(&self) -> Option<Duration> {
        Some(self.0.last().map_or(Duration::ZERO, |last| last.end)).filter(|end| *end != Duration::MAX)
    }

    pub(super) fn has_any_ended(&self) -> bool {
        self.0.first().is_some_and(|first| first.end != Duration::MAX)
    }

    /// For how much of this time the deployment could serve.
    pub(super) fn serving_time(&self, time: &Range<Duration>) -> Duration {
        let later = &self.0[self.0.partition_point(|it| it.end <= time.start)..];
        let within = later.iter().take_while(|it| it.start < time.end);
        let lost: Duration =
            within.map(|it| it.end.min(time.end).saturating_sub(it.start.max(time.start))).sum();
        time.end.saturating_sub(time.start).saturating_sub(lost)
    }

    pub(super) fn all(&self) -> &[Range<Duration>] {
        &self.0
    }
}
