//! Sets of hash slots.
//!
//! Each node's slots are a bitmap, and there is no table from slot to owner. So a message is compared with
//! what is known in one step, and a request with one key tests one bit. Only redirections search for the
//! owner.

use std::fmt;
use std::ops::RangeInclusive;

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
#[derive(Clone, PartialEq, Eq)]
pub struct SlotSet {
    len: usize,
    words: [u64; WORDS],
}

impl Default for SlotSet {
    fn default() -> SlotSet {
        SlotSet { len: 0, words: [0; WORDS] }
    }
}

impl SlotSet {
    /// The length of a set on the bus.
    pub(super) const BYTES: usize = WORDS * 8;

    fn of_words(word: impl FnMut(usize) -> u64) -> SlotSet {
        let words: [u64; WORDS] = std::array::from_fn(word);
        SlotSet { len: words.iter().map(|word| word.count_ones() as usize).sum(), words }
    }

    pub(super) fn from_bytes(bytes: &[u8; SlotSet::BYTES]) -> SlotSet {
        let (words, _) = bytes.as_chunks();
        SlotSet::of_words(|i| u64::from_le_bytes(words[i]))
    }

    pub(super) fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.words.map(u64::to_le_bytes).as_flattened());
    }

    /// The number of slots.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether it has no slot.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Whether it has this slot.
    #[inline]
    pub fn contains(&self, slot: u16) -> bool {
        self.words[usize::from(slot / 64) % WORDS] >> (slot % 64) & 1 != 0
    }

    /// Adds a slot. False if it was there.
    pub fn insert(&mut self, slot: u16) -> bool {
        let is_new = !self.contains(slot);
        self.words[usize::from(slot / 64)] |= 1 << (slot % 64);
        self.len += usize::from(is_new);
        is_new
    }

    /// Removes a slot, if it is there.
    pub fn remove(&mut self, slot: u16) {
        self.len -= usize::from(self.contains(slot));
        self.words[usize::from(slot / 64)] &= !(1 << (slot % 64));
    }

    /// The slots that are in both sets.
    pub fn and(&self, other: &SlotSet) -> SlotSet {
        SlotSet::of_words(|i| self.words[i] & other.words[i])
    }

    /// The slots that are in either set.
    pub fn or(&self, other: &SlotSet) -> SlotSet {
        SlotSet::of_words(|i| self.words[i] | other.words[i])
    }

    /// The slots that are not in `other`.
    pub fn without(&self, other: &SlotSet) -> SlotSet {
        SlotSet::of_words(|i| self.words[i] & !other.words[i])
    }

    /// Whether a slot is in both sets.
    pub fn overlaps(&self, other: &SlotSet) -> bool {
        !self.is_empty() && self.words.iter().zip(&other.words).fold(0, |any, (a, b)| any | a & b) != 0
    }

    /// The runs of consecutive slots, in rising order.
    pub fn ranges(&self) -> impl Iterator<Item = RangeInclusive<u16>> {
        let mut end = 0;
        std::iter::from_fn(move || {
            let start = self.next(end, true)?;
            end = self.next(start, false).unwrap_or(SLOT_COUNT);
            Some(start..=end - 1)
        })
    }

    /// The slots, in rising order.
    pub fn iter(&self) -> impl Iterator<Item = u16> {
        self.ranges().flatten()
    }

    /// The first slot from `from` on that is in the set, or that is not.
    fn next(&self, from: u16, is_in: bool) -> Option<u16> {
        let first = usize::from(from / 64);
        self.words.iter().enumerate().skip(first).find_map(|(i, word)| {
            let mask = if i == first { u64::MAX << (from % 64) } else { u64::MAX };
            let found = if is_in { word & mask } else { !word & mask };
            (found != 0).then(|| i as u16 * 64 + found.trailing_zeros() as u16)
        })
    }
}

impl FromIterator<u16> for SlotSet {
    fn from_iter<I: IntoIterator<Item = u16>>(slots: I) -> SlotSet {
        let mut set = SlotSet::default();
        slots.into_iter().for_each(|slot| _ = set.insert(slot));
        set
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ranges()).finish()
    }
}
