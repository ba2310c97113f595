//! Lists: sequences of texts, to push and pop at both ends.
//!
//! A short list is one listpack. A list that exceeds `list-max-listpack-size` becomes a [`Quicklist`], a
//! sequence of listpacks. It becomes small again when only one node is left that has at most half that size.
//! Redis calls the two forms `listpack` and `quicklist`.
//!
//! Positions count from 0 at the front. Pushing and popping take O(1). Reaching an element in the middle
//! takes one step for each node from the nearer end. Changing something there also copies one node.

mod change;
mod end;
mod inner;
mod limits;
mod load;
mod node;
mod quicklist;
mod walk;

use std::ops::{ControlFlow, Range};

pub use end::End;
pub use limits::Limits;
pub use node::Content;
pub use quicklist::Quicklist;

use crate::types::listpack::{AMBIGUOUS_BYTES_MIN, Item, Listpack, ListpackRef};
use crate::types::payload::{Payload, View};
use crate::types::shared::Shared;
use end::{pop_from, push_to};

/// A list that can be changed.
#[derive(Clone, Debug)]
pub enum List {
    /// One listpack.
    Small(Listpack),
    /// A sequence of listpacks.
    Large(Shared<Quicklist>),
}

/// A view of a [`List`].
#[derive(Clone, Copy, Debug)]
pub enum ListRef<'a> {
    /// One listpack.
    Small(ListpackRef<'a>),
    /// A sequence of listpacks.
    Large(&'a Shared<Quicklist>),
}

impl Default for List {
    fn default() -> Self {
        List::Small(Listpack::new())
    }
}

impl Payload for List {
    type Ref<'a> = ListRef<'a>;

    #[inline]
    fn view(&self) -> ListRef<'_> {
        match self {
            List::Small(pack) => ListRef::Small(pack.view()),
            List::Large(list) => ListRef::Large(list),
        }
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        match self {
            List::Small(pack) => pack.memory_bytes(),
            List::Large(list) => list.memory_bytes(),
        }
    }

    fn pack(self) -> Result<(u8, Vec<u8>), List> {
        match self {
            List::Small(pack) => Ok((0, pack.into_bytes())),
            large => Err(large),
        }
    }

    #[inline]
    fn unpack(_tag: u8, bytes: Vec<u8>) -> List {
        List::Small(Listpack::from_bytes(bytes))
    }

    #[inline]
    fn view_packed(_tag: u8, bytes: &[u8]) -> ListRef<'_> {
        ListRef::Small(ListpackRef::trusted(bytes))
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        match self {
            List::Small(_) => true,
            List::Large(list) => list.is_watched() || list.edit().dismantle(elements),
        }
    }
}

impl View for ListRef<'_> {
    fn encoding(&self) -> &'static str {
        match self {
            ListRef::Small(_) => "listpack",
            ListRef::Large(_) => "quicklist",
        }
    }

    #[inline]
    fn len(&self) -> usize {
        match self {
            ListRef::Small(pack) => pack.len(),
            ListRef::Large(list) => list.len(),
        }
    }

    #[inline]
    fn is_empty(&self) -> bool {
        match self {
            ListRef::Small(pack) => pack.is_empty(),
            ListRef::Large(list) => list.len() == 0,
        }
    }
}

