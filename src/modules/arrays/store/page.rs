//! A leaf of the tree: some elements in the order of their indexes, in one allocation.
//!
//! The allocation has three parts, each with one item for each element:
//!
//! 1. The contents: a text, or an integer in as few bytes as it needs.
//! 2. The low bytes of the indexes. The high bytes are the same for all. Consecutive indexes need no bytes.
//! 3. Two bytes that say where the content ends, and what kind it is.
//!
//! Long texts have allocations of their own, so that no write moves or copies them.

use std::ops::Range;
use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::Element;

/// A page with more elements is split.
pub const ELEMENTS_MAX: usize = 256;
/// A page with more bytes is split.
const BYTES_MAX: usize = 8192;
/// A text with more bytes is long.
const INLINE_BYTES_MAX: usize = 512;
/// What `Rc` adds to an allocation.
pub(super) const RC_BYTES: usize = 2 * size_of::<usize>();

const END_MASK: u16 = (1 << 14) - 1;
const TEXT: u16 = 0;
const INTEGER: u16 = 1 << 14;
const LONG: u16 = 2 << 14;
/// The masks of 0 to 7 low bytes.
const LOW_BYTES: [u64; 8] = [0, !0 >> 56, !0 >> 48, !0 >> 40, !0 >> 32, !0 >> 24, !0 >> 16, !0 >> 8];

#[derive(Clone, Debug, Default)]
pub struct Page {
    bytes: Vec<u8>,
    long: Option<Box<LongTexts>>,
    /// The first index if they are consecutive. Otherwise only its high bytes count.
    base: u64,
    len: u16,
    /// The bytes of each index.
    width: u8,
}

/// The long texts of a page, in their order.
#[derive(Clone, Debug, Default)]
struct LongTexts {
    texts: Vec<Rc<[u8]>>,
    texts_bytes: usize,
}

/// Reading.
impl Page {
    #[inline]
    pub fn len(&self) -> usize {
        self.len.into()
    }

    /// Whether it has no holes.
    pub fn is_dense(&self) -> bool {
        self.end() - self.index(0) == self.len() as u64
    }

    /// Its last index, plus one.
    pub(super) fn end(&self) -> u64 {
        self.len().checked_sub(1).map_or(0, |last| self.index(last) + 1)
    }

    #[inline]
    pub fn index(&self, at: usize) -> u64 {
        let width = usize::from(self.width);
        if width == 0 {
            return self.base + at as u64;
        }
        let high = self.base & !(u64::MAX >> (64 - 8 * width));
        high | little_endian(&self.bytes[self.low_at(at)..], width)
    }

