//! How far simulated time may go. It follows the real clock, and runs a little ahead of it while a request is under way.

use std::cell::Cell;
use std::time::Duration;

const STEP_MAX: Duration = Duration::from_millis(2);
/// The real clock ticks each millisecond, which is ten times what a real server takes. So a request gets this much time at once.
const REQUEST_TIME: Duration = Duration::from_millis(1);
const REQUEST_STEP: Duration = Duration::from_micros(25);
const LEAD_MAX: Duration = Duration::from_millis(5);

/// Times count from when the ports were bound.
#[derive(Default)]
pub(super) struct Pace {
    /// The real time, as last told.
    pub real: Cell<Duration>,
    /// The sum of all jumps.
    pub skipped: Cell<Duration>,
    hurries_until: Cell<Duration>,
    /// The longest time for which the simulation has been behind the real clock.
    pub lag: Cell<Duration>,
    /// Whether it is behind on purpose, after a jump.
    pub is_excused: Cell<bool>,
}

impl Pace {
    pub fn on_request(&self, now: Duration) {
        self.hurries_until.set(now + REQUEST_TIME);
    }

    pub fn on_reply(&self) {
        self.hurries_until.take();
    }

    /// The time that may pass next. `None` if the simulation has to wait for the real clock.
    pub fn step(&self, now: Duration) -> Option<Duration> {
        let due = self.real.get() + self.skipped.get();
        match self.is_excused.get() {
            true => self.is_excused.set(due > now + STEP_MAX),
            false => self.lag.set(self.lag.get().max(due.saturating_sub(now))),
        }
        match due.checked_sub(now).filter(|lag| *lag > REQUEST_STEP) {
            Some(lag) => Some(lag.min(STEP_MAX)),
            None => (now < self.hurries_until.get().min(due + LEAD_MAX)).then_some(REQUEST_STEP),
        }
    }
}
