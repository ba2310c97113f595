//! Listpack: strings and integers in one sequence of bytes, which can be read in both directions.
//!
//! It is the small form of lists, sets, hashes and sorted sets, and the node of lists and streams. The bytes
//! are those of Redis's own format, as RDB files contain them (Sanfilippo,
//! <https://github.com/antirez/listpack/blob/master/listpack.md>):
//!
//! | part | bytes |
//! |---|---|
//! | total length | 4, little endian |
//! | number of elements | 2, little endian; 65535 means that they must be counted |
//! | elements: encoding with length or value, bytes of a string, length of all that written backwards | |
//! | end | 1: `0xFF` |
//!
//! A *place* is the offset of an element from the beginning. Guarantee: every [`Listpack`], and every
//! [`ListpackRef`] made by [`ListpackRef::parse`], is well formed. So reading it never leaves its bytes.

mod element;
mod spaced;
#[cfg(test)]
mod tests;

use seawall_base::text::number::parse_i64;

pub use spaced::Spaced;

use crate::types::reallocation::Reallocations;
use crate::types::size_class;
use element::{back_bytes, checked_size, int_bytes, read, read_back, string_head_bytes};

/// The offset of the first element.
const HEADER_BYTES: usize = 6;
const END: u8 = 0xFF;
/// The value in the header when the number of elements does not fit there.
const UNCOUNTED: u16 = u16::MAX;
/// The greatest length of a listpack in bytes, given by the size of its header field.
pub const BYTES_MAX: usize = u32::MAX as usize;

/// An element of a listpack.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Item<'a> {
    /// A text that is an integer in canonical form.
    Int(i64),
    /// Any other text.
    Bytes(&'a [u8]),
}

impl<'a> Item<'a> {
    /// The element that a text is stored as.
    #[inline]
    pub fn of(text: &'a [u8]) -> Item<'a> {
        parse_i64(text).map_or(Item::Bytes(text), Item::Int)
    }

    /// The text of the element. The digits of an integer are written into `digits`.
    #[inline]
    pub fn text<'b>(self, digits: &'b mut itoa::Buffer) -> &'b [u8]
    where
        'a: 'b,
    {
        match self {
            Item::Int(number) => digits.format(number).as_bytes(),
            Item::Bytes(bytes) => bytes,
        }
    }

    /// A copy of the element's text.
    pub fn to_vec(self) -> Vec<u8> {
        self.text(&mut itoa::Buffer::new()).to_vec()
    }

    /// The length of the text in bytes.
    pub fn text_len(self) -> usize {
        self.text(&mut itoa::Buffer::new()).len()
    }

    /// The bytes that the element takes in a listpack.
    #[inline]
    pub fn packed_bytes(self) -> usize {
        match self {
            Item::Int(number) => int_bytes(number) + 1,
            Item::Bytes(bytes) if bytes.len() <= element::SHORT_BYTES_MAX => bytes.len() + 2,
            Item::Bytes(bytes) => {
                let body = string_head_bytes(bytes.len()) + bytes.len();
                body + back_bytes(body)
            }
        }
    }
}

/// A listpack that can be changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listpack(Vec<u8>);

/// A view of a listpack.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ListpackRef<'a>(&'a [u8]);

impl Default for Listpack {
    fn default() -> Self {
        Listpack::new()
    }
}

impl Listpack {
    /// Creates a listpack without elements.
    pub fn new() -> Listpack {
        Listpack::with_capacity(0)
    }

    /// Creates a listpack without elements that has space for `bytes` bytes of elements.
    pub fn with_capacity(bytes: usize) -> Listpack {
        let mut all = Vec::with_capacity(size_class(HEADER_BYTES + 1 + bytes));
        all.extend_from_slice(&[HEADER_BYTES as u8 + 1, 0, 0, 0, 0, 0, END]);
        Listpack(all)
    }

    /// Makes a listpack from bytes that [`Listpack::into_bytes`] returned. Bytes from elsewhere must be
    /// checked with [`ListpackRef::parse`].
    #[inline]
    pub fn from_bytes(bytes: Vec<u8>) -> Listpack {
        debug_assert!(ListpackRef::parse(&bytes).is_some());
        Listpack(bytes)
    }

