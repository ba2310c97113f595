//! An array in pages, which clones share. Growing it moves at most one page.

use std::ops::{Index, IndexMut};
use std::rc::Rc;

const PAGE_ITEMS: usize = 2048;

#[derive(Clone, Default, Debug)]
pub struct Paged<T> {
    full: Vec<Rc<[T]>>,
    last: Vec<T>,
}

impl<T: Clone> Paged<T> {
    pub fn len(&self) -> usize {
        self.full.len() * PAGE_ITEMS + self.last.len()
    }

    pub fn push(&mut self, item: T) {
        if self.last.len() == PAGE_ITEMS {
            self.full.push(self.last.drain(..).collect());
        }
        self.last.push(item);
    }

    pub fn clear(&mut self) {
        self.full.clear();
        self.last.clear();
    }

    pub fn get(&self, at: usize) -> Option<&T> {
        (at < self.len()).then(|| &self[at])
    }

    pub fn memory_bytes(&self) -> usize {
        (self.full.len() * PAGE_ITEMS + self.last.capacity()) * size_of::<T>()
    }

    /// The bytes that a write to this item would copy.
    pub fn shared_bytes(&self, at: usize) -> usize {
        let shared = self.full.get(at / PAGE_ITEMS).filter(|page| Rc::strong_count(page) > 1);
        shared.map_or(0, |page| size_of_val(&**page))
    }
}

impl<T> Index<usize> for Paged<T> {
    type Output = T;

    #[inline]
    fn index(&self, at: usize) -> &T {
        &self.full.get(at / PAGE_ITEMS).map_or(&self.last[..], |page| page)[at % PAGE_ITEMS]
    }
}

impl<T: Clone> IndexMut<usize> for Paged<T> {
    fn index_mut(&mut self, at: usize) -> &mut T {
        &mut self.full.get_mut(at / PAGE_ITEMS).map_or(&mut self.last[..], Rc::make_mut)[at % PAGE_ITEMS]
    }
}
