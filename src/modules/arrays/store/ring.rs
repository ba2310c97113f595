//! An array as a ring buffer.
//!
//! The size of a ring is not stored. It is taken to be the array's end, so a write with another size may first have to
//! put the newest elements in order.

use std::ops::Range;

use super::page::partition_point;
use super::tree::Node;
use super::{Array, Element, Page};

impl Array {
    /// Writes at the cursor, which wraps at `size`.
    pub(crate) fn push_to_ring(&mut self, size: u64, element: Element<'_>) {
        let index = self.cursor % size;
        self.set(index, element);
        self.cursor = index + 1;
    }

    /// Prepares for a ring of this size. If the ring shrinks, or grows after it has wrapped, only the newest elements
    /// remain, from index 0 on and back to the first hole. What is left of the old array is returned then.
    pub(crate) fn resize_ring(&mut self, size: u64) -> Option<Array> {
        let end = self.end();
        if size == end || (size > end && !(1..end).contains(&self.cursor)) {
            return None;
        }
        let kept = self.newest_runs(size.min(end));
        let cursor = kept.iter().map(|run| run.end - run.start).sum();
        let resized = Array { root: Node::of_pages(self.take_renumbered(kept)), cursor };
        Some(std::mem::replace(self, resized))
    }

    /// The last `count` indexes before the cursor, the older ones first. Below 0 they go on at the array's end.
    /// `count` is at most that end.
    pub(crate) fn newest(&self, count: u64) -> [Range<u64>; 2] {
        let end = self.end();
        let cursor = if self.cursor == 0 { end } else { self.cursor };
        [end - count.saturating_sub(cursor)..end, cursor.saturating_sub(count)..cursor]
    }

    /// The newest elements without a hole among them, `most` at most, the older ones first.
    fn newest_runs(&self, most: u64) -> [Range<u64>; 2] {
        let end = self.end();
        let cursor = self.cursor.checked_sub(1).map_or(end, |last| last % end + 1);
        let newer = self.run_before(cursor, most);
        [self.run_before(end, if newer.start == 0 { most - newer.end } else { 0 }), newer]
    }

    /// The longest range without holes that has this end, and `most` elements at most.
    fn run_before(&self, end: u64, most: u64) -> Range<u64> {
        let most = most.min(end).min(self.count() as u64) as usize;
        let len = partition_point(most, |len| self.count_in(&(end - 1 - len as u64..end)) > len);
        end - len as u64..end
    }

    /// Pages are moved and not copied, so a resize needs hardly any memory.
    fn take_renumbered(&mut self, runs: [Range<u64>; 2]) -> Vec<Page> {
        let (mut taken, mut pages) = (Vec::new(), Vec::new());
        runs.iter().rev().filter(|run| !run.is_empty()).for_each(|run| self.root.take_pages(run, &mut taken));
        taken.into_iter().rev().for_each(|page| append(&mut pages, page));
        pages
    }
}

/// Small pages are joined, or each resize would leave more of them.
fn append(pages: &mut Vec<Page>, mut page: Page) {
    page.renumber(pages.last().map_or(0, Page::end));
    let Some(last) = pages.last_mut().filter(|last| last.can_take(&page)) else { return pages.push(page) };
    for at in 0..page.len() {
        last.set(page.index(at), page.element(at));
    }
}