    /// The bytes of the format.
    #[inline]
    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    /// A view of the listpack.
    #[inline]
    pub fn view(&self) -> ListpackRef<'_> {
        ListpackRef(&self.0)
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        size_class(self.0.capacity())
    }

    pub(super) fn defrag(&mut self, counts: &mut Reallocations) {
        counts.move_vec(&mut self.0);
    }

    /// Adds an element at the end.
    #[inline]
    pub fn push_back(&mut self, item: Item<'_>) {
        self.push_with(|tail| tail.push(item));
    }

    /// Adds an element at the beginning.
    #[inline]
    pub fn push_front(&mut self, item: Item<'_>) {
        self.insert(HEADER_BYTES, item);
    }

    /// Inserts an element before the one at `place`, or at the end if that is [`ListpackRef::end`]. The new
    /// element is at `place` afterwards.
    pub fn insert(&mut self, place: usize, item: Item<'_>) {
        self.splice(place, 0, item);
        self.count(1);
    }

    /// Replaces the element at a place.
    #[inline]
    pub fn replace(&mut self, place: usize, item: Item<'_>) {
        let old = self.view().size(place);
        if old == item.packed_bytes() {
            element::write(item, &mut self.0[place..place + old]);
        } else {
            self.splice(place, old, item);
        }
    }

    /// Removes the element at a place. The next element is there afterwards.
    pub fn remove(&mut self, place: usize) {
        self.0.drain(place..self.view().next(place));
        self.set_total();
        self.count(-1);
    }

    /// Removes up to `count` elements from a place on.
    pub fn remove_many(&mut self, place: usize, count: usize) {
        let (mut end, mut removed) = (place, 0);
        while removed < count && self.0[end] != END {
            end += self.view().size(end);
            removed += 1;
        }
        self.0.drain(place..end);
        self.set_total();
        self.count(-(removed as isize));
    }

    /// Keeps only the elements for which `keep` returns true, in one pass.
    pub fn retain(&mut self, mut keep: impl FnMut(Item<'_>) -> bool) {
        let (mut from, mut to, mut removed) = (HEADER_BYTES, HEADER_BYTES, 0);
        while self.0[from] != END {
            let size = self.view().size(from);
            if keep(self.view().get(from)) {
                if to < from {
                    self.0.copy_within(from..from + size, to);
                }
                to += size;
            } else {
                removed += 1;
            }
            from += size;
        }
        self.0.drain(to..from);
        self.set_total();
        self.count(-removed);
    }

    /// Appends all elements of another listpack.
    pub fn append(&mut self, other: ListpackRef<'_>) {
        let count = other.len();
        self.reserve(other.0.len() - HEADER_BYTES - 1);
        self.0.pop();
        self.0.extend_from_slice(&other.0[HEADER_BYTES..]);
        self.set_total();
        self.count(count as isize);
    }

    /// Appends elements.
    pub fn push_all<'i>(&mut self, items: impl Iterator<Item = Item<'i>>) {
        self.push_with(|tail| items.for_each(|item| tail.push(item)));
    }

    /// Appends the elements that `push` adds. The header is updated only once.
    #[inline]
    pub fn push_with(&mut self, push: impl FnOnce(&mut Tail<'_>)) {
        self.0.pop();
        let mut tail = Tail { bytes: &mut self.0, added: 0 };
        push(&mut tail);
        let added = tail.added;
        self.0.push(END);
        self.set_total();
        self.count(added);
    }

    /// Releases unused memory if that is more than half of the allocation.
    #[inline]
    pub fn shrink_sparse(&mut self) {
        if self.0.len() < self.0.capacity() / 2 {
            self.shrink();
        }
    }

    /// Releases unused memory.
    pub fn shrink(&mut self) {
        if size_class(self.0.len()) < self.0.capacity() {
            self.0.shrink_to(size_class(self.0.len()));
        }
    }

    /// Replaces `old` bytes at a place by the bytes of an element.
    fn splice(&mut self, place: usize, old: usize, item: Item<'_>) {
        let (new, before) = (item.packed_bytes(), self.0.len());
        if new > old {
            self.reserve(new - old);
            self.0.resize(before + new - old, 0);
        }
        self.0.copy_within(place + old..before, place + new);
        self.0.truncate(before - old + new);
        element::write(item, &mut self.0[place..place + new]);
        self.set_total();
    }

    /// Reserves space for `extra` bytes.
    #[inline]
    pub fn reserve(&mut self, extra: usize) {
        reserve(&mut self.0, extra);
    }

    #[inline]
    fn set_total(&mut self) {
        set_total(&mut self.0);
    }

    #[inline]
    fn count(&mut self, change: isize) {
        let view = self.view();
        // The elements have already been changed, so counting gives the new number.
        let count = view.counted().map_or_else(|| view.recount(), |count| count.wrapping_add_signed(change));
        set_count(&mut self.0, count);
    }
}

