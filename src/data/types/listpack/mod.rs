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
//!
//! That is the *standard* form. After [`enable_lean_form`], stored hashes, sets and sorted sets have a shorter one, for
//! which all methods work alike. Only storing a value changes its form.

mod back_lengths;
mod element;
mod lean;
mod names;
mod oversized;
mod spaced;
#[cfg(test)]
mod tests;
mod view;

use seawall_base::text::number::parse_i64;

pub use back_lengths::{AMBIGUOUS_BYTES_MIN, BackLengths, is_ambiguous};
pub use lean::enable_lean_form;
#[doc(hidden)]
pub use names::sweep as name_sweep;
pub use names::{NameCounters, shared_names};
pub use spaced::Spaced;
pub use view::Iter;

use crate::types::payload::{EMBEDDED_BYTES_MAX, RETURNING_BYTES_MAX};
use crate::types::reallocation::Reallocations;
use crate::types::size_class;
use element::{back_bytes, int_bytes, string_head_bytes};
use lean::Encoded;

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

    /// An empty listpack for a set in which an expiry follows each member. `None` unless the lean form is enabled, since
    /// only that has room for a mark.
    pub(super) fn with_expiries() -> Option<Listpack> {
        lean::is_enabled().then(|| Listpack(lean::with_expiries()))
    }

    /// Makes a listpack from bytes that [`Listpack::into_bytes`] returned. Bytes from elsewhere must be
    /// checked with [`ListpackRef::parse`].
    #[inline]
    pub fn from_bytes(bytes: Vec<u8>) -> Listpack {
        debug_assert!(ListpackRef(&bytes).is_well_formed());
        Listpack(bytes)
    }

    /// The bytes of its present form.
    #[inline]
    pub fn into_bytes(self) -> Vec<u8> {
        self.0
    }

    /// The bytes for a table: lean, if that is enabled. `is_name` says by their index which elements may be shared.
    #[inline]
    pub(super) fn into_lean_bytes(mut self, is_name: impl Fn(usize) -> bool) -> Vec<u8> {
        if !self.view().is_lean() && lean::is_enabled() {
            self.make_lean(is_name);
        }
        self.0
    }

    #[inline(never)]
    fn make_lean(&mut self, is_name: impl Fn(usize) -> bool) {
        lean::convert(&mut self.0, is_name);
        if self.0.len() > EMBEDDED_BYTES_MAX {
            self.shrink();
        }
    }

    /// The same in the standard form.
    #[inline]
    pub(super) fn into_standard(mut self) -> Listpack {
        if self.view().is_lean() {
            self.0 = self.view().standard_bytes().into_owned();
            self.shrink();
        }
        self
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
        self.insert(self.view().start(), item);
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
        self.splice(place, self.view().size(place), item);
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
        while removed < count && end < self.view().end() {
            end += self.view().size(end);
            removed += 1;
        }
        self.0.drain(place..end);
        self.set_total();
        self.count(-(removed as isize));
    }

    /// Keeps only the elements for which `keep` returns true, in one pass.
    pub fn retain(&mut self, mut keep: impl FnMut(Item<'_>) -> bool) {
        let (mut from, mut to, mut removed) = (self.view().start(), self.view().start(), 0);
        while from < self.view().end() {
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
        if self.view().is_lean() || other.is_lean() {
            return self.push_all(other.iter());
        }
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
        if self.view().is_lean() {
            let before = lean::pop_count(&mut self.0);
            let added = Tail::fill(&mut self.0, true, push);
            return lean::push_count(&mut self.0, before + added as usize);
        }
        self.0.pop();
        let added = Tail::fill(&mut self.0, false, push);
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

    /// [`Payload::release_unused`](super::Payload::release_unused) for a value that is one listpack. A listpack that
    /// has just grown fills at least four fifths of its size class, so growing and shrinking do not alternate.
    #[inline]
    pub(super) fn release_unused(&mut self) -> bool {
        if self.0.len() <= RETURNING_BYTES_MAX {
            return true;
        }
        if self.0.len() < self.0.capacity() / 4 * 3 {
            self.shrink();
        }
        false
    }

    /// Releases unused memory.
    pub fn shrink(&mut self) {
        if size_class(self.0.len()) < self.0.capacity() {
            self.0.shrink_to(size_class(self.0.len()));
        }
    }

    /// Replaces `old` bytes at a place by the bytes of an element.
    #[inline]
    fn splice(&mut self, place: usize, old: usize, item: Item<'_>) {
        if self.view().is_lean() {
            let encoded = Encoded::of(item);
            encoded.write(self.room(place, old, encoded.size()));
        } else {
            element::write(item, self.room(place, old, item.packed_bytes()));
        }
    }

    /// Makes `new` bytes of the `old` ones at a place.
    #[inline]
    fn room(&mut self, place: usize, old: usize, new: usize) -> &mut [u8] {
        if new != old {
            self.move_rest(place, old, new);
        }
        &mut self.0[place..place + new]
    }

    fn move_rest(&mut self, place: usize, old: usize, new: usize) {
        let before = self.0.len();
        if new > old {
            self.reserve(new - old);
            self.0.resize(before + new - old, 0);
        }
        self.0.copy_within(place + old..before, place + new);
        self.0.truncate(before - old + new);
        self.set_total();
    }

    /// Reserves space for `extra` bytes.
    #[inline]
    pub fn reserve(&mut self, extra: usize) {
        reserve(&mut self.0, extra);
    }

    #[inline]
    fn set_total(&mut self) {
        if !self.view().is_lean() {
            set_total(&mut self.0);
        }
    }

    #[inline]
    fn count(&mut self, change: isize) {
        if self.view().is_lean() {
            let before = lean::pop_count(&mut self.0);
            return lean::push_count(&mut self.0, before.wrapping_add_signed(change));
        }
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
    is_lean: bool,
    added: isize,
}

impl Tail<'_> {
    /// Returns how many elements `push` has added.
    #[inline(always)]
    fn fill(bytes: &mut Vec<u8>, is_lean: bool, push: impl FnOnce(&mut Tail<'_>)) -> isize {
        let mut tail = Tail { bytes, is_lean, added: 0 };
        push(&mut tail);
        tail.added
    }

    /// Appends the name of a hash's field.
    #[inline(always)]
    pub(super) fn push_name(&mut self, name: Item<'_>) {
        if self.is_lean { self.push_lean(Encoded::of_name(name)) } else { self.push(name) }
    }

    #[inline(always)]
    fn push_lean(&mut self, encoded: Encoded<'_>) {
        encoded.append(self.bytes);
        self.added += 1;
    }

    /// Appends an element.
    #[inline(always)]
    pub fn push(&mut self, item: Item<'_>) {
        if self.is_lean {
            return self.push_lean(Encoded::of(item));
        }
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
