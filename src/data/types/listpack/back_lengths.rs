//! The two forms of the length that is written backwards behind an element.
//!
//! They differ only if that length is the greatest number of two, three or four bytes. Such an element is *ambiguous*. A
//! server that knows one form refuses the other or crashes on it, and no bytes are valid in both. So a writer avoids
//! listpacks for such elements where it can. Streams have no other encoding, and get the form of their reader.
//!
//! In memory, all lengths are padded.

use std::borrow::Cow;

use super::element::{back_bytes, checked_body_bytes, string_head_bytes};
use super::{END, HEADER_BYTES, Item, ListpackRef, set_total};

/// The lengths of ambiguous elements, without the length written backwards.
const AMBIGUOUS_BODIES: [usize; 3] = [(1 << 14) - 1, (1 << 21) - 1, (1 << 28) - 1];
/// The length of the shortest text that is ambiguous in a listpack.
pub const AMBIGUOUS_BYTES_MIN: usize = AMBIGUOUS_BODIES[0] - 5;
/// The first byte of an ambiguous length in the short form. The padded form has a zero and then this with its high bit.
const SEVEN_BITS: u8 = 0x7F;

/// The form of the ambiguous lengths in a listpack.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum BackLengths {
    /// One byte longer than needed. All servers read this, except those that need [`BackLengths::Short`].
    #[default]
    Padded,
    /// As short as possible. Some releases read only this, and all later ones read both.
    Short,
}

impl BackLengths {
    /// The form for a release of Redis, such as `8.8.0`.
    pub fn of_redis(release: &[u8]) -> BackLengths {
        if (Some([8, 8, 0])..=Some([8, 10, 2])).contains(&numbers(release)) {
            Self::Short
        } else {
            Self::Padded
        }
    }

    /// The form for a release of Valkey, such as `9.1.2`.
    pub fn of_valkey(release: &[u8]) -> BackLengths {
        if matches!(numbers(release), Some([8, 0, 8] | [9, 1, 0..=2])) { Self::Short } else { Self::Padded }
    }

    /// A listpack from anywhere in this form. It is borrowed if it has this form already, or if it is malformed.
    #[inline]
    pub fn convert(self, pack: &[u8]) -> Cow<'_, [u8]> {
        let converted = (pack.len() > AMBIGUOUS_BYTES_MIN).then(|| self.rewritten(pack)).flatten();
        converted.map_or(Cow::Borrowed(pack), Cow::Owned)
    }

    fn rewritten(self, pack: &[u8]) -> Option<Vec<u8>> {
        let (mut out, mut copied, mut place) = (Vec::new(), 0, HEADER_BYTES);
        while *pack.get(place)? != END {
            let body = checked_body_bytes(&pack[place..])?;
            let back = place.checked_add(body)?;
            let is_ambiguous = AMBIGUOUS_BODIES.contains(&body);
            let is_short = is_ambiguous && *pack.get(back)? == SEVEN_BITS;
            place = back + back_bytes(body) - usize::from(is_short);
            if is_ambiguous && is_short != (self == BackLengths::Short) {
                out.extend_from_slice(pack.get(copied..back)?);
                out.extend_from_slice(if is_short { &[0, SEVEN_BITS | 0x80] } else { &[SEVEN_BITS] });
                copied = back + if is_short { 1 } else { 2 };
            }
        }
        let total = u32::from_le_bytes(*pack.first_chunk()?) as usize;
        (copied > 0 && total == pack.len()).then_some(())?;
        out.extend_from_slice(&pack[copied..]);
        u32::try_from(out.len()).ok()?;
        set_total(&mut out);
        Some(out)
    }
}

fn numbers(release: &[u8]) -> Option<[u32; 3]> {
    let mut numbers = str::from_utf8(release).ok()?.split('.').map(|number| number.parse().ok());
    Some([numbers.next()??, numbers.next()??, numbers.next()??])
}

/// Whether a text of this length is ambiguous in a listpack.
#[inline]
pub fn is_ambiguous(text_bytes: usize) -> bool {
    text_bytes >= AMBIGUOUS_BYTES_MIN
        && AMBIGUOUS_BODIES.contains(&(string_head_bytes(text_bytes) + text_bytes))
}

impl ListpackRef<'_> {
    /// Whether servers disagree on the bytes of one of its elements (see [`BackLengths`]).
    #[inline]
    pub fn has_ambiguous(self) -> bool {
        self.0.len() > AMBIGUOUS_BYTES_MIN
            && self.iter().any(|item| matches!(item, Item::Bytes(text) if is_ambiguous(text.len())))
    }
}
