//! A bucket: one cache line with seven places for entries, and a word of eight bytes that describes them.
//!
//! A place (the code calls it slot) holds the address of an entry in its low 48 bits. Above them is the tag:
//! bits 8..24 of the hash.
//!
//! Bytes 0 to 6 of the word are the fingerprints of the places: bits 56..64 of the hash, with 0 turned into
//! 1. A fingerprint of 0 means that the place is empty.
//!
//! In byte 7 of the word, bits 0 to 6 say whether the entry at that place has an expiry. Bit 7 says that
//! place 6 holds the address of an overflow bucket instead of an entry. The fingerprint of place 6 is then 0,
//! but the place does not count as free.
//!
//! A bucket of all zeros is empty.

/// The number of places in a bucket.
pub(super) const SLOTS: usize = 7;
/// The place that holds the link to an overflow bucket, if there is one.
pub(super) const LINK: usize = SLOTS - 1;

const LINKED: u64 = 1 << 63;
const LOW_SEVEN_BITS: u64 = 0x7f7f_7f7f_7f7f_7f7f;
const PRINT_HIGH_BITS: u64 = 0x0080_8080_8080_8080;
const TAG: usize = 0xffff << 48;

/// The fingerprint of a hash. It is never 0.
#[inline]
pub(super) fn print_of(hash: u64) -> u8 {
    ((hash >> 56) as u8).max(1)
}

/// The tag of a hash, shifted to where it is in a place.
#[inline]
pub(super) fn tag_of(hash: u64) -> usize {
    (hash << 40) as usize & TAG
}

/// Removes the tag from a pointer.
#[inline]
pub(super) fn untagged(slot: *mut u8) -> *mut u8 {
    slot.map_addr(|address| address & !TAG)
}

/// An entry's pointer, with what its bucket records about the entry.
#[derive(Clone, Copy)]
pub(super) struct Cell {
    /// The pointer to the entry, with the tag.
    pub slot: *mut u8,
    pub print: u8,
    pub volatile: bool,
}

impl Cell {
    #[inline]
    pub(super) fn new(entry: *mut u8, hash: u64, volatile: bool) -> Self {
        Self { slot: entry.map_addr(|address| address | tag_of(hash)), print: print_of(hash), volatile }
    }

    /// The pointer to the entry, without the tag.
    #[inline]
    pub(super) fn entry(self) -> *mut u8 {
        untagged(self.slot)
    }

    /// Bit `level` of the hash, if it is part of the tag.
    #[inline]
    pub(super) fn hash_bit(self, level: u32) -> Option<bool> {
        (8..24).contains(&level).then(|| self.slot.addr() >> (level + 40) & 1 == 1)
    }
}

/// One cache line of a table: the word that describes the places, then the places.
#[repr(C, align(64))]
pub(super) struct Bucket {
    about: u64,
    slots: [*mut u8; SLOTS],
}

/// A set of places, as a word in which the high bit of their bytes is set. It iterates over their indexes,
/// lowest first.
#[derive(Clone, Copy)]
pub(super) struct SlotSet(u64);

impl SlotSet {
    #[inline]
    pub(super) fn len(self) -> usize {
        self.0.count_ones() as usize
    }

    #[inline]
    pub(super) fn contains(self, index: usize) -> bool {
        index < SLOTS && self.0 >> (8 * index + 7) & 1 == 1
    }
}

impl Iterator for SlotSet {
    type Item = usize;

    #[inline]
    fn next(&mut self) -> Option<usize> {
        if self.0 == 0 {
            return None;
        }
        let index = self.0.trailing_zeros() as usize / 8;
        self.0 &= self.0 - 1;
        Some(index)
    }
}

/// Finds which of the seven low bytes are zero, and sets the high bit of each. There are no false positives.
#[inline]
fn zero_bytes(word: u64) -> u64 {
    !(((word & LOW_SEVEN_BITS) + LOW_SEVEN_BITS) | word | LOW_SEVEN_BITS) & PRINT_HIGH_BITS
}

impl Bucket {
    /// The places whose fingerprint is `print`.
    #[inline]
    pub(super) fn matching(&self, print: u8) -> SlotSet {
        SlotSet(zero_bytes(self.about ^ (u64::from(print) * 0x0001_0101_0101_0101)))
    }

    /// The places that hold entries.
    #[inline]
    pub(super) fn occupied(&self) -> SlotSet {
        SlotSet(!zero_bytes(self.about) & PRINT_HIGH_BITS)
    }

    /// The lowest free place.
    #[inline]
    pub(super) fn free_slot(&self) -> Option<usize> {
        SlotSet(zero_bytes(self.about)).next().filter(|index| *index != LINK || self.link().is_none())
    }

    /// The overflow bucket, if there is one.
    #[inline]
    pub(super) fn link(&self) -> Option<*mut Bucket> {
        (self.about & LINKED != 0).then(|| self.slots[LINK].cast())
    }

    /// Makes place 6 the link to `next`. The entry there must have been taken out before.
    pub(super) fn set_link(&mut self, next: *mut Bucket) {
        debug_assert!(self.slots[LINK].is_null());
        self.about |= LINKED;
        self.slots[LINK] = next.cast();
    }

    /// Removes the link. Its place is empty afterwards.
    pub(super) fn clear_link(&mut self) {
        self.about &= !LINKED;
        self.slots[LINK] = std::ptr::null_mut();
    }

    /// Whether the tag at place `index` is that of `hash`.
    #[inline]
    pub(super) fn tag_matches(&self, index: usize, hash: u64) -> bool {
        self.slots[index].addr() & TAG == tag_of(hash)
    }

    /// The pointer to the entry at an occupied place.
    #[inline]
    pub(super) fn entry(&self, index: usize) -> *mut u8 {
        untagged(self.slots[index])
    }

    /// The contents of an occupied place.
    #[inline]
    pub(super) fn cell(&self, index: usize) -> Cell {
        Cell {
            slot: self.slots[index],
            print: (self.about >> (8 * index)) as u8,
            volatile: self.is_volatile(index),
        }
    }

    /// Fills an empty place.
    #[inline]
    pub(super) fn put(&mut self, index: usize, cell: Cell) {
        debug_assert!(self.slots[index].is_null());
        self.slots[index] = cell.slot;
        self.about |= u64::from(cell.print) << (8 * index) | u64::from(cell.volatile) << (56 + index);
    }

    /// Empties an occupied place and returns what it held.
    #[inline]
    pub(super) fn take(&mut self, index: usize) -> Cell {
        let cell = self.cell(index);
        self.about &= !(0xff << (8 * index) | 1 << (56 + index));
        self.slots[index] = std::ptr::null_mut();
        cell
    }

    /// Replaces the address of the entry at an occupied place. Tag and fingerprint stay.
    #[inline]
    pub(super) fn readdress(&mut self, index: usize, entry: *mut u8) {
        let tag = self.slots[index].addr() & TAG;
        self.slots[index] = entry.map_addr(|address| address | tag);
    }

    /// Whether the entry at an occupied place has an expiry.
    #[inline]
    pub(super) fn is_volatile(&self, index: usize) -> bool {
        self.about >> (56 + index) & 1 == 1
    }

    /// Records whether the entry at an occupied place has an expiry.
    #[inline]
    pub(super) fn set_volatile(&mut self, index: usize, volatile: bool) {
        self.about = self.about & !(1 << (56 + index)) | u64::from(volatile) << (56 + index);
    }

    /// The number of entries in this bucket that have an expiry.
    #[inline]
    pub(super) fn volatile_len(&self) -> usize {
        (self.about >> 56 & 0x7f).count_ones() as usize
    }
}
