//! When a program that never ends has run for long enough: its faults are over, and its work is back or overdue.

use std::time::Duration;

use crate::verdict::{Recovery, Struck};

/// A program has this long to send its first request, or else the time that it is to run.
const START_MAX: Duration = Duration::from_secs(30);
/// A fault whose position has not come in twice the program's time and this one is given up.
const POSITION_MAX: Duration = Duration::from_secs(5);

/// The times for a program that runs until it is stopped.
#[derive(Clone, Copy, Debug)]
pub struct Endless {
    /// It runs for this long after its first request, and longer if its faults need that.
    pub time: Duration,
    /// Its work has this long to come back, once the deployment serves.
    pub recovery_timeout: Duration,
    /// The deployment has this long to serve again, once the faults are over.
    pub outage_timeout: Duration,
}

/// How far a run has come.
pub(super) struct Progress<'a> {
    pub now: Duration,
    pub first_request: Option<Duration>,
    pub faults: &'a [Struck],
    /// If a fault has not begun, the time of its start, or zero if it waits for its position.
    pub next_fault: Option<Duration>,
}

impl Endless {
    /// `recovery` takes time, so it is called only when nothing else decides.
    pub(super) fn is_over(&self, progress: &Progress<'_>, recovery: impl FnOnce() -> Recovery) -> bool {
        let &Progress { now, first_request, faults, next_fault } = progress;
        let Some(began) = first_request else { return now >= self.time.max(START_MAX) };
        let awaits_fault = next_fault.is_some_and(|at| now < (began + 2 * self.time).max(at) + POSITION_MAX);
        let faults_end = faults.iter().filter(|it| it.disturbs).map(|it| it.until.unwrap_or(it.from)).max();
        match faults_end {
            _ if now < began + self.time || awaits_fault => false,
            None => true,
            Some(end) if now < end => false,
            Some(end) => {
                let recovery = recovery();
                let timeout = self.outage_timeout
                    + if recovery.is_served() { 3 * self.recovery_timeout } else { Duration::ZERO };
                recovery.is_decided(self.recovery_timeout) || now >= end + timeout
            }
        }
    }
}
