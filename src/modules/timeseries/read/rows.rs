//! Sources of rows, and the work that they may do at a time.

use std::fmt::Debug;
use std::task::{Poll, ready};

use seawall_base::tuned;

use crate::store::{Labels, Samples};

/// The work of one slice. A unit is the decoding of a sample, about 10 ns.
pub const SLICE_UNITS: usize = 20_000;
/// The work of beginning, moving or freeing a series, whose memory is seldom in a cache.
pub const SERIES_UNITS: usize = 40;
/// The work of freeing a page of chunks.
const PAGE_UNITS: usize = 1000;

/// The work that is left in a slice.
#[derive(Debug)]
pub struct Budget(usize);

impl Budget {
    pub fn of_slice() -> Budget {
        Budget(tuned!(SLICE_UNITS, 1..=200))
    }

    #[cfg(test)]
    pub fn of(units: usize) -> Budget {
        Budget(units)
    }

    /// Pending if nothing is left. A slice must not end before it has changed some state, so work is
    /// [charged](Budget::charge) after it is done.
    #[inline]
    pub fn check(&self) -> Poll<()> {
        if self.0 == 0 { Poll::Pending } else { Poll::Ready(()) }
    }

    #[inline]
    pub fn charge(&mut self, units: usize) {
        self.0 = self.0.saturating_sub(units);
    }

    /// Charges for copying or comparing a text.
    pub fn charge_bytes(&mut self, bytes: usize) {
        self.charge(8 + bytes / 32);
    }

    /// Charges for finding the place of a text among sorted ones.
    pub fn charge_search(&mut self, bytes: usize, texts: usize) {
        self.charge((4 + bytes / 32) * (texts + 2).ilog2() as usize);
    }

    /// Charges for looking at all labels of a series.
    pub fn charge_labels(&mut self, labels: &Labels) {
        self.charge(labels.memory_bytes() / 8);
    }
}

/// Timestamps with one or more values each.
pub trait Rows: Debug {
    /// Appends the values of the next row, and returns its timestamp. It appends nothing while it is pending.
    fn next(&mut self, budget: &mut Budget, values: &mut Vec<f64>) -> Poll<Option<u64>>;

    /// Its size with its buffers, without the samples that it shares.
    fn held_bytes(&self) -> usize;

    /// Frees what would take long to drop. No row is read after it.
    fn dismantle(&mut self, budget: &mut Budget) -> Poll<()>;
}

pub fn vec_bytes<T>(vec: &Vec<T>) -> usize {
    vec.capacity() * size_of::<T>()
}

/// A clone is the last owner of its chunks if their series has been deleted meanwhile.
pub fn dismantle_samples(samples: &mut Samples, budget: &mut Budget) -> Poll<()> {
    while !samples.dismantle(1) {
        budget.charge(PAGE_UNITS);
        ready!(budget.check());
    }
    Poll::Ready(())
}

/// Dismantles and drops things that each hold a series.
pub fn dismantle_each<T>(
    all: &mut Vec<T>,
    budget: &mut Budget,
    dismantle: fn(&mut T, &mut Budget) -> Poll<()>,
) -> Poll<()> {
    while let Some(last) = all.last_mut() {
        ready!(budget.check());
        ready!(dismantle(last, budget));
        all.pop();
        budget.charge(SERIES_UNITS);
    }
    Poll::Ready(())
}
