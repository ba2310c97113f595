//! An array of rows of one width, in pages that clones share.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::{Pages, RC_BYTES};
use seawall_data::types::{Movable, Moves};

const PAGE_BYTES: usize = 16 * 1024;
/// Pages of wide rows are larger, to have about this many. The first write after a clone counts a reference to each page.
const WIDE_ROWS_PER_PAGE: usize = 32;
const WIDE_PAGE_BYTES_MAX: usize = 256 * 1024;

/// Rows are added and removed at the end. The first page starts with one row and doubles.
#[derive(Clone, Debug)]
pub struct Rows<T> {
    /// Other files only count and free them.
    pub pages: Pages<Rc<[T]>>,
    width: usize,
    rows_per_page: usize,
    /// `u64::MAX / rows_per_page`, which turns a division into a multiplication.
    reciprocal: u64,
    len: usize,
}

impl<T: Clone + Default> Rows<T> {
    pub fn new(width: usize) -> Rows<T> {
        let row_bytes = width * size_of::<T>();
        let wide_bytes = (tuned!(WIDE_ROWS_PER_PAGE, 1..=3) * row_bytes).next_power_of_two();
        let page_bytes = wide_bytes.min(WIDE_PAGE_BYTES_MAX).max(tuned!(PAGE_BYTES, 16..=256));
        let rows_per_page = ((page_bytes - RC_BYTES) / row_bytes).max(1);
        let reciprocal = u64::MAX / rows_per_page as u64;
        Rows { pages: Pages::default(), width, rows_per_page, reciprocal, len: 0 }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The rows from this one to the end of its page.
    pub fn run_from(&self, row: u32) -> impl Iterator<Item = &[T]> {
        let (page, start) = self.place(row);
        self.pages[page][start..].chunks_exact(self.width).take(self.len - row as usize)
    }

    /// The page of a row, and where the row begins in it.
    #[inline]
    fn place(&self, row: u32) -> (usize, usize) {
        let page = (((u128::from(row) + 1) * u128::from(self.reciprocal)) >> 64) as usize;
        (page, (row as usize - page * self.rows_per_page) * self.width)
    }

    #[inline]
    pub fn get(&self, row: u32) -> &[T] {
        let (page, start) = self.place(row);
        &self.pages[page][start..start + self.width]
    }

    pub fn get_mut(&mut self, row: u32) -> &mut [T] {
        let (page, start) = self.place(row);
        &mut self.pages.items_mut(page)[start..start + self.width]
    }

    pub fn push(&mut self, items: &[T]) {
        let row = self.len as u32;
        let (page, start) = self.place(row);
        if self.pages.get(page).is_none_or(|page| page.len() == start) {
            self.grow(page);
        }
        self.len += 1;
        self.get_mut(row).clone_from_slice(items);
    }

    fn grow(&mut self, page: usize) {
        let old = self.pages.get(page).map_or(&[][..], |old| old);
        let rows = (2 * self.len).clamp(1, self.rows_per_page);
        let added = std::iter::repeat_n(T::default(), rows * self.width - old.len());
        let new: Rc<[T]> = old.iter().cloned().chain(added).collect();
        self.pages.splice(page..self.pages.len(), [new]);
    }

    /// Removes a row. The last one takes its place.
    pub fn swap_remove(&mut self, row: u32) {
        self.len -= 1;
        let last = self.len as u32;
        let moved: Vec<T> = self.get_mut(last).iter_mut().map(std::mem::take).collect();
        if row != last {
            self.get_mut(row).clone_from_slice(&moved);
        }
        if self.place(last).1 == 0 {
            self.pages.pop();
        }
    }
}

impl<T: Clone> Movable for Rows<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.pages.defrag(moves)
    }
}
