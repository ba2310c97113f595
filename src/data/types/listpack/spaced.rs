//! A listpack that need not begin where its allocation begins. So an element is added or removed at the front
//! without moving the others: only the header moves.

use super::{END, HEADER_BYTES, Item, Listpack, ListpackRef, element, reserve, set_count, set_total};
use crate::types::size_class;
use crate::types::{Movable, Moves};

/// A listpack with unused space before it. It allocates as much as a [`Listpack`] after the same changes.
#[derive(Debug)]
pub struct Spaced {
    /// The unused space, then the listpack.
    bytes: Vec<u8>,
    /// The length of the unused space.
    space: u32,
    /// The number of elements. It is here too, so that it can be read without touching the bytes.
    count: u32,
}

impl From<Listpack> for Spaced {
    fn from(pack: Listpack) -> Spaced {
        Spaced { space: 0, count: pack.view().len() as u32, bytes: pack.into_standard().0 }
    }
}

impl From<Spaced> for Listpack {
    fn from(mut spaced: Spaced) -> Listpack {
        spaced.close_space();
        Listpack(spaced.bytes)
    }
}

impl Clone for Spaced {
    fn clone(&self) -> Spaced {
        Spaced { bytes: self.view().0.to_vec(), space: 0, count: self.count }
    }
}

impl Spaced {
    /// A view of the listpack.
    #[inline]
    pub fn view(&self) -> ListpackRef<'_> {
        ListpackRef(&self.bytes[self.space as usize..])
    }

    /// The number of elements.
    #[inline]
    pub fn count(&self) -> usize {
        self.count as usize
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        size_class(self.bytes.capacity())
    }

    /// Adds an element at the beginning.
    #[inline]
    pub fn push_front(&mut self, item: Item<'_>) {
        let size = item.packed_bytes();
        if size > self.space as usize {
            self.open_space(size);
        }
        self.space -= size as u32;
        element::write(item, &mut self.bytes[self.space as usize + HEADER_BYTES..][..size]);
        self.write_header(self.count + 1);
    }

    /// Adds an element at the end.
    #[inline]
    pub fn push_back(&mut self, item: Item<'_>) {
        let size = item.packed_bytes();
        if size > self.bytes.capacity() - self.bytes.len() {
            self.close_space();
            reserve(&mut self.bytes, size);
        }
        self.bytes.pop();
        element::append(item, &mut self.bytes);
        self.bytes.push(END);
        self.write_header(self.count + 1);
    }

    /// Calls `visit` for the first element and removes it. There must be one.
    #[inline]
    pub fn pop_front(&mut self, visit: impl FnOnce(Item<'_>)) {
        let view = self.view();
        let size = view.size(view.start());
        visit(view.get(view.start()));
        self.space += size as u32;
        self.write_header(self.count - 1);
    }

    /// Calls `visit` for the last element and removes it, if there is one.
    #[inline]
    pub fn pop_back(&mut self, visit: impl FnOnce(Item<'_>)) {
        let view = self.view();
        let Some(place) = view.prev(view.end()) else { return };
        visit(view.get(place));
        let end = self.space as usize + place;
        self.bytes[end] = END;
        self.bytes.truncate(end + 1);
        self.write_header(self.count - 1);
    }

    /// Makes any other change. This moves the listpack to the beginning of its allocation.
    pub fn edit<R>(&mut self, edit: impl FnOnce(&mut Listpack) -> R) -> R {
        self.close_space();
        let mut pack = Listpack(std::mem::take(&mut self.bytes));
        let result = edit(&mut pack);
        *self = Spaced::from(pack);
        result
    }

    #[inline]
    fn write_header(&mut self, count: u32) {
        self.count = count;
        let pack = &mut self.bytes[self.space as usize..];
        set_count(pack, count as usize);
        set_total(pack);
    }

    /// Moves the listpack to the end of its allocation, which grows if that leaves less than `size` bytes.
    #[cold]
    fn open_space(&mut self, size: usize) {
        let (old, end) = (self.space as usize, self.bytes.len());
        reserve(&mut self.bytes, size - old);
        let space = old + self.bytes.capacity() - end;
        self.bytes.resize(self.bytes.capacity(), 0);
        self.bytes.copy_within(old..end, space);
        self.space = space as u32;
    }

    fn close_space(&mut self) {
        self.bytes.drain(..std::mem::take(&mut self.space) as usize);
    }
}

impl Movable for Spaced {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.bytes.defrag(moves)
    }
}