impl ListRef<'_> {
    /// Calls `visit` for the elements, beginning at one end and leaving out the first `skip`, until it
    /// returns `Break`.
    #[inline]
    pub fn walk(self, from: End, skip: usize, mut visit: impl FnMut(Item<'_>) -> ControlFlow<()>) {
        let _ = match self {
            ListRef::Small(pack) => Content::Packed(pack).walk(from, skip, &mut visit),
            ListRef::Large(list) => list.walk(from, skip, &mut visit),
        };
    }

    /// Calls `visit` for up to `count` elements, beginning at one end and leaving out the first `skip`.
    #[inline]
    pub fn take(self, from: End, skip: usize, count: usize, mut visit: impl FnMut(Item<'_>)) {
        let mut left = count;
        if left == 0 {
            return;
        }
        self.walk(from, skip, |item| {
            visit(item);
            left -= 1;
            if left == 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
    }

    /// The position for an index. A negative index counts from the end (-1 is the last element). `None` if
    /// there is no such element.
    pub fn position(self, index: i64) -> Option<usize> {
        let len = self.len();
        let position = if index < 0 { index.checked_add(len as i64)? } else { index };
        usize::try_from(position).ok().filter(|position| *position < len)
    }

    /// The positions from one index to another, both included. A negative index counts from the end.
    pub fn range(self, start: i64, end: i64) -> Range<usize> {
        let len = self.len() as i64;
        let from_front = |index: i64| if index < 0 { (index + len).max(-1) } else { index };
        let (start, end) = (from_front(start).max(0), from_front(end).min(len - 1));
        if start > end { 0..0 } else { start as usize..end as usize + 1 }
    }
}

impl List {
    /// Adds elements at an end, one after the other. The last one is the outermost afterwards.
    #[inline]
    pub fn push<'t>(&mut self, end: End, texts: impl Iterator<Item = &'t [u8]> + Clone, limits: Limits) {
        self.make_room(texts.clone(), limits);
        match self {
            List::Small(pack) => texts.for_each(|text| push_to(pack, end, Item::of(text))),
            List::Large(list) => {
                let mut list = list.edit();
                texts.for_each(|text| list.push(end, text));
            }
        }
    }

    /// Makes the list large if it would become too long for the small form with these texts.
    #[inline]
    fn make_room<'t>(&mut self, texts: impl Iterator<Item = &'t [u8]> + Clone, limits: Limits) {
        let List::Small(pack) = self else { return };
        let (view, empty) = (pack.view(), pack.view().is_empty());
        let (mut bytes, mut count) = (view.bytes().len(), view.len());
        texts.clone().for_each(|text| (bytes, count) = (bytes + text.len(), count + 1));
        let has_large = || texts.clone().any(|text| limits.is_large(text.len()));
        if !limits.admit(bytes, count) || bytes >= AMBIGUOUS_BYTES_MIN && has_large() {
            *self = List::Large(Shared::new(Quicklist::new(std::mem::take(pack), limits)));
        } else if empty {
            *pack = Listpack::with_capacity(texts.map(|text| Item::of(text).packed_bytes()).sum());
        }
    }

    /// Removes up to `count` elements at an end, and calls `visit` for each, the outermost first.
    #[inline]
    pub fn pop(&mut self, end: End, count: usize, limits: Limits, visit: impl FnMut(Item<'_>)) {
        let len = self.view().len();
        let count = count.min(len);
        if count == 0 {
            return;
        }
        if count == 1 {
            self.pop_one(end, visit);
        } else {
            self.view().take(end, 0, count, visit);
            self.remove(if end == End::Front { 0..count } else { len - count..len });
        }
        self.shrink(limits);
    }

    /// Calls `visit` for the first or last element and removes it. The list must not be empty.
    #[inline]
    fn pop_one(&mut self, end: End, visit: impl FnMut(Item<'_>)) {
        match self {
            List::Small(pack) => pop_from(pack, end, visit),
            List::Large(list) => list.edit().pop(end, visit),
        }
    }

    /// Moves the element at the end `from` to the end `to`, and calls `visit` for it. The ends may be the
    /// same. The list must not be empty.
    pub fn rotate(&mut self, from: End, to: End, limits: Limits, mut visit: impl FnMut(Item<'_>)) {
        let mut text = Vec::new();
        self.pop_one(from, |item| {
            visit(item);
            text = item.to_vec();
        });
        self.push(to, std::iter::once(text.as_slice()), limits);
        self.shrink(limits);
    }

    /// Removes the elements at a range of positions.
    fn remove(&mut self, range: Range<usize>) {
        match self {
            List::Small(pack) => {
                let place = pack.view().seek(range.start as i64).unwrap_or(pack.view().end());
                pack.remove_many(place, range.len());
            }
            List::Large(list) => list.edit().remove(range),
        }
    }

    /// To be called after elements were removed. Makes the list small if it is short enough, and releases
    /// unused memory.
    #[inline]
    fn shrink(&mut self, limits: Limits) {
        match self {
            List::Small(pack) => pack.shrink_sparse(),
            List::Large(list) => {
                let small = list.edit().take_small(limits);
                if let Some(pack) = small {
                    *self = List::Small(pack);
                }
            }
        }
    }

    /// Keeps only the elements at a range of positions. Returns true if any were removed.
    pub fn trim(&mut self, range: Range<usize>, limits: Limits) -> bool {
        let len = self.view().len();
        if range.len() == len {
            self.shrink(limits);
            return false;
        }
        self.remove(range.end..len);
        self.remove(0..range.start);
        self.shrink(limits);
        true
    }

    /// Replaces the element at an index. A negative index counts from the end. Returns false if there is no
    /// such element.
    pub fn set(&mut self, index: i64, text: &[u8], limits: Limits) -> bool {
        self.make_room(std::iter::once(text), limits);
        let Some(position) = self.view().position(index) else { return false };
        match self {
            List::Small(pack) => {
                let place = pack.view().seek(position as i64).unwrap_or(pack.view().start());
                pack.replace(place, Item::of(text));
            }
            List::Large(list) => list.edit().replace(position, text),
        }
        self.shrink(limits);
        true
    }

    /// Inserts an element before or after the first one that is equal to `pivot`. Returns false if there is
    /// none.
    pub fn insert(&mut self, pivot: &[u8], after: bool, text: &[u8], limits: Limits) -> bool {
        self.make_room(std::iter::once(text), limits);
        match self {
            List::Small(pack) => {
                let Some(place) = pack.view().find(pack.view().start(), pivot, 0) else { return false };
                let place = if after { pack.view().next(place) } else { place };
                pack.insert(place, Item::of(text));
            }
            List::Large(list) => {
                let Some((at, place)) = list.find(pivot) else { return false };
                list.edit().insert_beside(at, place, after, text);
            }
        }
        true
    }

    /// Inserts an element so that it gets this index, or at the end.
    #[doc(hidden)]
    pub fn insert_at(&mut self, index: usize, text: &[u8], limits: Limits) {
        if index == 0 || index >= self.view().len() {
            return self.push(if index == 0 { End::Front } else { End::Back }, std::iter::once(text), limits);
        }
        self.make_room(std::iter::once(text), limits);
        match self {
            List::Small(pack) => {
                pack.insert(pack.view().seek(index as i64).unwrap_or(pack.view().end()), Item::of(text))
            }
            List::Large(list) => list.edit().insert_at(index, text),
        }
    }

    /// Removes the element at an index, if there is one.
    #[doc(hidden)]
    pub fn remove_at(&mut self, index: usize, limits: Limits) {
        if index == 0 {
            self.pop(End::Front, self.view().len().min(1), limits, |_| ());
        } else if index < self.view().len() {
            self.remove(index..index + 1);
            self.shrink(limits);
        }
    }

    /// Removes elements that are equal to `text`, and returns their number. A positive `count` removes up to
    /// that many from the front, a negative one from the back, and 0 removes all.
    pub fn remove_equal(&mut self, text: &[u8], count: i64, limits: Limits) -> usize {
        let from = if count < 0 { End::Back } else { End::Front };
        let count_max = if count == 0 { usize::MAX } else { count.unsigned_abs() as usize };
        let removed = match self {
            List::Small(pack) => change::remove_equal(pack, text, count_max, from),
            List::Large(list) => list.edit().remove_equal(text, count_max, from),
        };
        if removed > 0 {
            self.shrink(limits);
        }
        removed
    }
}

#[cfg(test)]
mod tests;
