//! Sorts a stream of unknown length. It keeps short sorted runs, so no push or pop moves many items.

use std::cmp::Ordering;
use std::mem;

use seawall_base::tuned;
use seawall_search_query::work::Work;

use super::heap;

const RUN_ITEMS: usize = 1024;

/// All calls must pass the same total order.
#[derive(Debug)]
pub struct Sorter<T> {
    unsorted: Vec<T>,
    /// Each is descending, and lacks its least item.
    runs: Vec<Vec<T>>,
    /// A heap of the least item of each run, with the run's number.
    heads: Vec<(T, usize)>,
    run_items: usize,
}

impl<T> Default for Sorter<T> {
    fn default() -> Sorter<T> {
        let run_items = tuned!(RUN_ITEMS, 1..=8);
        Sorter { unsorted: Vec::new(), runs: Vec::new(), heads: Vec::new(), run_items }
    }
}

impl<T: Copy> Sorter<T> {
    #[inline]
    pub fn push(&mut self, item: T, order: impl Fn(&T, &T) -> Ordering, work: &mut Work) {
        self.unsorted.push(item);
        if self.unsorted.len() >= self.run_items {
            self.close_run(&order, work);
            self.unsorted.reserve_exact(self.run_items);
        }
    }

    fn close_run(&mut self, order: &impl Fn(&T, &T) -> Ordering, work: &mut Work) {
        let mut run = mem::take(&mut self.unsorted);
        work.spend(run.len() * (run.len() + 1).ilog2() as usize);
        run.sort_unstable_by(|a, b| order(b, a));
        let Some(least) = run.pop() else { return };
        if self.heads.is_empty() {
            self.runs.clear();
        }
        heap::push(&mut self.heads, (least, self.runs.len()), |a, b| order(&a.0, &b.0).is_lt());
        self.runs.push(run);
    }

    /// Removes the least item.
    #[inline]
    pub fn pop(&mut self, order: impl Fn(&T, &T) -> Ordering, work: &mut Work) -> Option<T> {
        if !self.unsorted.is_empty() {
            self.close_run(&order, work);
        }
        let (least, run) = *self.heads.first()?;
        if let Some(next) = self.runs[run].pop() {
            self.heads[0].0 = next;
        } else {
            self.runs[run] = Vec::new();
            self.heads.swap_remove(0);
        }
        work.spend(heap::change_units(self.heads.len()));
        heap::sift_down(&mut self.heads, |a, b| order(&a.0, &b.0).is_lt());
        Some(least)
    }

    /// After a pop: what the next one returns.
    pub fn peek(&self) -> Option<&T> {
        self.heads.first().map(|head| &head.0)
    }

    pub fn memory_bytes(&self) -> usize {
        let last_items = self.runs.last().map_or(0, Vec::capacity);
        let other_items = self.heads.len().saturating_sub(1) * self.run_items;
        (self.unsorted.capacity() + last_items + other_items) * size_of::<T>()
    }
}
