//! Metadata that modules of Redis 8.6 store for a key. Some of it may be ignored, and is marked as such.
//!
//! The format is the number of classes, and then for each class an ID of four bytes, a sequence of tagged
//! numbers and strings, and a zero. The ID is a little-endian number: 3 bits of flags, 5 of version, and four
//! letters of 6 bits each.

use crate::dump::Reader;

/// Flag of metadata that may be ignored by a server without the module.
const MAY_IGNORE: u32 = 1;
const LETTER: u32 = 8;
/// Tags before numbers and strings, and at the end.
const END: u64 = 0;
const SIGNED: u64 = 1;
const UNSIGNED: u64 = 2;
const FLOAT: u64 = 3;
const DOUBLE: u64 = 4;
const TEXT: u64 = 5;

/// The four letters that name a class.
pub(super) type Class = [u8; 4];

/// Skips all metadata of a key. Returns a class that must not be ignored, if there is one.
pub(super) fn read(from: &mut Reader<'_>, letters: &[u8; 64]) -> Option<Option<Class>> {
    let mut needed = None;
    for _ in 0..from.length()? {
        let class = u32::from_le_bytes(from.array()?);
        if class & MAY_IGNORE == 0 {
            let letter = |place: u32| letters[(class >> (LETTER + 6 * place) & 63) as usize];
            needed = Some([3, 2, 1, 0].map(letter));
        }
        skip(from)?;
    }
    Some(needed)
}

/// Skips what a module has written: tagged numbers and strings, up to the tag for the end.
pub(super) fn skip(from: &mut Reader<'_>) -> Option<()> {
    loop {
        match from.length()? {
            END => return Some(()),
            SIGNED | UNSIGNED => _ = from.length()?,
            FLOAT => _ = from.array::<4>()?,
            DOUBLE => _ = from.array::<8>()?,
            TEXT => _ = from.text()?,
            _ => return None,
        }
    }
}
