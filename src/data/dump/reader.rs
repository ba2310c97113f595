//! Reading lengths, texts and numbers from bytes that may be malformed.
//!
//! The bytes may be only the first part of the input. When a reader reaches their end, its [`Fault`] says
//! whether to wait for more.
//!
//! Guarantee: whatever the bytes are, nothing panics, and the memory used is at most a fixed multiple of
//! their length.

use std::borrow::Cow;

use super::decompressed::{Decompressed, Source};
use super::expansion::{Excess, Expansion};
use super::writer::{COMPRESSED, INTEGER_1, INTEGER_2, INTEGER_4};
use crate::types::lzf;

/// Reads bytes from the front. Every method returns `None` if the bytes do not contain what it should read.
/// [`Reader::fault`] then says why.
#[derive(Clone, Copy, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
    /// The number of bytes that will come after these.
    later: u64,
    fault: Fault,
    corrected: Option<&'static str>,
    /// By how much compressed texts may still grow.
    pub(super) allowed: Expansion,
    excess: Option<Excess>,
    is_limited: bool,
    /// A measure of the work that is not in proportion to the input.
    pub(super) decompressed_bytes: usize,
    pub(super) long_strings: LongStrings,
    pub(crate) decompressed: Option<&'a Decompressed>,
}

/// What [`Reader::begin_string`] does with a long compressed string.
#[derive(Clone, Copy, Debug)]
pub(super) enum LongStrings {
    /// It decompresses it at once.
    Read,
    /// It fails, and leaves the string to the caller of the builder.
    Stop,
    /// It has failed so. `rest_bytes` were left at the string's code.
    Stopped { rest_bytes: usize, is_sparse: bool },
}

/// Why something could not be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// The bytes are malformed.
    Wrong,
    /// At least this many more bytes are needed, and they will come.
    Missing(u64),
    /// At least this many more bytes are needed than will ever come.
    Beyond(u64),
    /// The value is well formed and was read completely, but has no elements.
    Empty,
}

/// The beginning of a text: its length, or another encoding.
enum Head {
    Length(u64),
    Integer(usize),
    Compressed,
}

