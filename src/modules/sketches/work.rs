//! Work is counted, not timed. Each operation has a fixed cost in nanoseconds, near what it takes on a usual processor.

use seawall_base::tuned;

const SLICE_NS: u64 = 250_000;
/// The cost of a visit to one place of a sketch, which may miss the processor's caches.
pub const PROBE_NS: u64 = 30;

/// The work that may still be done.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    left_ns: u64,
}

impl Work {
    pub fn unlimited() -> Work {
        Work { left_ns: u64::MAX }
    }

    /// The work of some steps of a long read.
    pub fn of_steps(steps: u64) -> Work {
        Work { left_ns: steps * tuned!(SLICE_NS, 1..=400) }
    }

    /// The work that the budget of a request allows.
    pub fn of_budget(slices: u64) -> Work {
        Work { left_ns: slices.saturating_mul(SLICE_NS) }
    }

    #[inline]
    pub fn spend(&mut self, cost_ns: u64) {
        self.left_ns = self.left_ns.saturating_sub(cost_ns);
    }

    /// Pays for an operation that is about to be done. `None` if nothing was left, so each slice does at least one.
    #[inline]
    pub fn take(&mut self, cost_ns: u64) -> Option<()> {
        (!self.is_spent()).then(|| self.spend(cost_ns))
    }

    #[inline]
    pub fn is_spent(&self) -> bool {
        self.left_ns == 0
    }

    pub fn covers(&self, cost_ns: u64) -> bool {
        cost_ns <= self.left_ns
    }
}
