//! A list of pages that clones share until one of them writes. It counts their bytes, and frees them in slices.

use std::ops::{Deref, Range};
use std::rc::Rc;

use crate::types::size_class;
use crate::types::{Movable, Moves};

/// `Rc` keeps two counts before its value.
pub const RC_BYTES: usize = 2 * size_of::<usize>();

/// A reference to a shared page: `Rc<[T]>`, an `Rc` of a [`PageContent`], or a type that wraps one of them.
pub trait Page: Clone {
    type Content: ?Sized;

    /// The content, which is copied first if it is shared.
    fn make_mut(&mut self) -> &mut Self::Content;
    /// Shared bytes count fully. It is called before and after each edit, so it must be cheap.
    fn memory_bytes(&self) -> usize;
    /// The bytes that dropping this reference would free.
    fn unshared_bytes(&self) -> usize;
    /// Frees what the page refers to while `allocations` lasts. True if the rest can be dropped at once.
    fn free_step(&mut self, _allocations: &mut usize) -> bool {
        true
    }
}

/// The content of a page that has allocations of its own. Its bytes include the allocation of its `Rc`.
pub trait PageContent: Clone {
    fn page_bytes(&self) -> usize;
    /// Without what it shares with other pages.
    fn unshared_page_bytes(&self) -> usize {
        self.page_bytes()
    }
    /// [`Page::free_step`] of a page that is not shared.
    fn free_parts(&mut self, _allocations: &mut usize) -> bool {
        true
    }
}

/// It is read as a slice. The table has no spare capacity: the allocator moves it only between size classes.
#[derive(Clone, Debug)]
pub struct Pages<P> {
    table: Box<[P]>,
    pages_bytes: usize,
}

impl<P: Page> Pages<P> {
    /// Changes a page, and counts its bytes again.
    #[inline]
    pub fn edit<R>(&mut self, at: usize, edit: impl FnOnce(&mut P::Content) -> R) -> R {
        self.recount(at, |page| edit(page.make_mut()))
    }

    #[inline]
    fn recount<R>(&mut self, at: usize, change: impl FnOnce(&mut P) -> R) -> R {
        let page = &mut self.table[at];
        let (before, result) = (page.memory_bytes(), change(page));
        self.pages_bytes = self.pages_bytes + page.memory_bytes() - before;
        result
    }

    /// The items of a page for writing. A slice cannot change its size, so nothing is counted.
    #[inline]
    pub fn items_mut<T>(&mut self, at: usize) -> &mut [T]
    where
        P: Page<Content = [T]>,
    {
        self.table[at].make_mut()
    }

    /// Replaces a range of pages by others.
    pub fn splice(&mut self, old: Range<usize>, new: impl IntoIterator<Item = P>) {
        let (mut table, new) = (std::mem::take(&mut self.table).into_vec(), new.into_iter());
        self.pages_bytes -= table[old.clone()].iter().map(P::memory_bytes).sum::<usize>();
        table.reserve_exact(new.size_hint().0.saturating_sub(old.len()));
        table.splice(old, new.inspect(|page| self.pages_bytes += page.memory_bytes()));
        self.table = table.into();
    }

    pub fn insert(&mut self, at: usize, page: P) {
        self.splice(at..at, [page]);
    }

    pub fn remove(&mut self, at: usize) -> P {
        let page = self.table[at].clone();
        self.splice(at..at + 1, []);
        page
    }

    pub fn pop(&mut self) -> Option<P> {
        Some(self.remove(self.len().checked_sub(1)?))
    }

    /// The table and all pages.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        size_class(size_of_val(&*self.table)) + self.pages_bytes
    }

    /// The bytes that no clone shares. It looks at each page.
    pub fn unshared_bytes(&self) -> usize {
        self.memory_bytes() - self.pages_bytes + self.iter().map(P::unshared_bytes).sum::<usize>()
    }

    /// Frees pages from the end while `allocations` lasts. True if none is left.
    pub fn free_step(&mut self, allocations: &mut usize) -> bool {
        let mut kept = self.len();
        while kept > 0 && *allocations > 0 && self.recount(kept - 1, |page| page.free_step(allocations)) {
            (kept, *allocations) = (kept - 1, allocations.saturating_sub(1));
        }
        self.splice(kept..self.len(), []);
        kept == 0
    }
}

impl<P> Default for Pages<P> {
    fn default() -> Pages<P> {
        Pages { table: Box::default(), pages_bytes: 0 }
    }
}

impl<P: Page> FromIterator<P> for Pages<P> {
    fn from_iter<I: IntoIterator<Item = P>>(pages: I) -> Pages<P> {
        let table: Box<[P]> = pages.into_iter().collect();
        Pages { pages_bytes: table.iter().map(P::memory_bytes).sum(), table }
    }
}

impl<P> Deref for Pages<P> {
    type Target = [P];

    fn deref(&self) -> &[P] {
        &self.table
    }
}

/// What the items themselves have allocated is not counted.
impl<T: Clone> Page for Rc<[T]> {
    type Content = [T];

    fn make_mut(&mut self) -> &mut [T] {
        Rc::make_mut(self)
    }
    fn memory_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of_val(&**self))
    }
    fn unshared_bytes(&self) -> usize {
        if Rc::strong_count(self) == 1 { self.memory_bytes() } else { 0 }
    }
}

impl<T: PageContent> Page for Rc<T> {
    type Content = T;

    fn make_mut(&mut self) -> &mut T {
        Rc::make_mut(self)
    }
    fn memory_bytes(&self) -> usize {
        self.page_bytes()
    }
    fn unshared_bytes(&self) -> usize {
        if Rc::strong_count(self) == 1 { self.unshared_page_bytes() } else { 0 }
    }
    fn free_step(&mut self, allocations: &mut usize) -> bool {
        Rc::get_mut(self).is_none_or(|content| content.free_parts(allocations))
    }
}

impl<T: Copy> PageContent for Vec<T> {
    fn page_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of::<Self>()) + size_class(self.capacity() * size_of::<T>())
    }
}

/// With pages of pages, the first write after a clone copies only short tables.
impl<P: Page> PageContent for Pages<P> {
    fn page_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of::<Self>()) + self.memory_bytes()
    }
    fn unshared_page_bytes(&self) -> usize {
        size_class(RC_BYTES + size_of::<Self>()) + self.unshared_bytes()
    }
    fn free_parts(&mut self, allocations: &mut usize) -> bool {
        self.free_step(allocations)
    }
}

impl<P: Movable> Movable for Pages<P> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        let mut table = std::mem::take(&mut self.table).into_vec();
        moves.vec(&mut table);
        self.table = table.into();
        moves.each(&mut self.table, P::defrag)
    }
}