    #[inline]
    pub fn element(&self, at: usize) -> Element<'_> {
        let (start, mark) = (self.start(at), self.mark(at));
        let end = usize::from(mark & END_MASK);
        match (mark & !END_MASK, &self.long) {
            (INTEGER, _) => Element::Integer(signed(little_endian(&self.bytes[start..], end - start))),
            (LONG, Some(long)) => Element::Text(&long.texts[self.count_long(0..at)]),
            _ => Element::Text(&self.bytes[start..end]),
        }
    }

    /// Calls `each` with indexes and their elements. Returns the index for which it has returned false.
    #[inline]
    pub fn walk(
        &self,
        mut positions: Range<usize>,
        is_reversed: bool,
        mut each: impl FnMut(u64, Element<'_>) -> bool,
    ) -> Option<u64> {
        loop {
            let at = if is_reversed { positions.next_back() } else { positions.next() }?;
            let index = self.index(at);
            if !each(index, self.element(at)) {
                return Some(index);
            }
        }
    }

    /// The sum of the elements at these positions, if all are integers of at most seven bytes. Their magnitudes then
    /// add up to at most 2^63. A page with very few bytes gives `None` too.
    pub fn sum_of_integers(&self, positions: Range<usize>) -> Option<i128> {
        const { assert!(ELEMENTS_MAX <= 1 << 8) };
        let (mut start, mut sum) = (self.start(positions.start), 0);
        for mark in self.marks(positions) {
            // The bits of any other kind stay, and make the element too long.
            let end = usize::from(mark ^ INTEGER);
            let eight = self.bytes.get(start..start + 8)?.first_chunk()?;
            sum += i128::from(signed(u64::from_le_bytes(*eight) & LOW_BYTES.get(end - start)?));
            start = end;
        }
        Some(sum)
    }

    pub(super) fn get(&self, index: u64) -> Option<Element<'_>> {
        let at = self.rank(index);
        self.has_at(at, index).then(|| self.element(at))
    }

    /// The positions of the elements in a range of indexes.
    pub(super) fn positions(&self, range: &Range<u64>) -> Range<usize> {
        self.rank(range.start)..self.rank(range.end)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let long_bytes = |long: &LongTexts| {
            let list_bytes = size_class(long.texts.capacity() * size_of::<Rc<[u8]>>());
            size_class(size_of::<LongTexts>()) + list_bytes + long.texts_bytes
        };
        size_class(self.bytes.capacity()) + self.long.as_deref().map_or(0, long_bytes)
    }

    pub(super) fn unshared_bytes(&self) -> usize {
        let texts = self.long.iter().flat_map(|long| &long.texts);
        self.memory_bytes() - texts.filter(|text| Rc::strong_count(text) > 1).map(text_bytes).sum::<usize>()
    }

    /// The number of elements below an index.
    fn rank(&self, index: u64) -> usize {
        if self.width == 0 {
            return index.saturating_sub(self.base).min(self.len.into()) as usize;
        }
        partition_point(self.len(), |at| self.index(at) < index)
    }

    fn has_at(&self, at: usize, index: u64) -> bool {
        at < self.len() && self.index(at) == index
    }

    fn count_long(&self, positions: Range<usize>) -> usize {
        self.marks(positions).filter(|mark| *mark >= LONG).count()
    }

    #[inline]
    fn marks(&self, positions: Range<usize>) -> impl Iterator<Item = u16> {
        let marks = self.bytes[self.mark_at(positions.start)..self.mark_at(positions.end)].as_chunks().0;
        marks.iter().map(|mark| u16::from_le_bytes(*mark))
    }

    #[inline]
    fn mark_at(&self, at: usize) -> usize {
        self.bytes.len() - 2 * (self.len() - at)
    }

    #[inline]
    fn low_at(&self, at: usize) -> usize {
        self.mark_at(0) - usize::from(self.width) * (self.len() - at)
    }

    #[inline]
    fn mark(&self, at: usize) -> u16 {
        let place = self.mark_at(at);
        u16::from_le_bytes([self.bytes[place], self.bytes[place + 1]])
    }

    /// Where the content of an element begins.
    #[inline]
    fn start(&self, at: usize) -> usize {
        if at == 0 { 0 } else { usize::from(self.mark(at - 1) & END_MASK) }
    }
}

/// Changing.
impl Page {
    /// True if the index had no element. The page may have to be [split](Page::split) afterwards.
    pub(super) fn set(&mut self, index: u64, element: Element<'_>) -> bool {
        let at = self.rank(index);
        let is_new = !self.has_at(at, index);
        if is_new {
            self.insert_empty(at, index);
        }
        self.overwrite(at, element);
        is_new
    }

    pub(super) fn remove(&mut self, positions: Range<usize>) {
        if positions.is_empty() {
            return;
        }
        self.prepare_hole(&positions);
        self.remove_long(positions.clone());
        let contents = self.start(positions.start)..self.start(positions.end);
        let lows = self.low_at(positions.start)..self.low_at(positions.end);
        self.splice(self.mark_at(positions.start)..self.mark_at(positions.end), &[]);
        self.splice(lows, &[]);
        self.len -= positions.len() as u16;
        self.replace_contents(contents, &[], positions.start);
    }

