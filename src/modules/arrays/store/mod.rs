//! The data structure: a B+ tree over the indexes that have elements.
//!
//! No operation depends on the size of a hole. Clones share all nodes but the root.

mod element;
mod page;
mod ring;
mod span;
mod tree;

use std::ops::Range;

pub use element::Element;
pub use page::{ELEMENTS_MAX, Page};
use seawall_data::types::{Movable, Moves};
pub use span::Span;
use tree::Node;

/// An array. Its indexes are below `u64::MAX`, so each range of them has an end.
#[derive(Clone, Debug, Default)]
pub struct Array {
    root: Node,
    /// The index at which ARINSERT and ARRING go on.
    pub(crate) cursor: u64,
}

impl Array {
    /// The number of elements.
    pub(crate) fn count(&self) -> usize {
        self.root.totals().elements
    }

    /// The number of elements in a range.
    pub(crate) fn count_in(&self, range: &Range<u64>) -> usize {
        if range.is_empty() { 0 } else { self.root.count_in(range) }
    }

    /// The number of elements in a span, or `most` if that is less. A few pages are faster to count than a long range.
    pub(crate) fn count_up_to(&self, span: &Span, most: usize) -> usize {
        if most > 64 * ELEMENTS_MAX {
            return self.count_in(&span.range).min(most);
        }
        let mut count = 0;
        self.walk_pages(&mut span.clone(), &mut |page, positions| {
            count += positions.len();
            (count >= most).then(|| page.index(positions.start))
        });
        count.min(most)
    }

    /// The highest index that has an element, plus one.
    pub(crate) fn end(&self) -> u64 {
        self.root.end()
    }

    pub(crate) fn get(&self, index: u64) -> Option<Element<'_>> {
        self.root.get(index)
    }

    /// True if the index had no element.
    pub(crate) fn set(&mut self, index: u64, element: Element<'_>) -> bool {
        let is_new = self.root.set(index, element);
        self.root.split_root();
        is_new
    }

    /// Removes the elements of a range. Returns those that are not freed yet, which may be many.
    pub(crate) fn remove(&mut self, range: &Range<u64>) -> Array {
        Array { root: self.root.remove_from_root(range), cursor: 0 }
    }

    /// Calls `each` for the elements of a span until it returns false, and takes what was visited off the span.
    /// True if `each` has never returned false.
    pub(crate) fn walk(&self, span: &mut Span, mut each: impl FnMut(u64, Element<'_>) -> bool) -> bool {
        let is_reversed = span.is_reversed;
        self.walk_pages(span, &mut |page, positions| page.walk(positions, is_reversed, &mut each))
    }

    /// [`Array::walk`] by pages, each with its positions that lie in the span. To stop, `each` returns the last index
    /// that it has visited.
    pub(crate) fn walk_pages(&self, span: &mut Span, each: &mut tree::Visit<'_>) -> bool {
        let last = if span.range.is_empty() { None } else { self.root.walk(span, each) };
        match last {
            Some(index) => span.pass(index),
            None => span.range.start = span.range.end,
        }
        last.is_none()
    }

    pub(crate) fn pages(&self) -> usize {
        self.root.totals().pages
    }

    /// The number of entries in the root, if they lead to further directories.
    pub(crate) fn directories(&self) -> usize {
        self.root.directories()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.root.totals().bytes
    }

    pub(crate) fn own_bytes(&self) -> usize {
        self.root.unshared_bytes()
    }

    /// Frees about this many pages. True if at most one is left.
    pub(crate) fn free(&mut self, mut pages: usize) -> bool {
        self.root.free(&mut pages);
        self.pages() <= 1
    }
}

impl Movable for Array {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.root.defrag(moves)
    }
}
