//! The bytes of a record.
//!
//! | part | bytes |
//! |---|---|
//! | checksum, never 0 | 8 |
//! | ID of the database | 4 |
//! | length of the key, type of the value | 3 + 1 |
//! | length of the value, its encoding | 3 + 1 |
//! | key, value, zeros | up to a multiple of 16 |
//!
//! The checksum also covers the offset and the segment's generation. So a write that was lost or went elsewhere is noticed.

use super::extent::{Extent, UNIT_BYTES};
use crate::dump::footer;

const CHECKSUM_BYTES: usize = 8;
const DATABASE_AT: usize = 8;
const KEY_LENGTH_AT: usize = 12;
const VALUE_LENGTH_AT: usize = 16;
const HEAD_BYTES: usize = 20;

/// A record whose checksum was right.
#[derive(Clone, Copy)]
pub(crate) struct Record<'a> {
    pub bytes: &'a [u8],
}

/// Replaces `out` by the beginning of a record. The value and [`end`] follow.
pub(super) fn begin(out: &mut Vec<u8>, database: u32, key: &[u8], (type_number, encoding): (u8, u8)) {
    out.clear();
    out.extend([0; CHECKSUM_BYTES]);
    for word in [database, key.len() as u32 | u32::from(type_number) << 24, u32::from(encoding) << 24] {
        out.extend(word.to_le_bytes());
    }
    out.extend_from_slice(key);
}

pub(super) fn end(out: &mut Vec<u8>) {
    let length = out.len() - Record { bytes: out }.value_at();
    out[VALUE_LENGTH_AT..][..3].copy_from_slice(&length.to_le_bytes()[..3]);
    out.resize(out.len().next_multiple_of(UNIT_BYTES), 0);
}

/// Writes the checksum for the place that the record has got.
pub(super) fn seal(bytes: &mut [u8], offset: u64, generation: u64) -> Extent {
    let sum = checksum(bytes, offset, generation);
    bytes[..CHECKSUM_BYTES].copy_from_slice(&sum);
    Record { bytes }.extent(offset)
}

fn checksum(bytes: &[u8], offset: u64, generation: u64) -> [u8; CHECKSUM_BYTES] {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let place = (generation.wrapping_mul(ODD) ^ offset).wrapping_mul(ODD);
    (footer::checksum(&bytes[CHECKSUM_BYTES..]) ^ place).max(1).to_le_bytes()
}

/// The length of the padding with which these bytes begin.
pub(super) fn padding_bytes(bytes: &[u8]) -> usize {
    bytes.as_chunks::<UNIT_BYTES>().0.iter().take_while(|unit| unit.starts_with(&[0; CHECKSUM_BYTES])).count()
        * UNIT_BYTES
}

impl<'a> Record<'a> {
    /// The record with which these bytes begin, if it was written to this place.
    pub(super) fn open(bytes: &'a [u8], offset: u64, generation: u64) -> Option<Record<'a>> {
        Record::unchecked(bytes).filter(|it| it.bytes.starts_with(&checksum(it.bytes, offset, generation)))
    }

    pub(super) fn unchecked(bytes: &'a [u8]) -> Option<Record<'a>> {
        let head = Record { bytes: bytes.get(..HEAD_BYTES)? };
        let end = head.value_at() + head.length(VALUE_LENGTH_AT);
        Some(Record { bytes: bytes.get(..end.next_multiple_of(UNIT_BYTES))? })
    }

    fn word(self, at: usize) -> u32 {
        u32::from_le_bytes(std::array::from_fn(|i| self.bytes[at + i]))
    }

    fn length(self, at: usize) -> usize {
        self.word(at) as usize % (1 << 24)
    }

    fn value_at(self) -> usize {
        HEAD_BYTES + self.length(KEY_LENGTH_AT)
    }

    pub(super) fn extent(self, offset: u64) -> Extent {
        Extent::new(offset, self.bytes.len(), self.type_number())
    }

    pub(super) fn type_number(self) -> u8 {
        self.bytes[KEY_LENGTH_AT + 3]
    }

    pub(super) fn encoding(self) -> u8 {
        self.bytes[VALUE_LENGTH_AT + 3]
    }

    pub fn database(self) -> u32 {
        self.word(DATABASE_AT)
    }

    pub fn key(self) -> &'a [u8] {
        &self.bytes[HEAD_BYTES..self.value_at()]
    }

    pub(super) fn value(self) -> &'a [u8] {
        &self.bytes[self.value_at()..][..self.length(VALUE_LENGTH_AT)]
    }
}