    /// If it is too large, moves its second half into a new page.
    pub(super) fn split(&mut self) -> Option<Page> {
        let at = self.split_position()?;
        let right = self.part(at..self.len());
        *self = self.part(0..at);
        Some(right)
    }

    /// A copy of some elements, at least one, without spare room.
    pub(super) fn part(&self, positions: Range<usize>) -> Page {
        let mut part = self.clone();
        part.remove(positions.end..self.len());
        part.remove(0..positions.start);
        part.set_width(if part.is_dense() { 0 } else { width_between(part.index(0), part.end() - 1) });
        part.bytes.shrink_to(size_class(part.bytes.len()));
        part
    }

    /// Gives the elements consecutive indexes.
    pub(super) fn renumber(&mut self, first: u64) {
        self.set_width(0);
        self.base = first;
    }

    /// Whether the elements of both pages together fill half a page at most.
    pub(super) fn can_take(&self, other: &Page) -> bool {
        let is_short = self.bytes.len() + other.bytes.len() <= BYTES_MAX / 2;
        is_short && self.len() + other.len() <= elements_max() / 2
    }

    fn split_position(&self) -> Option<usize> {
        if self.bytes.len() <= BYTES_MAX {
            return (self.len() > elements_max()).then_some(self.len() / 2);
        }
        // The first half fills a size class of the allocator.
        let bytes_up_to = |at: usize| self.start(at + 1) + (at + 1) * (2 + usize::from(self.width));
        Some(partition_point(self.len(), |at| bytes_up_to(at) <= BYTES_MAX / 2))
    }

    fn insert_empty(&mut self, at: usize, index: u64) {
        self.prepare_index(index);
        let (mark, low_at, mark_at) = (self.start(at) as u16 | TEXT, self.low_at(at), self.mark_at(at));
        self.splice(mark_at..mark_at, &mark.to_le_bytes());
        self.splice(low_at..low_at, &index.to_le_bytes()[..self.width.into()]);
        self.len += 1;
    }

    fn overwrite(&mut self, at: usize, element: Element<'_>) {
        self.remove_long(at..at + 1);
        match element {
            Element::Integer(number) => {
                let bits = unsigned(number);
                self.set_content(at, INTEGER, &bits.to_le_bytes()[..width_between(0, bits).into()]);
            }
            Element::Text(text) if text.len() <= INLINE_BYTES_MAX => self.set_content(at, TEXT, text),
            Element::Text(text) => {
                self.insert_long(at, text.into());
                self.set_content(at, LONG, &[]);
            }
        }
    }

    fn set_content(&mut self, at: usize, kind: u16, content: &[u8]) {
        let start = self.start(at);
        self.replace_contents(start..self.start(at + 1), content, at + 1);
        let (place, mark) = (self.mark_at(at), (start + content.len()) as u16 | kind);
        self.bytes[place..place + 2].copy_from_slice(&mark.to_le_bytes());
    }

    /// `following` is the position of the first element whose content moves.
    fn replace_contents(&mut self, old: Range<usize>, new: &[u8], following: usize) {
        let growth = (new.len() as u16).wrapping_sub(old.len() as u16);
        self.splice(old, new);
        let place = if growth == 0 { self.bytes.len() } else { self.mark_at(following) };
        for mark in self.bytes[place..].as_chunks_mut().0 {
            *mark = u16::from_le_bytes(*mark).wrapping_add(growth).to_le_bytes();
        }
    }

    fn insert_long(&mut self, at: usize, text: Rc<[u8]>) {
        let before = self.count_long(0..at);
        let long = self.long.get_or_insert_default();
        long.texts_bytes += text_bytes(&text);
        long.texts.insert(before, text);
    }

