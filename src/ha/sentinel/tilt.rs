//! TILT mode: the sentinel was not running for a while, so it does not trust what it believes.
//!
//! The time in which the sentinel was stopped does not count: [`Clock::read`] returns a time that has stood
//! still meanwhile. So a stop of the sentinel does not make others look silent.
//!
//! What is outdated then is what the sentinel knows of the others. So TILT mode ends as soon as each has
//! answered a PING that was sent after the stop: what it had sent before is read by then. A sentinel on a
//! busy machine, which is stopped again and again, can do failovers in between.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

/// What a tick means for TILT mode.
#[deprecated(note = "use `Transition`")]
pub type Turn = Transition;

/// Of a longer time between two inputs, only this much counts.
const STEP_MAX: Duration = Duration::from_millis(500);

/// The time that the sentinel was able to watch.
#[derive(Clone, Copy, Debug, Default)]
pub struct Clock {
    read_at: Monotonic,
    /// How long the sentinel has been stopped in all.
    stopped: Duration,
}

impl Clock {
    /// A clock that starts now.
    pub fn new(now: Monotonic) -> Clock {
        Clock { read_at: now, stopped: Duration::ZERO }
    }

    /// Converts the node's time to the time that was watched.
    pub fn read(&mut self, now: Monotonic) -> Monotonic {
        let step = now - self.read_at;
        self.read_at = self.read_at.max(now);
        self.stopped += step.saturating_sub(STEP_MAX);
        Monotonic(self.read_at.0.saturating_sub(self.stopped.as_nanos() as u64))
    }

    /// Converts a time that was watched to the node's time.
    pub fn node_time(&self, watched: Monotonic) -> Monotonic {
        watched + self.stopped
    }
}

/// Whether the sentinel is in TILT mode.
#[derive(Clone, Debug, Default)]
pub struct Tilt {
    /// The node's time at the last tick.
    ticked_at: Option<Monotonic>,
    /// When the last late tick was, in the node's time. `None` outside of TILT mode.
    pub(super) since: Option<Monotonic>,
    /// When the last late tick was, in the time that was watched.
    late_at: Monotonic,
    /// How often TILT mode has begun.
    pub(super) total: u64,
}

/// What a tick means for TILT mode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Transition {
    /// The sentinel was stopped, and TILT mode has begun.
    Begun,
    /// The sentinel was stopped again in TILT mode.
    Prolonged,
    /// The sentinel was not stopped.
    None,
}

impl Tilt {
    /// Whether the sentinel only watches.
    pub fn is_on(&self) -> bool {
        self.since.is_some()
    }

    /// A tick at this time of the node's clock, which is `watched` in the time that was watched.
    pub(super) fn tick(&mut self, now: Monotonic, watched: Monotonic, trigger: Duration) -> Transition {
        let before = self.ticked_at.replace(now);
        if before.is_none_or(|before| now - before <= trigger) {
            return Transition::None;
        }
        self.late_at = watched;
        if self.since.replace(now).is_some() {
            sometimes!("sentinel: TILT is prolonged");
            return Transition::Prolonged;
        }
        self.total += 1;
        sometimes!("sentinel: TILT begins");
        Transition::Begun
    }

    /// Ends TILT mode if it has lasted for `period`, or if everything is read that others had sent until the
    /// last late tick. Returns whether it has ended now.
    pub(super) fn end(
        &mut self,
        now: Monotonic,
        period: Duration,
        is_read: impl FnOnce(Monotonic) -> bool,
    ) -> bool {
        let Some(since) = self.since else { return false };
        let is_over = now - since > period || is_read(self.late_at);
        if is_over {
            self.since = None;
            sometimes!("sentinel: TILT ends");
        }
        is_over
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_in_which_the_sentinel_was_stopped_does_not_count() {
        let at = |ms: u64| Monotonic(ms * 1_000_000);
        let mut clock = Clock::new(at(1000));
        assert_eq!(clock.read(at(1100)), at(1100));
        assert_eq!(clock.read(at(4600)), at(1600));
        assert_eq!(clock.read(at(4700)), at(1700));
        assert_eq!(clock.node_time(at(1800)), at(4800));
    }
}
