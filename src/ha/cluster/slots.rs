//! Sets of hash slots.
//!
//! A set is a bitmap without the empty words at its ends. So a request with one key tests one bit, and the few slots
//! of a node in a large cluster take few bytes and few steps.

use std::fmt;
use std::ops::{Range, RangeInclusive};

use seawall_base::hash_slot::SLOT_COUNT;

use super::id::NodeId;

const WORDS: usize = SLOT_COUNT as usize / 64;

/// A slot whose keys are being moved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenSlot {
    /// They go to this node.
    Migrating(NodeId),
    /// They come from this node.
    Importing(NodeId),
}

impl OpenSlot {
    /// The node at the other end of the migration.
    pub fn partner(self) -> NodeId {
        let (OpenSlot::Migrating(id) | OpenSlot::Importing(id)) = self;
        id
    }
}

/// A set of hash slots. All slots given to it must be below [`SLOT_COUNT`].
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct SlotSet {
    len: u16,
    /// The place of `words` in the whole bitmap; 0 if there are none.
    first: u16,
    /// Neither the first nor the last is 0.
    words: Vec<u64>,
}

impl SlotSet {
    /// The length of a set on the bus.
    pub(super) const BYTES: usize = WORDS * 8;

    /// All words outside `span` are 0.
    fn of_words(span: Range<usize>, word: impl Fn(usize) -> u64) -> SlotSet {
        let Some(first) = span.clone().find(|i| word(*i) != 0) else { return SlotSet::default() };
        let last = span.rev().find(|i| word(*i) != 0).unwrap_or(first);
        let words: Vec<u64> = (first..last + 1).map(word).collect();
        SlotSet { len: words.iter().map(|word| word.count_ones() as u16).sum(), first: first as u16, words }
    }

    fn span(&self) -> Range<usize> {
        usize::from(self.first)..usize::from(self.first) + self.words.len()
    }

    #[inline]
    fn word(&self, i: usize) -> u64 {
        self.words.get(i.wrapping_sub(self.first.into())).copied().unwrap_or(0)
    }

    pub(super) fn from_bytes(bytes: &[u8; SlotSet::BYTES]) -> SlotSet {
        let (words, _) = bytes.as_chunks();
        SlotSet::of_words(0..WORDS, |i| u64::from_le_bytes(words[i]))
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        let start = out.len();
        out.resize(start + self.span().start * 8, 0);
        self.words.iter().for_each(|word| out.extend(word.to_le_bytes()));
        out.resize(start + SlotSet::BYTES, 0);
    }

    /// The number of slots.
    pub fn len(&self) -> usize {
        self.len.into()
    }

    /// Whether it has no slot.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Whether it has this slot.
    #[inline]
    pub fn contains(&self, slot: u16) -> bool {
        self.word(usize::from(slot / 64)) >> (slot % 64) & 1 != 0
    }

    /// Adds a slot. False if it was there.
    pub fn insert(&mut self, slot: u16) -> bool {
        let (is_new, place, bit) = (!self.contains(slot), slot / 64, 1 << (slot % 64));
        if self.span().contains(&place.into()) {
            self.words[usize::from(place - self.first)] |= bit;
            self.len += u16::from(is_new);
        } else {
            *self = self.or(&SlotSet { len: 1, first: place, words: vec![bit] });
        }
        is_new
    }

    /// Removes a slot, if it is there.
    pub fn remove(&mut self, slot: u16) {
        if self.contains(slot) {
            let word = &mut self.words[usize::from(slot / 64 - self.first)];
            *word &= !(1 << (slot % 64));
            self.len -= 1;
            if *word == 0 {
                *self = SlotSet::of_words(self.span(), |i| self.word(i));
            }
        }
    }

    /// The slots that are in both sets.
    pub fn and(&self, other: &SlotSet) -> SlotSet {
        SlotSet::of_words(self.span(), |i| self.word(i) & other.word(i))
    }

    /// The slots that are in either set.
    pub fn or(&self, other: &SlotSet) -> SlotSet {
        let (own, theirs) = (self.span(), other.span());
        SlotSet::of_words(own.start.min(theirs.start)..own.end.max(theirs.end), |i| {
            self.word(i) | other.word(i)
        })
    }

    /// The slots that are not in `other`.
    pub fn without(&self, other: &SlotSet) -> SlotSet {
        SlotSet::of_words(self.span(), |i| self.word(i) & !other.word(i))
    }

    /// Whether a slot is in both sets.
    pub fn overlaps(&self, other: &SlotSet) -> bool {
        self.span().any(|i| self.word(i) & other.word(i) != 0)
    }

    /// The runs of consecutive slots, in rising order.
    pub fn ranges(&self) -> impl Iterator<Item = RangeInclusive<u16>> {
        let mut end = 0;
        std::iter::from_fn(move || {
            let start = self.next(end, true)?;
            end = self.next(start, false).unwrap_or(self.span().end as u16 * 64);
            Some(start..=end - 1)
        })
    }

    /// The slots, in rising order.
    pub fn iter(&self) -> impl Iterator<Item = u16> {
        self.ranges().flatten()
    }

    /// The first slot from `from` on that is in the set, or that is not. Only `words` is searched.
    fn next(&self, from: u16, is_in: bool) -> Option<u16> {
        let first = usize::from(from / 64);
        (first.max(self.span().start)..self.span().end).find_map(|i| {
            let word = self.word(i);
            let mask = if i == first { u64::MAX << (from % 64) } else { u64::MAX };
            let found = if is_in { word & mask } else { !word & mask };
            (found != 0).then(|| i as u16 * 64 + found.trailing_zeros() as u16)
        })
    }
}

impl FromIterator<u16> for SlotSet {
    fn from_iter<I: IntoIterator<Item = u16>>(slots: I) -> SlotSet {
        let mut words = [0u64; WORDS];
        slots.into_iter().for_each(|slot| words[usize::from(slot / 64)] |= 1 << (slot % 64));
        SlotSet::of_words(0..WORDS, |i| words[i])
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ranges()).finish()
    }
}
