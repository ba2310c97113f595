//! The layout of an entry. An entry is one allocation, packed without gaps:
//!
//! | part | bytes |
//! |---|---|
//! | head: flags, access clock | 1 + 3, or 1 where the payload keeps no clock |
//! | key length | 1, or 4 with `WIDE` |
//! | expiry, Unix time in ms | 8 with `EXPIRY`, else 0 |
//! | value length | for `EMBEDDED` 1, or 2 with `WIDE`; else 0 |
//! | key | key length |
//! | value | `NOTHING` 0, `INT` 8, cold 11, `EMBEDDED` its length, `HEAP` 24 (a `Vec<u8>`), `OBJECT` 8 (a `Box`), compressed 19 and its length |
//!
//! Offsets in this module are counted from the end of the head. An embedded value is a string or, if the
//! flags hold a tag, the bytes of a small object (`Payload::pack`). An entry is allocated with exactly its
//! size class. So new contents of the same class can be written in place.

use super::heap::HeapParts;
pub(super) use crate::types::payload::{EMBEDDED_BYTES_MAX, embeds_string};

pub(super) const INT: u8 = 0;
pub(super) const EMBEDDED: u8 = 1;
pub(super) const HEAP: u8 = 2;
pub(super) const OBJECT: u8 = 3;
pub(super) const KIND: u8 = 0b11;
/// The entry carries an expiry.
pub(super) const EXPIRY: u8 = 1 << 2;
/// A bit for the owner of the table: the point-in-time iteration does not need this entry any more.
pub(super) const MARK: u8 = 1 << 3;
/// The key, or the value within the entry, is longer than 255 bytes.
pub(super) const WIDE: u8 = 1 << 4;
const ALL: u8 = 0b1_1111;
/// The bit of the flags where the tag begins. The tag says what the bytes of an embedded object are. It is 0
/// for a string, and never 0 for an object.
pub(super) const TAG_AT: u8 = 5;
/// The kind of an empty string that takes no bytes at all. It is encoded as an integer with a tag.
pub(super) const NOTHING: u8 = INT | 1 << TAG_AT;

/// The kinds of values that are on disk, also integers with tags. Only tables with access clocks have them.
pub(super) const COLD_STRING: u8 = INT | 2 << TAG_AT;
pub(super) const COLD_OBJECT: u8 = INT | 3 << TAG_AT;

#[inline]
pub(super) const fn is_cold(flags: u8) -> bool {
    flags & (COLD_STRING | KIND) == COLD_STRING
}

/// The kinds of compressed values. Like the other kinds from `HEAP` on, they own memory outside their entry.
pub(super) const COMPRESSED_STRING: u8 = HEAP | 2 << TAG_AT;
pub(super) const COMPRESSED_OBJECT: u8 = HEAP | 3 << TAG_AT;

#[inline]
pub(super) const fn is_compressed(flags: u8) -> bool {
    flags & (COMPRESSED_STRING | KIND) == COMPRESSED_STRING
}

/// Whether the value is a string with an allocation of its own.
#[inline]
pub(super) const fn is_heap(flags: u8) -> bool {
    flags & (COMPRESSED_STRING | KIND) == HEAP
}

/// For all flags, whether the value is an object.
pub(super) static IS_OBJECT: [bool; 256] = {
    let mut table = [false; 256];
    let mut flags = 0;
    while flags < 256 {
        let kind = flags as u8 & (!ALL | KIND);
        table[flags] = matches!(kind, OBJECT | COLD_OBJECT | COMPRESSED_OBJECT)
            || kind & KIND == EMBEDDED && kind != EMBEDDED;
        flags += 1;
    }
    table
};

/// The offset of the key length.
pub(super) const KEY_LEN_AT: usize = 0;

const KEY_AT: [u8; 32] = {
    let mut table = [0; 32];
    let mut flags = 0;
    while flags < 32 {
        let embedded = flags as u8 & KIND == EMBEDDED;
        let value_len_bytes = if flags as u8 & WIDE != 0 { 2 } else { 1 };
        table[flags] = tail_at_const(flags as u8) + if embedded { value_len_bytes } else { 0 };
        flags += 1;
    }
    table
};

const fn tail_at_const(flags: u8) -> u8 {
    let key_len_bytes = if flags & WIDE != 0 { 4 } else { 1 };
    let expiry_bytes = if flags & EXPIRY != 0 { 8 } else { 0 };
    KEY_LEN_AT as u8 + key_len_bytes + expiry_bytes
}

/// The offset of the expiry, if there is one.
#[inline]
pub(super) const fn expiry_at(flags: u8) -> usize {
    if flags & WIDE != 0 { KEY_LEN_AT + 4 } else { KEY_LEN_AT + 1 }
}

/// The offset of everything after the expiry: value length, key, value.
#[inline]
pub(super) const fn tail_at(flags: u8) -> usize {
    tail_at_const(flags) as usize
}

/// The offset of the key.
#[inline]
pub(super) const fn key_at(flags: u8) -> usize {
    KEY_AT[(flags & ALL) as usize] as usize
}

/// The bytes that a value takes within its entry, unless it is embedded or compressed.
#[inline]
pub(super) fn fixed_value_len(flags: u8) -> usize {
    usize::from(VALUE_LEN[usize::from(flags)])
}

static VALUE_LEN: [u8; 256] = {
    let mut table = [0; 256];
    let mut flags = 0;
    while flags < 256 {
        table[flags] = match flags as u8 & (!ALL | KIND) {
            INT | OBJECT => 8,
            HEAP => size_of::<HeapParts>() as u8,
            COLD_STRING | COLD_OBJECT => size_of::<Cold>() as u8,
            _ => 0,
        };
        flags += 1;
    }
    table
};

/// What a cold entry has in place of its value.
#[derive(Clone, Copy)]
#[repr(C, packed)]
pub(super) struct Cold {
    /// Where the value is.
    pub word: u64,
    /// Its length, in little-endian order.
    pub len: [u8; 3],
}

/// Everything that decides the layout of an entry.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    pub flags: u8,
    pub key_len: usize,
    /// Bytes that the value takes within the entry.
    pub value_len: usize,
}

impl Shape {
    /// The shape of an entry with a value of `kind` that takes `value_len` bytes within the entry.
    #[inline]
    pub(super) fn new(kind: u8, key_len: usize, value_len: usize, expires: bool, mark: bool) -> Self {
        let wide = if key_len | value_len > 255 { WIDE } else { 0 };
        let flags = kind | wide | if expires { EXPIRY } else { 0 } | if mark { MARK } else { 0 };
        Self { flags, key_len, value_len }
    }

    #[inline]
    pub(super) fn key_at(self) -> usize {
        key_at(self.flags)
    }

    #[inline]
    pub(super) fn value_at(self) -> usize {
        self.key_at() + self.key_len
    }

    /// The size of the entry without its head, in bytes.
    #[inline]
    pub(super) fn size(self) -> usize {
        self.value_at() + self.value_len
    }
}