    fn remove_long(&mut self, positions: Range<usize>) {
        let Some(mut long) = self.long.take() else { return };
        let first = self.count_long(0..positions.start);
        let removed = long.texts.drain(first..first + self.count_long(positions));
        long.texts_bytes -= removed.map(|text| text_bytes(&text)).sum::<usize>();
        long.texts.shrink_to(2 * long.texts.len() + 2);
        self.long = Some(long).filter(|long| !long.texts.is_empty());
    }

    /// Makes `base` and `width` fit one more index.
    fn prepare_index(&mut self, index: u64) {
        if self.len == 0 || (self.width == 0 && index + 1 == self.base) {
            (self.base, self.width) = (index, 0);
        } else if self.width > 0 || index != self.end() {
            let width = width_between(self.index(0).min(index), index.max(self.end() - 1));
            self.set_width(width.max(self.width));
        }
    }

    /// Makes `base` and `width` fit the indexes that remain without these positions.
    fn prepare_hole(&mut self, positions: &Range<usize>) {
        if self.width == 0 && positions.start == 0 {
            self.base += positions.end as u64;
        } else if self.width == 0 && positions.end < self.len() {
            self.set_width(width_between(self.base, self.end() - 1));
        }
    }

    fn set_width(&mut self, width: u8) {
        if width == self.width {
            return;
        }
        let mut lows = Vec::with_capacity(self.len() * usize::from(width));
        (0..self.len()).for_each(|at| lows.extend_from_slice(&self.index(at).to_le_bytes()[..width.into()]));
        let first = self.index(0);
        self.splice(self.low_at(0)..self.mark_at(0), &lows);
        (self.base, self.width) = (first, width);
    }

    /// The allocation grows by one size class at a time, and shrinks when half of it is unused.
    fn splice(&mut self, old: Range<usize>, new: &[u8]) {
        let (before, after) = (self.bytes.len(), self.bytes.len() - old.len() + new.len());
        if after > before {
            self.bytes.reserve_exact(size_class(after) - before);
            self.bytes.resize(after, 0);
        }
        if after != before {
            self.bytes.copy_within(old.end..before, old.start + new.len());
            self.bytes.truncate(after);
        }
        self.bytes[old.start..][..new.len()].copy_from_slice(new);
        if after < self.bytes.capacity() / 2 {
            self.bytes.shrink_to(size_class(after));
        }
    }
}

fn elements_max() -> usize {
    tuned!(ELEMENTS_MAX, 2..=8)
}

fn text_bytes(text: &Rc<[u8]>) -> usize {
    size_class(RC_BYTES + text.len())
}

/// The number of low bytes in which the numbers from one to the other differ.
fn width_between(one: u64, other: u64) -> u8 {
    (u64::BITS - (one ^ other).leading_zeros()).div_ceil(8) as u8
}

/// The number in the first `width` bytes.
#[inline]
fn little_endian(bytes: &[u8], width: usize) -> u64 {
    match bytes.first_chunk() {
        Some(eight) => u64::from_le_bytes(*eight) & u64::MAX.unbounded_shr(64 - 8 * width as u32),
        None => bytes[..width].iter().rfold(0, |number, byte| number << 8 | u64::from(*byte)),
    }
}

/// Zigzag encoding: numbers near 0 need few bytes, whatever their sign.
fn unsigned(number: i64) -> u64 {
    (number << 1 ^ number >> 63).cast_unsigned()
}

#[inline]
fn signed(bits: u64) -> i64 {
    (bits >> 1).cast_signed() ^ -(bits & 1).cast_signed()
}

/// The first number below `len` for which `is_before` is false, or `len`.
pub(super) fn partition_point(len: usize, is_before: impl Fn(usize) -> bool) -> usize {
    let (mut low, mut high) = (0, len);
    while low < high {
        let middle = low.midpoint(high);
        (low, high) = if is_before(middle) { (middle + 1, high) } else { (low, middle) };
    }
    low
}

impl Movable for Page {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.bytes.defrag(moves)
    }
}
