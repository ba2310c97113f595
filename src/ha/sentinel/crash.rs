//! Crashes on request (SENTINEL SIMULATE-FAILURE): test suites end a sentinel in the middle of a failover.

use super::Sentinel;
use super::context::Context;
use super::effects::Effect;

/// A moment of a failover at which the sentinel can be told to crash. The value is its bit in INFO's field
/// `sentinel_simulate_failure_flags`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    /// This sentinel has been elected.
    Election = 1,
    /// The chosen replica has reported that it is a primary.
    Promotion = 2,
}

impl Moment {
    /// The moments by their names in SENTINEL SIMULATE-FAILURE.
    pub const ALL: [(&str, Moment); 2] =
        [("crash-after-election", Moment::Election), ("crash-after-promotion", Moment::Promotion)];
}

impl Sentinel {
    /// Makes the sentinel crash at this moment of its next failover.
    pub fn crash_at(&mut self, moment: Moment) {
        self.context.crashes |= moment as u32;
    }
}

impl Context {
    /// Crashes if it was told to at this moment.
    pub(super) fn crash_if_told(&mut self, moment: Moment) {
        if self.crashes & moment as u32 != 0 {
            self.out.effects.push(Effect::Crash);
        }
    }
}
