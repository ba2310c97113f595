//! Slices in the steps of paths. A [`Budget`] is copied while a path runs, so it cannot hold the slice's [`Work`].

use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};
use seawall_jsonpath::Budget;

const UNITS_PER_TWO_STEPS: usize = 5;

fn work() -> Work {
    Work::of_units(tuned!(SLICE_UNITS, 3..=500))
}

/// The steps that a write may take at once, given the slices of its request's budget.
pub fn steps_of(slices: u64) -> u64 {
    slices.saturating_mul((2 * SLICE_UNITS / UNITS_PER_TWO_STEPS) as u64)
}

pub fn slice() -> Budget {
    Budget::new((2 * work().left_units() / UNITS_PER_TWO_STEPS) as u64)
}

/// Shows the simulator what a slice has spent.
pub fn end_slice(budget: &Budget) {
    work().spend((budget.spent() as usize).saturating_mul(UNITS_PER_TWO_STEPS) / 2);
}
