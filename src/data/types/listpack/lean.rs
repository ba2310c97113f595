//! The *lean* form of a listpack, in which small hashes, sets and sorted sets are stored. It exists only in memory.
//!
//! It has no header and no lengths written backwards, so a step back takes a walk from the beginning. The elements are
//! followed by their number: one byte below 254, or four bytes and 254. So the last byte tells the two forms apart.
//! The highest bit of those four bytes is the mark of an [oversized](super::oversized) value. The next bit marks a set in
//! which an expiry follows each member.
//!
//! | first byte of an element | what it is |
//! |---|---|
//! | 0 to 127 | a text of this length follows |
//! | 128 to 191 | with the next byte, the number of a [shared name](super::names) |
//! | 192 to 199 | an integer of 1 to 8 bytes follows |
//! | 200, 201 | the length of a text follows in 2 or 4 bytes, and then the text |
//! | 202 to 255 | an integer from 0 to 53 |
//!
//! No element is longer than in the standard form.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{HEADER_BYTES, Item, element, names, reserve};

const NAME: u8 = 128;
const INT: u8 = NAME + (names::NAMES_MAX >> 8) as u8;
const TEXT_16: u8 = INT + 8;
const TEXT_32: u8 = TEXT_16 + 1;
const ZERO: u8 = TEXT_32 + 1;
const MANY: u8 = 254;
const OVERSIZED: usize = 1 << 31;
const EXPIRIES: usize = 1 << 30;

static IS_ENABLED: AtomicBool = AtomicBool::new(cfg!(test));

/// From now on this process stores small hashes, sets and sorted sets in less memory, as the program `seawall` does.
/// Their bytes in Redis's format then come from [`ListpackRef::standard_bytes`](super::ListpackRef::standard_bytes).
pub fn enable_lean_form() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

#[inline]
pub(super) fn is_enabled() -> bool {
    IS_ENABLED.load(Ordering::Relaxed)
}

/// The bytes of the elements, and their number.
#[inline]
pub(super) fn split(pack: &[u8]) -> (&[u8], usize) {
    split_keeping(pack, !(OVERSIZED | EXPIRIES))
}

#[inline]
pub(super) fn is_oversized(pack: &[u8]) -> bool {
    pack.last() == Some(&MANY) && split_keeping(pack, OVERSIZED).1 != 0
}

pub(super) fn mark_oversized(pack: &mut Vec<u8>) {
    let count = pop_count(pack);
    push_count(pack, count | OVERSIZED);
}

#[inline]
pub(super) fn has_expiries(pack: &[u8]) -> bool {
    pack.last() == Some(&MANY) && split_keeping(pack, EXPIRIES).1 != 0
}

/// A listpack without elements that has the mark for expiries.
pub(super) fn with_expiries() -> Vec<u8> {
    let mut pack = Vec::new();
    push_count(&mut pack, EXPIRIES);
    pack
}

/// [`split`] that keeps only these bits of a number that has four bytes.
#[inline]
fn split_keeping(pack: &[u8], bits: usize) -> (&[u8], usize) {
    match *pack {
        [ref elements @ .., count @ ..MANY] => (elements, count.into()),
        [ref elements @ .., a, b, c, d, _] => (elements, u32::from_le_bytes([a, b, c, d]) as usize & bits),
        _ => (&[], 0),
    }
}

/// Removes the number of elements from the end, and returns it with its mark.
#[inline]
pub(super) fn pop_count(pack: &mut Vec<u8>) -> usize {
    let (elements, count) = split_keeping(pack, usize::MAX);
    pack.truncate(elements.len());
    count
}

#[inline]
pub(super) fn push_count(elements: &mut Vec<u8>, count: usize) {
    if count >= MANY.into() {
        reserve(elements, 5);
        elements.extend((count as u32).to_le_bytes());
    }
    elements.push(count.min(MANY.into()) as u8);
}

/// The bytes of the element that begins here.
#[inline(always)]
pub(super) fn size(bytes: &[u8]) -> usize {
    match bytes[0] {
        len @ ..NAME => usize::from(len) + 1,
        NAME..INT => 2,
        head @ INT..TEXT_16 => usize::from(head - INT) + 2,
        TEXT_16 | TEXT_32 => long_text(bytes).1,
        ZERO.. => 1,
    }
}

/// The element that begins here, with its [`size`].
#[inline(always)]
pub(super) fn read_sized(bytes: &[u8]) -> (Item<'_>, usize) {
    match bytes[0] {
        len @ ..NAME => (Item::Bytes(&bytes[1..1 + usize::from(len)]), usize::from(len) + 1),
        head @ NAME..INT => (Item::Bytes(names::name(u16::from_be_bytes([head - NAME, bytes[1]]))), 2),
        head @ INT..TEXT_16 => {
            let width = usize::from(head - INT) + 1;
            (Item::Int(read_int(&bytes[1..], width)), width + 1)
        }
        TEXT_16 | TEXT_32 => long_text(bytes),
        head @ ZERO.. => (Item::Int((head - ZERO).into()), 1),
    }
}

/// Calls `each` with the number of each shared name.
pub(super) fn each_name_number(pack: &[u8], each: impl Fn(u16)) {
    let mut rest = split(pack).0;
    while let [head, ..] = *rest {
        if (NAME..INT).contains(&head) {
            each(u16::from_be_bytes([head - NAME, rest[1]]));
        }
        rest = &rest[size(rest)..];
    }
}

