//! Each operation has a fixed cost in units of [`Work`], near what it takes on a usual processor.

use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};

/// The cost of a visit to one place of a sketch, which may miss the processor's caches.
pub const PROBE_UNITS: usize = 3;

/// The work of some steps of a long read.
#[inline]
pub fn slices(count: usize) -> Work {
    Work::of_units(count * tuned!(SLICE_UNITS, 1..=40))
}
