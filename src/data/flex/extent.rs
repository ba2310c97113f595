//! What a cold entry has in place of its value.

use crate::types::EntryRef;

/// Records begin at multiples of this.
pub(super) const UNIT_BYTES: usize = 16;
const TYPE_BITS: u32 = 4;
const LENGTH_BITS: u32 = 20;
/// The end of the offsets that an extent can name: 16 TB.
pub(super) const FILE_BYTES_MAX: u64 = (UNIT_BYTES as u64) << (64 - LENGTH_BITS - TYPE_BITS);

/// The offset and length of a record, and the type of its value. They are ordered by offset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Extent(pub(crate) u64);

impl Extent {
    pub(super) fn new(offset: u64, bytes: usize, type_number: u8) -> Extent {
        let (start, length) = (offset / UNIT_BYTES as u64, (bytes / UNIT_BYTES) as u64);
        debug_assert!(offset < FILE_BYTES_MAX && length >> LENGTH_BITS == 0 && type_number >> TYPE_BITS == 0);
        Extent((start << LENGTH_BITS | length) << TYPE_BITS | u64::from(type_number))
    }

    /// `None` if the entry is hot.
    #[inline]
    pub fn of(entry: EntryRef<'_>) -> Option<Extent> {
        entry.cold_word().map(Extent)
    }

    /// Where the record begins in the file.
    pub fn offset(self) -> u64 {
        (self.0 >> (LENGTH_BITS + TYPE_BITS)) * UNIT_BYTES as u64
    }

    /// The length of the record.
    pub fn bytes(self) -> usize {
        (self.0 >> TYPE_BITS) as usize % (1 << LENGTH_BITS) * UNIT_BYTES
    }

    pub(super) fn type_number(self) -> u8 {
        self.0 as u8 % (1 << TYPE_BITS)
    }

    /// Whether the value is not a string.
    pub fn is_object(self) -> bool {
        self.type_number() != 0
    }
}

/// Where to look for a key without having its name. What is found there may be another key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Owner {
    /// The ID of its database, which SWAPDB does not change.
    pub database: u32,
    pub slot: u16,
    pub hash: u64,
}

impl Owner {
    const NO_DATABASE: u32 = u32::MAX;

    /// The block of a list or stream belongs to no key. Its ID stands in place of the hash.
    pub(super) fn of_block(id: u64) -> Owner {
        Owner { database: Owner::NO_DATABASE, slot: 0, hash: id }
    }

    pub fn is_block(self) -> bool {
        self.database == Owner::NO_DATABASE
    }
}