#[inline]
fn read_int(bytes: &[u8], width: usize) -> i64 {
    let by_bytes = || bytes.iter().rev().fold(0, |word, byte| word << 8 | i64::from(*byte));
    let word = bytes.first_chunk().map_or_else(by_bytes, |word| i64::from_le_bytes(*word));
    word << (64 - 8 * width) >> (64 - 8 * width)
}

#[inline(never)]
fn long_text(bytes: &[u8]) -> (Item<'_>, usize) {
    let start = if bytes[0] == TEXT_16 { 3 } else { 5 };
    let end = start + bytes[1..start].iter().rev().fold(0, |len, byte| len << 8 | usize::from(*byte));
    (Item::Bytes(&bytes[start..end]), end)
}

/// [`ListpackRef::find_item`](super::ListpackRef::find_item)
#[inline(always)]
pub(super) fn find(pack: &[u8], from: usize, wanted: Item<'_>, skip: usize) -> Option<usize> {
    let (elements, mut place) = (split(pack).0, from);
    while place < elements.len() {
        let (item, bytes) = read_sized(&elements[place..]);
        if is_same(item, wanted) {
            return Some(place);
        }
        place = (0..skip).fold(place + bytes, |place, _| place + size(&elements[place..]));
    }
    None
}

/// Names often begin alike, so the last byte is compared first.
#[inline(always)]
fn is_same(item: Item<'_>, wanted: Item<'_>) -> bool {
    match (item, wanted) {
        (Item::Bytes(one), Item::Bytes(other)) => {
            one.len() == other.len() && one.last() == other.last() && one == other
        }
        _ => item == wanted,
    }
}

/// An element that is ready to be written: its first byte, the low bytes of a number, and a text.
#[derive(Clone, Copy)]
pub(super) struct Encoded<'a> {
    head: u8,
    number: u64,
    width: usize,
    text: &'a [u8],
}

impl<'a> Encoded<'a> {
    #[inline(always)]
    pub fn of(item: Item<'a>) -> Self {
        match item {
            Item::Bytes(text) => Encoded::of_text(text),
            Item::Int(number) => Encoded::of_int(number),
        }
    }

    /// For the name of a field that is being added.
    #[inline(always)]
    pub fn of_name(item: Item<'a>) -> Self {
        let Item::Bytes(text) = item else { return Encoded::of(item) };
        let Some(number) = names::share(text) else { return Encoded::of_text(text) };
        Encoded { head: NAME + (number >> 8) as u8, number: number.into(), width: 1, text: &[] }
    }

    #[inline(always)]
    fn of_text(text: &'a [u8]) -> Self {
        let (head, width) = match text.len() {
            len if len < NAME.into() => (len as u8, 0),
            ..=0xFFFF => (TEXT_16, 2),
            _ => (TEXT_32, 4),
        };
        Encoded { head, number: text.len() as u64, width, text }
    }

    #[inline(always)]
    fn of_int(number: i64) -> Self {
        let width = (64 - (number ^ number >> 63).leading_zeros()) as u8 / 8 + 1;
        let small = u8::try_from(number).ok().and_then(|it| ZERO.checked_add(it));
        let (head, width) = small.map_or((INT + width - 1, width), |head| (head, 0));
        Encoded { head, number: number as u64, width: width.into(), text: &[] }
    }

    #[inline(always)]
    pub fn size(self) -> usize {
        1 + self.width + self.text.len()
    }

    /// Writes it to the beginning of `room`.
    #[inline(always)]
    pub fn write(self, room: &mut [u8]) {
        room[0] = self.head;
        (0..self.width).for_each(|at| room[1 + at] = (self.number >> (8 * at)) as u8);
        if !self.text.is_empty() {
            room[1 + self.width..self.size()].copy_from_slice(self.text);
        }
    }

    /// Leaves room for the last byte of the listpack.
    #[inline(always)]
    pub fn append(self, out: &mut Vec<u8>) {
        reserve(out, self.size() + 1);
        out.push(self.head);
        (0..self.width).for_each(|at| out.push((self.number >> (8 * at)) as u8));
        if !self.text.is_empty() {
            out.extend_from_slice(self.text);
        }
    }
}

/// Converts a standard listpack in place. `is_name` gets the index of each element.
pub(super) fn convert(pack: &mut Vec<u8>, is_name: impl Fn(usize) -> bool) {
    let (mut from, mut to, mut count) = (HEADER_BYTES, 0, 0);
    while from < pack.len() - 1 {
        let (item, size) = element::read_sized(&pack[from..]);
        let whole = if is_name(count) { Encoded::of_name(item) } else { Encoded::of(item) };
        let text = (whole.text.first())
            .and_then(|first| pack.element_offset(first))
            .map(|at| at..at + whole.text.len());
        let (head, bytes) =
            (Encoded { head: whole.head, number: whole.number, width: whole.width, text: &[] }, whole.size());
        text.into_iter().for_each(|text| pack.copy_within(text, to + head.size()));
        head.write(&mut pack[to..]);
        (from, to, count) = (from + size, to + bytes, count + 1);
    }
    pack.truncate(to);
    push_count(pack, count);
}
