//! Rows of counters. An item has one in each row, and its estimate is the least of them.

use seawall_base::work::Work;

use crate::hash::{CellWalk, cells};
use crate::pages::Pages;
use crate::room::{NoRoom, Room};

const COUNTER_BYTES: usize = 4;
/// Sums are made for this many counters at a time.
const MERGED_COUNTERS: usize = 4096;

/// The cost of reading or writing one counter in a merge.
const MERGED_COUNTERS_PER_UNIT: usize = 5;

/// A count-min sketch.
#[derive(Clone, Debug)]
pub struct CountMinSketch {
    pub(crate) width: usize,
    pub(crate) depth: usize,
    /// The sum of all increments.
    pub(crate) total: u64,
    pub(super) counters: Pages,
}

impl CountMinSketch {
    /// The bytes of the counters. `None` if there can be no such sketch.
    pub(crate) fn bytes_for(width: u64, depth: u64) -> Option<u64> {
        width.checked_mul(depth)?.checked_mul(COUNTER_BYTES as u64).filter(|bytes| *bytes > 0)
    }

    /// The width and the depth with which an estimate is too high by more than `error` times the total only with this
    /// probability. Redis computes the depth in 32 bits.
    pub(crate) fn dimensions_for(error: f64, probability: f64) -> (u64, u64) {
        let depth = libm::ceilf(libm::log10f(probability as f32) / libm::log10f(0.5));
        (libm::ceil(2.0 / error) as u64, depth as u64)
    }

    pub(crate) fn new(width: u64, depth: u64, room: &mut Room) -> Result<CountMinSketch, NoRoom> {
        let counters = Pages::zeros(room.reserve(Self::bytes_for(width, depth).ok_or(NoRoom::TooLarge)?)?);
        Ok(CountMinSketch { width: width as usize, depth: depth as usize, total: 0, counters })
    }

    /// At least the sum of the item's increments, or the largest `u32`.
    pub fn estimate(&self, item: &[u8]) -> u32 {
        let counters =
            cells(item, self.width, self.depth).map(|cell| self.counters.u32(cell * COUNTER_BYTES));
        counters.fold(u32::MAX, u32::min)
    }

    /// [`CountMinSketch::estimate`] in slices.
    pub(crate) fn search(
        &self,
        item: &[u8],
        (walk, least): &mut (CellWalk, Option<u32>),
        work: &mut Work,
    ) -> Option<u64> {
        let lower =
            |cell| *least = Some(least.unwrap_or(u32::MAX).min(self.counters.u32(cell * COUNTER_BYTES)));
        walk.go_on(item, (self.width, self.depth), work, lower)?;
        least.map(u64::from)
    }

    /// The cost of [`CountMinSketch::sum_of`].
    pub(crate) fn sum_units(&self, sources: usize) -> usize {
        (self.width * self.depth).saturating_mul(sources + 2) / MERGED_COUNTERS_PER_UNIT
    }

    /// Returns the new estimate.
    pub fn increase(&mut self, item: &[u8], increment: u64) -> u32 {
        self.total = self.total.wrapping_add(increment);
        let increment = u32::try_from(increment).unwrap_or(u32::MAX);
        cells(item, self.width, self.depth).fold(u32::MAX, |least, cell| {
            let count = self.counters.u32(cell * COUNTER_BYTES).saturating_add(increment);
            self.counters.set_u32(cell * COUNTER_BYTES, count);
            least.min(count)
        })
    }

    /// The weighted sum of sketches that have the dimensions of this one. `None` if a counter or the total would be out
    /// of range. The weights' absolute values must add up to less than 2^95.
    pub(crate) fn sum_of(&self, sources: &[(CountMinSketch, i128)]) -> Option<CountMinSketch> {
        let total = sources.iter().try_fold(0_i128, |total, (source, weight)| {
            total.checked_add(weight.checked_mul(source.total.into())?)
        });
        let total = u64::try_from(i64::try_from(total?).ok()?).ok()?;
        let mut counters = Pages::zeros(self.counters.len());
        for start in (0..counters.len()).step_by(MERGED_COUNTERS * COUNTER_BYTES) {
            let end = counters.len().min(start + MERGED_COUNTERS * COUNTER_BYTES);
            counters.write(start, sums(sources, start..end)?.as_flattened());
        }
        Some(CountMinSketch { total, counters, ..*self })
    }
}

/// The weighted sums of the counters in a range of bytes.
fn sums(
    sources: &[(CountMinSketch, i128)],
    range: std::ops::Range<usize>,
) -> Option<Vec<[u8; COUNTER_BYTES]>> {
    let mut sums = vec![0_i128; range.len() / COUNTER_BYTES];
    for (source, weight) in sources {
        let counters = source.counters.runs(range.clone()).flat_map(|run| run.as_chunks().0);
        for (sum, counter) in sums.iter_mut().zip(counters) {
            *sum += weight * i128::from(u32::from_le_bytes(*counter));
        }
    }
    sums.into_iter().map(|sum| u32::try_from(sum).ok().map(u32::to_le_bytes)).collect()
}
