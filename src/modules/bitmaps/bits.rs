//! Reading the bits of a string or of a bitmap alike.

use std::borrow::Cow;
use std::ops::RangeInclusive;

use roaring::RoaringBitmap;
use seawall_data::types::bitmap::{self as text, Field};

use crate::Bitmap;
use crate::chunk::{CHUNK_BYTES, bits_of_text};

/// A value that the bit commands can read. Beyond its end it reads as zeros, but ranges must lie within it.
#[derive(Clone, Copy, Debug)]
pub enum Bits<'a> {
    /// A string.
    Text(&'a [u8]),
    /// A Roaring bitmap.
    Roaring(&'a Bitmap),
}

impl<'a> Bits<'a> {
    /// The length of the string, or of the one that the bitmap stands for.
    #[inline]
    pub fn len_bytes(self) -> u64 {
        match self {
            Bits::Text(bytes) => bytes.len() as u64,
            Bits::Roaring(bitmap) => bitmap.len_bytes(),
        }
    }

    /// One bit.
    #[inline]
    pub fn get(self, bit: u64) -> bool {
        match self {
            Bits::Text(bytes) => text::get(bytes, bit),
            Bits::Roaring(bitmap) => bitmap.get(bit),
        }
    }

    /// The number of set bits in a range.
    #[inline]
    pub fn count(self, bits: RangeInclusive<u64>) -> u64 {
        match self {
            Bits::Text(bytes) => text::count_bits(bytes, bits),
            Bits::Roaring(bitmap) => bitmap.count(bits),
        }
    }

    /// The first bit with this value in a range.
    #[inline]
    pub fn find(self, value: bool, bits: RangeInclusive<u64>) -> Option<u64> {
        match self {
            Bits::Text(bytes) => text::find(bytes, value, bits),
            Bits::Roaring(bitmap) => bitmap.find(value, bits),
        }
    }

    /// The integer at a bit offset.
    #[inline]
    pub fn read(self, field: Field, offset: u64) -> i64 {
        match self {
            Bits::Text(bytes) => field.read(bytes, offset),
            Bits::Roaring(bitmap) => field.read(&bitmap.window(offset / 8), offset % 8),
        }
    }

    /// The number of the first chunk from this one on that may have a set bit.
    pub(crate) fn next_chunk(self, number: u64) -> Option<u64> {
        match self {
            Bits::Text(bytes) => (number < bytes.len().div_ceil(CHUNK_BYTES) as u64).then_some(number),
            Bits::Roaring(bitmap) => bitmap.seek(number).1.map(|chunk| chunk.number),
        }
    }

    /// The set bits of a chunk, as offsets within it.
    pub(crate) fn chunk(self, number: u64) -> Cow<'a, RoaringBitmap> {
        let found = match self {
            Bits::Text(bytes) => {
                let part = usize::try_from(number).ok().and_then(|at| bytes.chunks(CHUNK_BYTES).nth(at));
                part.map(|part| Cow::Owned(bits_of_text(0, part)))
            }
            Bits::Roaring(bitmap) => {
                bitmap.seek(number).1.filter(|it| it.number == number).map(|it| Cow::Borrowed(it.bits()))
            }
        };
        found.unwrap_or_default()
    }
}
