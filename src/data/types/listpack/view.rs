//! Reads a listpack of either form.

use std::borrow::Cow;

use super::element::{self, back_bytes, checked_size, read, read_back};
use super::{END, HEADER_BYTES, Item, Listpack, ListpackRef, UNCOUNTED, lean};

/// An estimate of how much longer an element is in the standard form.
const GROWTH_BYTES: usize = 8;

impl<'a> ListpackRef<'a> {
    /// Checks bytes from elsewhere. `None` if they are not a well-formed listpack.
    #[inline]
    pub fn parse(bytes: &'a [u8]) -> Option<ListpackRef<'a>> {
        ListpackRef::parse_each(bytes, |_| ())
    }

    /// Checks bytes from elsewhere, and calls `each` for the elements on the way. `None` if they are not a
    /// well-formed listpack.
    #[inline]
    pub fn parse_each(bytes: &'a [u8], mut each: impl FnMut(Item<'a>)) -> Option<ListpackRef<'a>> {
        let (header, last) = (bytes.get(..HEADER_BYTES)?, bytes.last()?);
        let total = u32::from_le_bytes(header[..4].try_into().ok()?) as usize;
        if total != bytes.len() || bytes.len() <= HEADER_BYTES || *last != END {
            return None;
        }
        let (mut place, mut count) = (HEADER_BYTES, 0);
        while place < bytes.len() - 1 {
            let rest = &bytes[place..bytes.len() - 1];
            place += checked_size(rest)?;
            each(read(rest));
            count += 1;
        }
        let view = ListpackRef(bytes);
        (view.counted().is_none_or(|counted| counted == count)).then_some(view)
    }

    /// A view of bytes that are known to be a well-formed listpack. They are not checked.
    #[inline]
    pub fn trusted(bytes: &'a [u8]) -> ListpackRef<'a> {
        ListpackRef(bytes)
    }

    pub(crate) fn is_well_formed(self) -> bool {
        if self.is_lean() { self.recount() == self.len() } else { ListpackRef::parse(self.0).is_some() }
    }

    #[inline(always)]
    pub(crate) fn is_lean(self) -> bool {
        self.0[self.0.len() - 1] != END
    }

    /// Whether it was made by [`Listpack::with_expiries`].
    #[inline]
    pub(crate) fn has_expiries(self) -> bool {
        lean::has_expiries(self.0)
    }

    /// How much longer it is in Redis's format.
    pub(crate) fn saved_bytes(self) -> usize {
        let standard = || HEADER_BYTES + self.iter().map(Item::packed_bytes).sum::<usize>() + 1;
        if self.is_lean() { standard() - self.0.len() } else { 0 }
    }

    /// The bytes in Redis's format.
    pub fn standard_bytes(self) -> Cow<'a, [u8]> {
        if !self.is_lean() {
            return self.0.into();
        }
        let mut standard = Listpack::with_capacity(self.0.len() + GROWTH_BYTES * self.len());
        standard.push_all(self.iter());
        standard.into_bytes().into()
    }

    /// The bytes of its present form. They are in Redis's format, unless [`enable_lean_form`](super::enable_lean_form) was called.
    #[inline]
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    #[inline]
    pub(super) fn counted(self) -> Option<usize> {
        if self.is_lean() {
            return Some(lean::split(self.0).1);
        }
        let header = &self.0[..HEADER_BYTES];
        let count = u16::from_le_bytes([header[4], header[5]]);
        (count != UNCOUNTED).then_some(usize::from(count))
    }

    #[cold]
    pub(super) fn recount(self) -> usize {
        self.iter().count()
    }

    /// The number of elements. From 65535 elements on, they must be counted each time.
    #[inline]
    pub fn len(self) -> usize {
        self.counted().unwrap_or_else(|| self.recount())
    }

    /// Whether there are no elements.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.start() == self.end()
    }

    /// The place of the first element, or [`ListpackRef::end`] if there is none.
    #[inline]
    pub fn start(self) -> usize {
        if self.is_lean() { 0 } else { HEADER_BYTES }
    }

    /// The place after the last element.
    #[inline]
    pub fn end(self) -> usize {
        if self.is_lean() { lean::split(self.0).0.len() } else { self.0.len() - 1 }
    }

    /// The element at a place, which must not be the end.
    #[inline]
    pub fn get(self, place: usize) -> Item<'a> {
        if self.is_lean() { lean::read_sized(&self.0[place..]).0 } else { read(&self.0[place..]) }
    }

    /// The bytes that the element at a place takes.
    #[inline(always)]
    pub(super) fn size(self, place: usize) -> usize {
        if self.is_lean() { lean::size(&self.0[place..]) } else { element::size(&self.0[place..]) }
    }

    /// The place after an element.
    #[inline]
    pub fn next(self, place: usize) -> usize {
        place + self.size(place)
    }

    /// The place before an element or before the end. `None` for the first element.
    #[inline]
    pub fn prev(self, place: usize) -> Option<usize> {
        if self.is_lean() {
            return self.walk_to_prev(place);
        } else if place == HEADER_BYTES {
            return None;
        }
        let body = read_back(&self.0[..place]);
        Some(place - body - back_bytes(body))
    }

    #[cold]
    fn walk_to_prev(self, place: usize) -> Option<usize> {
        let first = (place > self.start()).then_some(self.start());
        std::iter::successors(first, |at| Some(self.next(*at)).filter(|next| *next < place)).last()
    }

    /// The place of the element with this index. A negative index counts from the end. `None` if there is no
    /// such element.
    pub fn seek(self, index: i64) -> Option<usize> {
        let counted = self.counted().map(|count| count as i64);
        let beyond = |count: i64| index >= count || index < -count;
        if counted.is_some_and(beyond) {
            return None;
        }
        match counted {
            Some(count) if self.is_lean() => self.seek_forward(if index < 0 { count + index } else { index }),
            Some(count) if index >= 0 && index > count / 2 => self.seek_back(count - index),
            Some(count) if index < 0 && -index > count / 2 => self.seek_forward(count + index),
            _ if index >= 0 => self.seek_forward(index),
            _ => self.seek_back(-index),
        }
    }

    fn seek_forward(self, index: i64) -> Option<usize> {
        let mut place = self.start();
        for _ in 0..index {
            if place == self.end() {
                return None;
            }
            place = self.next(place);
        }
        (place < self.end()).then_some(place)
    }

    fn seek_back(self, index: i64) -> Option<usize> {
        (0..index).try_fold(self.end(), |place, _| self.prev(place))
    }

    /// The place of the first element with this text, from a place on. After each element that it checks, it
    /// skips `skip` elements. With 1 it only checks the names in a sequence of names and values.
    #[inline]
    pub fn find(self, from: usize, text: &[u8], skip: usize) -> Option<usize> {
        self.find_item(from, Item::of(text), skip)
    }

    /// [`ListpackRef::find`] for an element in the form that [`Item::of`] gives it.
    #[inline(always)]
    pub fn find_item(self, from: usize, wanted: Item<'_>, skip: usize) -> Option<usize> {
        if self.is_lean() {
            return lean::find(self.0, from, wanted, skip);
        }
        let mut rest = &self.0[from..];
        while rest[0] != END {
            if element::is(rest, wanted) {
                return Some(self.0.len() - rest.len());
            }
            for _ in 0..skip + 1 {
                rest = &rest[element::size(rest)..];
            }
        }
        None
    }

    /// Iterates over the elements in order.
    #[inline]
    pub fn iter(self) -> Iter<'a> {
        self.iter_from(self.start())
    }

    /// Calls `each` for the first two elements, then for the next two, and so on.
    #[inline(always)]
    pub(crate) fn each_pair(self, mut each: impl FnMut(Item<'a>, Item<'a>)) {
        let mut items = self.iter();
        while let Some(first) = items.next()
            && let Some(second) = items.next()
        {
            each(first, second);
        }
    }

    /// Iterates over the elements from a place on.
    #[inline]
    pub fn iter_from(self, place: usize) -> Iter<'a> {
        Iter { pack: self, is_lean: self.is_lean(), front: place, back: self.end() }
    }
}

/// Iterates over the elements of a listpack.
#[derive(Clone, Debug)]
pub struct Iter<'a> {
    pack: ListpackRef<'a>,
    is_lean: bool,
    front: usize,
    back: usize,
}

impl<'a> Iterator for Iter<'a> {
    type Item = Item<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<Item<'a>> {
        if self.front >= self.back {
            return None;
        }
        let bytes = &self.pack.0[self.front..];
        let (item, size) = if self.is_lean { lean::read_sized(bytes) } else { element::read_sized(bytes) };
        self.front += size;
        Some(item)
    }
}

impl<'a> DoubleEndedIterator for Iter<'a> {
    #[inline]
    fn next_back(&mut self) -> Option<Item<'a>> {
        if self.front >= self.back {
            return None;
        }
        self.back = self.pack.prev(self.back)?;
        Some(self.pack.get(self.back))
    }
}
