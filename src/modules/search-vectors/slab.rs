//! Records with stable numbers, in pages that clones share.

use std::ops::{Index, IndexMut};

use seawall_data::types::module::pages::{Page, Pages};
use seawall_data::types::size_class;
use seawall_vectors::rows::Rows;

/// The number of a record. It depends on the order of changes, so no answer may depend on it.
pub type Id = u32;
/// No record has this number.
pub const NONE: Id = Id::MAX;

/// How bytes are counted.
#[derive(Clone, Copy)]
pub enum Count {
    /// From running totals.
    Kept,
    /// Page by page.
    Again,
}

impl Count {
    pub fn bytes<P: Page>(self, pages: &Pages<P>) -> usize {
        match self {
            Count::Kept => pages.memory_bytes(),
            Count::Again => {
                size_class(size_of_val(&**pages)) + pages.iter().map(P::memory_bytes).sum::<usize>()
            }
        }
    }
}

#[derive(Clone, Debug)]
pub struct Slab<T> {
    records: Rows<T>,
    vacant: Rows<Id>,
}

impl<T: Clone + Default> Slab<T> {
    pub fn new() -> Slab<T> {
        Slab { records: Rows::new(1), vacant: Rows::new(1) }
    }

    pub fn is_empty(&self) -> bool {
        self.records.len() == self.vacant.len()
    }

    pub fn insert(&mut self, record: T) -> Id {
        let Some(last) = (self.vacant.len() as u32).checked_sub(1) else {
            self.records.push(&[record]);
            return self.records.len() as Id - 1;
        };
        let id = self.vacant.get(last)[0];
        self.vacant.swap_remove(last);
        self[id] = record;
        id
    }

    pub fn remove(&mut self, id: Id) {
        self.vacant.push(&[id]);
    }

    pub fn bytes(&self, count: Count) -> usize {
        count.bytes(&self.records.pages) + count.bytes(&self.vacant.pages)
    }

    pub fn free_step(&mut self, pages: &mut usize) -> bool {
        self.records.pages.free_step(pages) && self.vacant.pages.free_step(pages)
    }
}

impl<T: Clone + Default> Index<Id> for Slab<T> {
    type Output = T;

    #[inline]
    fn index(&self, id: Id) -> &T {
        &self.records.get(id)[0]
    }
}

impl<T: Clone + Default> IndexMut<Id> for Slab<T> {
    fn index_mut(&mut self, id: Id) -> &mut T {
        &mut self.records.get_mut(id)[0]
    }
}
