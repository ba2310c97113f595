//! Slices are measured in work done, so that a simulated run repeats.

use seawall_base::{bounded, tuned};

/// A quarter of a millisecond.
pub const SLICE_UNITS: usize = 25_000;
/// How far the last step of a slice may exceed it, with the small documents of the simulator. Freeing a cursor
/// alone counts half of this.
const OVERRUN_UNITS: usize = 2000;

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

impl Drop for Work {
    #[inline]
    fn drop(&mut self) {
        bounded!("a slice", self.spent_units, self.limit_units.saturating_add(OVERRUN_UNITS));
    }
}
