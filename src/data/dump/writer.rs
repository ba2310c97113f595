//! Writing lengths, texts and numbers.

use std::ops::Range;

use seawall_base::text::number::parse_i64;

use crate::types::Item;
use crate::types::listpack::BackLengths;
use crate::types::lzf::{self, Compressor};

/// The first bits of a length that does not fit into the other six bits of the byte.
const LENGTH_14_BITS: u8 = 0x40;
const LENGTH_32_BITS: u8 = 0x80;
const LENGTH_64_BITS: u8 = 0x81;
/// Codes that come in place of a length: an integer of one, two or four bytes, or a compressed text.
pub(super) const INTEGER_1: u8 = 0xC0;
pub(super) const INTEGER_2: u8 = 0xC1;
pub(super) const INTEGER_4: u8 = 0xC2;
pub(super) const COMPRESSED: u8 = lzf::RDB_CODE;
/// The longest text of an integer of four bytes.
const INTEGER_TEXT_BYTES_MAX: usize = 11;
/// Shorter texts are not compressed.
const COMPRESSED_BYTES_MIN: usize = 21;
/// Longer texts are not compressed either. Compressing a megabyte takes ten milliseconds, during which no
/// client is served.
const COMPRESSED_BYTES_MAX: usize = 1024 * 1024;
/// A text is written uncompressed if compression saves fewer bytes than this.
const SAVED_BYTES_MIN: usize = 4;
/// An attempt to compress a text writes at most twice its length and this much.
const ATTEMPT_BYTES: usize = 64;

/// The encoding of a length: an array, and how many of its bytes are used.
#[inline]
fn length_of(length: u64) -> ([u8; 9], usize) {
    let mut bytes = [0; 9];
    let count = length_bytes(length);
    match count {
        1 => bytes[0] = length as u8,
        2 => bytes[..2].copy_from_slice(&[LENGTH_14_BITS | (length >> 8) as u8, length as u8]),
        5 => {
            bytes[0] = LENGTH_32_BITS;
            bytes[1..5].copy_from_slice(&(length as u32).to_be_bytes());
        }
        _ => {
            bytes[0] = LENGTH_64_BITS;
            bytes[1..].copy_from_slice(&length.to_be_bytes());
        }
    }
    (bytes, count)
}

#[inline]
fn length_bytes(length: u64) -> usize {
    match length {
        0..64 => 1,
        64..16384 => 2,
        16384..0x1_0000_0000 => 5,
        _ => 9,
    }
}

/// Appends lengths, texts and numbers to a vector of bytes.
pub struct Writer {
    /// The bytes written so far.
    pub out: Vec<u8>,
    /// Whether long texts are compressed (`rdbcompression`).
    pub(super) compress: bool,
    compressor: Option<Compressor>,
    /// If present, texts to compress are appended as they are, without lengths, and noted here.
    pub(crate) deferred: Option<Vec<Range<usize>>>,
    /// `out` grows little beyond this.
    bytes_max: Option<usize>,
    /// Whether bytes have been left out for that limit.
    is_cut: bool,
    pub(crate) back_lengths: BackLengths,
    /// Whether an ambiguous element was written in the short form since this was last reset.
    pub(crate) has_shortened: bool,
}

impl Writer {
    /// Creates a writer that appends to `out`. Long texts are compressed if `compress` is true.
    pub fn new(out: Vec<u8>, compress: bool) -> Writer {
        Writer {
            out,
            compress,
            compressor: None,
            deferred: None,
            bytes_max: None,
            is_cut: false,
            back_lengths: BackLengths::Padded,
            has_shortened: false,
        }
    }

    pub(super) fn with_back_lengths(self, back_lengths: BackLengths) -> Writer {
        Writer { back_lengths, ..self }
    }

    /// Sets a limit. [`Writer::is_within_limit`] must be asked before the bytes are used.
    pub(super) fn with_limit(self, bytes_max: usize) -> Writer {
        Writer { bytes_max: Some(bytes_max), ..self }
    }

    pub(super) fn is_within_limit(&self) -> bool {
        !self.is_cut && self.bytes_max.is_none_or(|bytes_max| self.out.len() <= bytes_max)
    }

    /// False if this many more bytes must not be written.
    #[inline]
    pub(super) fn make_room(&mut self, bytes: usize) -> bool {
        bytes <= self.out.capacity() - self.out.len() || self.grow(bytes)
    }

