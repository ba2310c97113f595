//! Sources of rows, and the work that they may do at a time.

use std::fmt::Debug;
use std::task::{Poll, ready};

use seawall_base::tuned;
use seawall_base::work::{SLICE_UNITS, Work};

use crate::store::{Labels, Samples};

/// The work of beginning, moving or freeing a series, whose memory is seldom in a cache.
pub const SERIES_UNITS: usize = 40;
/// The work of freeing a page of chunks.
const PAGE_UNITS: usize = 1000;

/// A unit is the decoding of a sample. A slice must not end before it has changed some state, so work is counted after it
/// is done.
pub fn slice() -> Work {
    Work::of_units(tuned!(SLICE_UNITS, 1..=200))
}

/// The work of copying or comparing a text.
pub fn text_units(bytes: usize) -> usize {
    8 + bytes / 32
}

/// The work of finding the place of a text among sorted ones.
pub fn search_units(bytes: usize, texts: usize) -> usize {
    (4 + bytes / 32) * (texts + 2).ilog2() as usize
}

/// The work of looking at all labels of a series.
pub fn labels_units(labels: &Labels) -> usize {
    labels.memory_bytes() / 8
}

/// Timestamps with one or more values each.
pub trait Rows: Debug {
    /// Appends the values of the next row, and returns its timestamp. It appends nothing while it is pending.
    fn next(&mut self, work: &mut Work, values: &mut Vec<f64>) -> Poll<Option<u64>>;

    /// Its size with its buffers, without the samples that it shares.
    fn held_bytes(&self) -> usize;

    /// Frees what would take long to drop. No row is read after it.
    fn dismantle(&mut self, work: &mut Work) -> Poll<()>;
}

pub fn vec_bytes<T>(vec: &Vec<T>) -> usize {
    vec.capacity() * size_of::<T>()
}

/// A clone is the last owner of its chunks if their series has been deleted meanwhile.
pub fn dismantle_samples(samples: &mut Samples, work: &mut Work) -> Poll<()> {
    while !samples.dismantle(1) {
        work.spend_step(PAGE_UNITS);
        ready!(work.check());
    }
    Poll::Ready(())
}

/// Dismantles and drops things that each hold a series.
pub fn dismantle_each<T>(
    all: &mut Vec<T>,
    work: &mut Work,
    dismantle: fn(&mut T, &mut Work) -> Poll<()>,
) -> Poll<()> {
    while let Some(last) = all.last_mut() {
        ready!(work.check());
        ready!(dismantle(last, work));
        all.pop();
        work.spend(SERIES_UNITS);
    }
    Poll::Ready(())
}
