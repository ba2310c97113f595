//! Slices are measured in work done, so that a simulated run repeats.
//!
//! Every type counts with [`Work`], and the simulator checks each when it is dropped. A type whose steps are small tunes
//! [`SLICE_UNITS`] to a range of its own, so that the simulator's small values take several slices.

use std::task::Poll;

use crate::{bounded, tuned};

/// A quarter of a millisecond.
pub const SLICE_UNITS: usize = 25_000;
/// How far the last step of a slice may exceed it, with the small documents of the simulator. Freeing a cursor
/// alone counts half of this.
const OVERRUN_UNITS: usize = 2000;
/// The most that [`Work::spend_step`] counts beyond the limit. A loop that does not stop still exceeds the bound.
const LATE_UNITS_MAX: usize = OVERRUN_UNITS / 4;

/// What is left of a slice. A unit is about 10 ns. A function that gets one makes progress even if it is spent.
#[derive(Debug)]
pub struct Work {
    limit_units: usize,
    spent_units: usize,
}

impl Work {
    /// One slice.
    pub fn slice() -> Work {
        Work::of_units(tuned!(SLICE_UNITS, 50..=2000))
    }

    /// A slice of any size.
    #[inline]
    pub fn of_units(limit_units: usize) -> Work {
        Work { limit_units, spent_units: 0 }
    }

    /// Counts work that has been done.
    #[inline]
    pub fn spend(&mut self, units: usize) {
        self.spent_units = self.spent_units.saturating_add(units);
    }

    /// Whether the caller has to stop, and go on in another slice.
    #[inline]
    pub fn is_spent(&self) -> bool {
        self.spent_units >= self.limit_units
    }

    /// What may still be spent.
    #[inline]
    pub fn left_units(&self) -> usize {
        self.limit_units.saturating_sub(self.spent_units)
    }

    /// All that has been counted.
    pub fn spent_units(&self) -> usize {
        self.spent_units
    }
}

#[doc(hidden)]
impl Work {
    /// What a write may do at once, given the slices of its request's budget.
    #[inline]
    pub fn of_slices(slices: u64) -> Work {
        Work::of_units(usize::try_from(slices).unwrap_or(usize::MAX).saturating_mul(SLICE_UNITS))
    }

    /// For work that must not stop.
    #[inline]
    pub fn unlimited() -> Work {
        Work::of_units(usize::MAX)
    }

    /// Counts a step that cannot be divided, and may be larger than a slice. True if the caller may go on.
    #[inline]
    pub fn spend_step(&mut self, units: usize) -> bool {
        self.spend(units.min(self.left_units().max(LATE_UNITS_MAX)));
        !self.is_spent()
    }

    /// Pays for a step that is about to be taken. `None` if nothing was left, so each slice takes at least one.
    #[inline]
    pub fn begin_step(&mut self, units: usize) -> Option<()> {
        (!self.is_spent()).then(|| _ = self.spend_step(units))
    }

    /// Pending if the caller has to stop.
    #[inline]
    pub fn check(&self) -> Poll<()> {
        if self.is_spent() { Poll::Pending } else { Poll::Ready(()) }
    }

    /// Whether this many units are left.
    #[inline]
    pub fn covers(&self, units: usize) -> bool {
        units <= self.left_units()
    }
}

impl Drop for Work {
    #[inline]
    fn drop(&mut self) {
        bounded!("a slice", self.spent_units, self.limit_units.saturating_add(OVERRUN_UNITS));
    }
}