impl<'a> Reader<'a> {
    /// Creates a reader for complete input.
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader::of_part(bytes, 0)
    }

    /// Creates a reader for the first part of the input. `later` is the number of bytes that will follow.
    pub fn of_part(bytes: &'a [u8], later: u64) -> Reader<'a> {
        Reader {
            rest: bytes,
            later,
            fault: Fault::Wrong,
            corrected: None,
            allowed: Expansion::UNLIMITED,
            excess: None,
            is_limited: false,
            decompressed_bytes: 0,
            long_strings: LongStrings::Read,
            decompressed: None,
        }
    }

    /// Limits the growth of compressed texts.
    #[doc(hidden)]
    pub fn within(self, allowed: Expansion) -> Reader<'a> {
        Reader { allowed, is_limited: allowed != Expansion::UNLIMITED, ..self }
    }

    /// Whether the bytes come from a client, so that the limits of commands apply to the value.
    #[doc(hidden)]
    pub fn is_limited(&self) -> bool {
        self.is_limited
    }

    /// The limit at which reading has failed, if it was one.
    #[doc(hidden)]
    pub fn excess(&self) -> Option<Excess> {
        self.excess
    }

    /// Returns what would be left of the limit after an expansion.
    fn allowed_after(&mut self, expansion: Expansion) -> Option<Expansion> {
        self.allowed.less(expansion).map_err(|excess| self.excess = Some(excess)).ok()
    }

    pub(super) fn expand(&mut self, expansion: Expansion) -> Option<()> {
        if self.is_limited {
            self.allowed = self.allowed_after(expansion)?;
        }
        Some(())
    }

    /// Fails if the limit does not allow an intermediate result of this size.
    pub(super) fn check_allocation(&mut self, allocated_bytes: usize) -> Option<()> {
        self.allowed_after(Expansion { stored_bytes: 0, allocated_bytes }).map(drop)
    }

    /// Why the last method returned `None`.
    pub fn fault(&self) -> Fault {
        self.fault
    }

    /// Forgets the last fault. Call it after a fault that does not matter, so that it is not reported for a
    /// later one.
    pub fn forget_fault(&mut self) {
        self.fault = Fault::Wrong;
    }

    /// Records that a number was wrong and was corrected from the data.
    pub(super) fn correct(&mut self, what: &'static str) {
        self.corrected = Some(what);
    }

    /// What has been corrected since the last call.
    pub fn take_corrected(&mut self) -> Option<&'static str> {
        self.corrected.take()
    }

    /// Reads something that has several parts. If it fails, the reader returns to where it was.
    #[inline]
    pub fn whole<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let start = (self.rest, self.allowed);
        let found = read(self);
        if found.is_none() {
            (self.rest, self.allowed) = start;
        }
        found
    }

    /// Returns `None` and records that the value has no elements.
    pub fn is_empty_value<T>(&mut self) -> Option<T> {
        self.fault = Fault::Empty;
        None
    }

    #[cold]
    fn lacks(&mut self, bytes: u64) {
        let missing = bytes - self.rest.len() as u64;
        self.fault =
            if missing <= self.later { Fault::Missing(missing) } else { Fault::Beyond(missing - self.later) };
    }

    /// The bytes that have not been read yet.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Whether all bytes have been read.
    pub fn is_at_end(&self) -> bool {
        self.rest.is_empty()
    }

    /// Reads `count` bytes as they are.
    pub fn raw(&mut self, count: usize) -> Option<&'a [u8]> {
        let Some((bytes, rest)) = self.rest.split_at_checked(count) else {
            self.lacks(count as u64);
            return None;
        };
        self.rest = rest;
        Some(bytes)
    }

    /// Reads a fixed number of bytes.
    pub fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        let Some((bytes, rest)) = self.rest.split_first_chunk::<N>() else {
            self.lacks(N as u64);
            return None;
        };
        self.rest = rest;
        Some(*bytes)
    }

    /// Reads one byte.
    pub fn byte(&mut self) -> Option<u8> {
        self.array::<1>().map(|[byte]| byte)
    }

    /// Reads a time in milliseconds, in eight bytes.
    pub fn millis(&mut self) -> Option<i64> {
        self.array().map(i64::from_le_bytes)
    }

    /// Reads a length. Other numbers that are usually small have the same encoding.
    pub fn length(&mut self) -> Option<u64> {
        match self.head()? {
            Head::Length(length) => Some(length),
            Head::Integer(_) | Head::Compressed => None,
        }
    }

    /// Reads the number of elements that follow. Each takes at least one byte, so a number above that of the
    /// remaining bytes is refused.
    pub fn count(&mut self) -> Option<usize> {
        let count = self.length()?;
        self.has_in_all(count)?;
        usize::try_from(count).ok()
    }

    /// Fails if fewer bytes are left, with those that will come.
    fn has_in_all(&mut self, count: u64) -> Option<()> {
        let bytes = (self.rest.len() as u64).saturating_add(self.later);
        if count > bytes {
            self.fault = Fault::Beyond(count - bytes);
            return None;
        }
        Some(())
    }

    /// Reads a text.
    pub fn text(&mut self) -> Option<Cow<'a, [u8]>> {
        match self.head()? {
            Head::Length(length) => Some(Cow::Borrowed(self.raw(usize::try_from(length).ok()?)?)),
            Head::Integer(bytes) => {
                let mut wide = [0; 8];
                wide[8 - bytes..].copy_from_slice(self.raw(bytes)?);
                let number = i64::from_le_bytes(wide) >> (64 - 8 * bytes);
                Some(Cow::Owned(itoa::Buffer::new().format(number).into()))
            }
            Head::Compressed => {
                let (compressed, length) = self.compressed_lengths()?;
                let packed = self.raw(compressed)?;
                self.expand(Expansion::of(length.saturating_sub(compressed)))?;
                self.decompressed_bytes += length;
                let ready = self.decompressed_before(compressed, length).map(Cow::Borrowed);
                ready.or_else(|| lzf::decompress(packed, length).map(Cow::Owned))
            }
        }
    }

    /// The text whose compressed bytes have just been read, if it is known.
    fn decompressed_before(&self, compressed_bytes: usize, text_bytes: usize) -> Option<&'a [u8]> {
        let all = self.decompressed?;
        all.get(Source { end: all.input_end - self.rest.len() as u64, compressed_bytes, text_bytes })
    }

    /// Reads what follows the code of a compressed text: the number of its bytes, and the length of the text.
    pub(super) fn compressed_lengths(&mut self) -> Option<(usize, usize)> {
        let compressed = usize::try_from(self.length()?).ok()?;
        let length = usize::try_from(self.length()?).ok()?;
        self.has_in_all(compressed as u64)?;
        (length <= compressed.saturating_mul(lzf::GROWTH_MAX)).then_some((compressed, length))
    }

    fn head(&mut self) -> Option<Head> {
        let first = self.byte()?;
        Some(match first {
            0..0x40 => Head::Length(u64::from(first)),
            0x40..0x80 => Head::Length(u64::from(first & 0x3F) << 8 | u64::from(self.byte()?)),
            0x80 => Head::Length(u64::from(u32::from_be_bytes(self.array()?))),
            0x81 => Head::Length(u64::from_be_bytes(self.array()?)),
            INTEGER_1 => Head::Integer(1),
            INTEGER_2 => Head::Integer(2),
            INTEGER_4 => Head::Integer(4),
            COMPRESSED => Head::Compressed,
            _ => return None,
        })
    }
}
