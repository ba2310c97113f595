//! The size of a slice of a read.

use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};

/// Copying this many bytes into a reply is a unit of work.
pub const BYTES_PER_UNIT: usize = 10;

#[inline]
pub fn slice() -> Work {
    Work::of_units(tuned!(SLICE_UNITS, 1..=20))
}

/// A text with more bytes spends a whole slice.
#[inline]
pub fn step_bytes() -> usize {
    slice().left_units() * BYTES_PER_UNIT
}