    #[cold]
    fn grow(&mut self, bytes: usize) -> bool {
        let Some(bytes_max) = self.bytes_max else { return true };
        let left = bytes_max.saturating_add(3 * COMPRESSED_BYTES_MAX).saturating_sub(self.out.len());
        let more = (bytes.max(self.out.len()) + ATTEMPT_BYTES).min(left);
        self.is_cut = self.is_cut || bytes > left || self.out.try_reserve_exact(more).is_err();
        self.compress &= !self.is_cut;
        !self.is_cut
    }

    /// Appends bytes as they are.
    pub fn raw(&mut self, bytes: &[u8]) {
        if self.make_room(bytes.len()) {
            self.out.extend_from_slice(bytes);
        }
    }

    /// Appends a length. Other numbers that are usually small have the same encoding.
    pub fn length(&mut self, length: u64) {
        if length < 64 && self.make_room(1) {
            return self.out.push(length as u8);
        }
        let (bytes, count) = length_of(length);
        self.raw(&bytes[..count]);
    }

    /// Appends a text. It is written as an integer if it is a short one, and compressed if it is long and
    /// that saves enough.
    pub fn text(&mut self, text: &[u8]) {
        if text.len() <= INTEGER_TEXT_BYTES_MAX
            && parse_i64(text).is_some_and(|number| self.short_integer(number))
        {
            return;
        }
        self.packed(text);
    }

    /// Appends an integer as a text.
    pub fn integer(&mut self, number: i64) {
        if !self.short_integer(number) {
            self.packed(itoa::Buffer::new().format(number).as_bytes());
        }
    }

    /// Appends the text of an element.
    pub fn item(&mut self, item: Item<'_>) {
        match item {
            Item::Int(number) => self.integer(number),
            Item::Bytes(text) => self.text(text),
        }
    }

    /// Appends a listpack that may have ambiguous elements, in the reader's form.
    pub(super) fn listpack(&mut self, padded: &[u8]) {
        if self.back_lengths == BackLengths::Padded {
            return self.packed(padded);
        }
        let short = self.back_lengths.convert(padded);
        self.has_shortened |= short.len() < padded.len();
        self.packed(&short);
    }

    /// Appends a text that is known not to be an integer.
    pub fn packed(&mut self, bytes: &[u8]) {
        let may_compress =
            self.compress && (COMPRESSED_BYTES_MIN..=COMPRESSED_BYTES_MAX).contains(&bytes.len());
        if let Some(deferred) = self.deferred.as_mut().filter(|_| may_compress) {
            deferred.push(self.out.len()..self.out.len() + bytes.len());
            self.out.extend_from_slice(bytes);
        } else if !may_compress || !self.make_room(2 * bytes.len() + ATTEMPT_BYTES) || !self.compressed(bytes)
        {
            self.length(bytes.len() as u64);
            self.raw(bytes);
        }
    }

    /// Appends a compressed text. Returns false and appends nothing if that does not save enough.
    fn compressed(&mut self, bytes: &[u8]) -> bool {
        let start = self.out.len();
        self.out.push(COMPRESSED);
        // The compressed length is only known afterwards. It never takes more bytes than the length of the
        // text.
        let room = length_bytes(bytes.len() as u64);
        self.out.resize(self.out.len() + room, 0);
        self.length(bytes.len() as u64);
        let body = self.out.len();
        let compressor = self.compressor.get_or_insert_default();
        if !compressor.append(bytes, bytes.len() - SAVED_BYTES_MIN, &mut self.out) {
            self.out.truncate(start);
            return false;
        }
        let compressed = (self.out.len() - body) as u64;
        let spare = room - length_bytes(compressed);
        if spare > 0 {
            self.out.drain(start + 1..start + 1 + spare);
        }
        let (bytes, count) = length_of(compressed);
        self.out[start + 1..start + 1 + count].copy_from_slice(&bytes[..count]);
        true
    }

    /// Appends an integer in at most four bytes. Returns false and appends nothing if it needs more.
    fn short_integer(&mut self, number: i64) -> bool {
        let (code, bytes) = match number {
            -0x80..0x80 => (INTEGER_1, 1),
            -0x8000..0x8000 => (INTEGER_2, 2),
            -0x8000_0000..0x8000_0000 => (INTEGER_4, 4),
            _ => return false,
        };
        self.raw(&[code]);
        self.raw(&number.to_le_bytes()[..bytes]);
        true
    }
}