/// The end of a listpack while [`Listpack::push_with`] appends to it.
#[derive(Debug)]
pub struct Tail<'a> {
    /// The listpack without its end byte.
    bytes: &'a mut Vec<u8>,
    added: isize,
}

impl Tail<'_> {
    /// Appends an element.
    #[inline(always)]
    pub fn push(&mut self, item: Item<'_>) {
        // Includes the end byte, so that no other allocation is needed for it.
        reserve(self.bytes, item.packed_bytes() + 1);
        element::append(item, self.bytes);
        self.added += 1;
    }
}

/// Reserves space for `extra` bytes. A new capacity is a whole size class, because a smaller one would not
/// save memory.
#[inline]
fn reserve(bytes: &mut Vec<u8>, extra: usize) {
    #[cold]
    fn grow(bytes: &mut Vec<u8>, extra: usize) {
        bytes.reserve_exact(size_class(bytes.len() + extra) - bytes.len());
    }
    if extra > bytes.capacity() - bytes.len() {
        grow(bytes, extra);
    }
}

/// Writes the length of a listpack into its header.
#[inline]
fn set_total(pack: &mut [u8]) {
    // Callers keep a listpack far below 4 GiB (`BYTES_MAX`).
    let total = u32::try_from(pack.len()).expect("a listpack stays below 4 GiB");
    pack[..4].copy_from_slice(&total.to_le_bytes());
}

/// Writes the number of elements into the header of a listpack.
#[inline]
fn set_count(pack: &mut [u8], count: usize) {
    pack[4..HEADER_BYTES].copy_from_slice(&u16::try_from(count).unwrap_or(UNCOUNTED).to_le_bytes());
}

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

    /// The bytes of the format.
    #[inline]
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    #[inline]
    fn counted(self) -> Option<usize> {
        let header = &self.0[..HEADER_BYTES];
        let count = u16::from_le_bytes([header[4], header[5]]);
        (count != UNCOUNTED).then_some(usize::from(count))
    }

    #[cold]
    fn recount(self) -> usize {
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
        self.0[HEADER_BYTES] == END
    }

    /// The place of the first element, or [`ListpackRef::end`] if there is none.
    #[inline]
    pub fn start(self) -> usize {
        HEADER_BYTES
    }

    /// The place after the last element.
    #[inline]
    pub fn end(self) -> usize {
        self.0.len() - 1
    }

    /// The element at a place, which must not be the end.
    #[inline]
    pub fn get(self, place: usize) -> Item<'a> {
        read(&self.0[place..])
    }

    /// The bytes that the element at a place takes.
    #[inline]
    fn size(self, place: usize) -> usize {
        element::size(&self.0[place..])
    }

    /// The place after an element.
    #[inline]
    pub fn next(self, place: usize) -> usize {
        place + self.size(place)
    }

    /// The place before an element or before the end. `None` for the first element.
    #[inline]
    pub fn prev(self, place: usize) -> Option<usize> {
        if place == HEADER_BYTES {
            return None;
        }
        let body = read_back(&self.0[..place]);
        Some(place - body - back_bytes(body))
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
        Iter { pack: self, front: self.start(), back: self.end() }
    }

    /// Iterates over the elements from a place on.
    #[inline]
    pub fn iter_from(self, place: usize) -> Iter<'a> {
        Iter { pack: self, front: place, back: self.end() }
    }
}

/// Iterates over the elements of a listpack.
#[derive(Clone, Debug)]
pub struct Iter<'a> {
    pack: ListpackRef<'a>,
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
        let (item, size) = element::read_sized(bytes);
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
