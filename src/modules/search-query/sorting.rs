//! A stable sort that runs in slices: a merge sort from the bottom up.

use std::cmp::Ordering;
use std::mem;

use seawall_base::tuned;

use crate::work::Work;

/// The number of items that are sorted at once before merging begins.
const FIRST_RUN_ITEMS: usize = 256;
const COMPARISON_UNITS: usize = 2;

/// A sort in progress. All its steps must use the same method and the same total order.
#[derive(Clone, Debug)]
pub struct Sorting<T> {
    /// Sorted runs of `width` items.
    items: Vec<T>,
    width: usize,
    /// How many items are in first runs.
    prepared: usize,
    /// What this pass has merged.
    merged: Vec<T>,
    /// How many of them are from the left one of the two current runs.
    taken_left: usize,
}

impl<T: Copy> Sorting<T> {
    /// Does no work yet.
    pub fn new(items: Vec<T>) -> Sorting<T> {
        Sorting { items, width: 1, prepared: 0, merged: Vec::new(), taken_left: 0 }
    }

    /// Goes on, and returns the items once they are sorted. A comparison should take some tens of nanoseconds at most.
    pub fn step(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering, work: &mut Work) -> Option<Vec<T>> {
        if self.prepared == 0 {
            self.width = tuned!(FIRST_RUN_ITEMS, 2..=8);
        }
        while self.prepared < self.items.len() {
            let run = self.prepared..self.items.len().min(self.prepared + self.width);
            work.spend(run.len() * run.len().ilog2() as usize * COMPARISON_UNITS);
            self.prepared = run.end;
            self.items[run].sort_by(&mut compare);
            if work.is_spent() && self.prepared < self.items.len() {
                return None;
            }
        }
        self.step_counting(|a, b, _| compare(a, b), work)
    }

    /// Like [`Sorting::step`], for comparisons that may take long, and count their own work.
    pub fn step_counting(
        &mut self,
        mut compare: impl FnMut(&T, &T, &mut Work) -> Ordering,
        work: &mut Work,
    ) -> Option<Vec<T>> {
        while self.width < self.items.len() {
            self.merged.reserve_exact(self.items.len() - self.merged.len());
            self.merge_two_runs(&mut compare, work);
            if self.merged.len() == self.items.len() {
                mem::swap(&mut self.items, &mut self.merged);
                self.merged.clear();
                self.width *= 2;
            }
            if work.is_spent() && self.width < self.items.len() {
                return None;
            }
        }
        self.merged = Vec::new();
        Some(mem::take(&mut self.items))
    }

    /// Bytes that it has allocated.
    pub fn held_bytes(&self) -> usize {
        (self.items.capacity() + self.merged.capacity()) * size_of::<T>()
    }

    fn merge_two_runs(&mut self, compare: &mut impl FnMut(&T, &T, &mut Work) -> Ordering, work: &mut Work) {
        let taken = self.merged.len() % (2 * self.width);
        let rest = &self.items[self.merged.len() - taken..];
        let (left, right) = rest[..rest.len().min(2 * self.width)].split_at(rest.len().min(self.width));
        let (mut at_left, mut at_right) = (self.taken_left, taken - self.taken_left);
        loop {
            let is_left = at_right == right.len()
                || at_left < left.len() && compare(&left[at_left], &right[at_right], work).is_le();
            self.merged.push(if is_left { left[at_left] } else { right[at_right] });
            at_left += usize::from(is_left);
            at_right += usize::from(!is_left);
            work.spend(COMPARISON_UNITS);
            let is_done = at_left + at_right == left.len() + right.len();
            if is_done || work.is_spent() {
                self.taken_left = if is_done { 0 } else { at_left };
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_of_any_size_give_the_stable_order() {
        for (len, units) in [0, 1, 2, 3, 255, 256, 257, 1500].into_iter().flat_map(|it| [(it, 0), (it, 70)]) {
            let mut items: Vec<(u32, u32)> = (0..len).map(|at| (at * at * 31 % 17, at)).collect();
            let (mut plain, mut counting) = (Sorting::new(items.clone()), Sorting::new(items.clone()));
            let slices = || std::iter::repeat_with(|| Work::of_units(units));
            let plain = slices().find_map(|mut work| plain.step(|a, b| a.0.cmp(&b.0), &mut work));
            let counting =
                slices().find_map(|mut work| counting.step_counting(|a, b, _| a.0.cmp(&b.0), &mut work));
            items.sort();
            assert_eq!((plain, counting), (Some(items.clone()), Some(items)));
        }
    }
}
