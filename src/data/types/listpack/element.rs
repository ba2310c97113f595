//! The bytes of one element: its encoding with the length or value, the bytes of a string, and the length of
//! all that written backwards.
//!
//! Most elements are *short* texts or integers up to 127. Their first byte says everything, so the functions
//! here deal with them first.

use super::Item;

/// The longest text whose length fits into its first byte.
pub(super) const SHORT_BYTES_MAX: usize = 63;
/// The highest two bits of a short text's first byte.
const SHORT: u8 = 0x80;
const BACK_BYTES_MAX: usize = 5;

/// The length of the text that begins with this byte, if it is short.
#[inline]
fn short_len(head: u8) -> Option<usize> {
    let len = usize::from(head.wrapping_sub(SHORT));
    (len <= SHORT_BYTES_MAX).then_some(len)
}

/// The bytes of the whole element that begins here.
#[inline(always)]
pub(super) fn size(bytes: &[u8]) -> usize {
    match short_len(bytes[0]) {
        Some(len) => len + 2,
        None if bytes[0] < SHORT => 2,
        None => other_size(bytes),
    }
}

fn other_size(bytes: &[u8]) -> usize {
    let body = body_bytes(bytes);
    body + back_bytes(body)
}

/// The element that begins here, with its [`size`].
#[inline(always)]
pub(super) fn read_sized(bytes: &[u8]) -> (Item<'_>, usize) {
    #[inline(never)]
    fn other(bytes: &[u8]) -> (Item<'_>, usize) {
        (read(bytes), other_size(bytes))
    }
    match short_len(bytes[0]) {
        Some(len) => (Item::Bytes(&bytes[1..1 + len]), len + 2),
        None if bytes[0] < SHORT => (Item::Int(i64::from(bytes[0])), 2),
        None => other(bytes),
    }
}

/// Whether the element that begins here is this one.
#[inline(always)]
pub(super) fn is(bytes: &[u8], wanted: Item<'_>) -> bool {
    match (short_len(bytes[0]), wanted) {
        // Names often begin alike, so the last byte is compared first.
        (Some(len), Item::Bytes(text)) => {
            len == text.len()
                && text.last().is_none_or(|last| *last == bytes[len])
                && bytes[1..1 + len] == *text
        }
        (Some(_), Item::Int(_)) => false,
        (None, _) => read(bytes) == wanted,
    }
}

/// Writes an element. `room` must have exactly its [`Item::packed_bytes`].
#[inline]
pub(super) fn write(item: Item<'_>, room: &mut [u8]) {
    match (item, room) {
        (Item::Int(number @ 0..=127), [head, back]) => (*head, *back) = (number as u8, 1),
        (Item::Int(number), room) => write_int(number, room),
        (Item::Bytes(text), [head, body @ .., back]) if text.len() <= SHORT_BYTES_MAX => {
            (*head, *back) = (SHORT | text.len() as u8, text.len() as u8 + 1);
            body.copy_from_slice(text);
        }
        (Item::Bytes(text), room) => write_long(text, room),
    }
}

/// Appends an element.
#[inline(always)]
pub(super) fn append(item: Item<'_>, out: &mut Vec<u8>) {
    match item {
        Item::Int(number @ 0..=127) => out.extend_from_slice(&[number as u8, 1]),
        Item::Bytes(text) if text.len() <= SHORT_BYTES_MAX => {
            out.push(SHORT | text.len() as u8);
            out.extend_from_slice(text);
            out.push(text.len() as u8 + 1);
        }
        _ => append_other(item, out),
    }
}

fn append_other(item: Item<'_>, out: &mut Vec<u8>) {
    let start = out.len();
    out.resize(start + item.packed_bytes(), 0);
    write(item, &mut out[start..]);
}

/// Reads the element whose bytes begin here.
#[inline]
pub(super) fn read(bytes: &[u8]) -> Item<'_> {
    let int = |n: usize| {
        let mut wide = [0; 8];
        wide[8 - n..].copy_from_slice(&bytes[1..=n]);
        i64::from_le_bytes(wide) >> (64 - 8 * n)
    };
    match bytes[0] {
        small @ 0..=0x7F => Item::Int(i64::from(small)),
        head @ 0x80..=0xBF => Item::Bytes(&bytes[1..1 + usize::from(head & 0x3F)]),
        head @ 0xC0..=0xDF => {
            let raw = i64::from(head & 0x1F) << 8 | i64::from(bytes[1]);
            Item::Int(raw << 51 >> 51)
        }
        head @ 0xE0..=0xEF => {
            let len = usize::from(head & 0x0F) << 8 | usize::from(bytes[1]);
            Item::Bytes(&bytes[2..2 + len])
        }
        0xF0 => {
            let len = u32::from_le_bytes([bytes[1], bytes[2], bytes[3], bytes[4]]) as usize;
            Item::Bytes(&bytes[5..5 + len])
        }
        0xF1 => Item::Int(int(2)),
        0xF2 => Item::Int(int(3)),
        0xF3 => Item::Int(int(4)),
        _ => Item::Int(int(8)),
    }
}

/// The bytes of the element that begins here, without its length written backwards.
#[inline]
fn body_bytes(bytes: &[u8]) -> usize {
    match bytes[0] {
        0..=0x7F => 1,
        head @ 0x80..=0xBF => 1 + usize::from(head & 0x3F),
        0xC0..=0xDF => 2,
        head @ 0xE0..=0xEF => 2 + (usize::from(head & 0x0F) << 8 | usize::from(bytes[1])),
        0xF0 => 5 + u32::from_le_bytes([bytes[1], bytes[2], bytes[3], bytes[4]]) as usize,
        0xF1 => 3,
        0xF2 => 4,
        0xF3 => 5,
        _ => 9,
    }
}

/// The bytes of the whole element that begins here. `None` if it is malformed or does not end within `bytes`.
#[inline]
pub(super) fn checked_size(bytes: &[u8]) -> Option<usize> {
    let head = *bytes.first()?;
    if !matches!(head, 0xE0..=0xF0 | 0xF5..) {
        // Nearly all elements are short. Then the length written backwards is a single byte.
        let body = body_bytes(bytes);
        return (usize::from(*bytes.get(body)?) == body).then_some(body + 1);
    }
    checked_long_size(bytes)
}

/// [`body_bytes`] for bytes from elsewhere. `None` if no element begins here. Its end may lie beyond `bytes`.
pub(super) fn checked_body_bytes(bytes: &[u8]) -> Option<usize> {
    let head = match *bytes.first()? {
        0xE0..=0xEF => 2,
        0xF0 => 5,
        0xF5.. => return None,
        _ => 1,
    };
    bytes.get(..head).map(|_| body_bytes(bytes))
}

#[inline(never)]
fn checked_long_size(bytes: &[u8]) -> Option<usize> {
    let body = checked_body_bytes(bytes)?;
    let all = body.checked_add(back_bytes(body))?;
    let whole = bytes.get(..all)?;
    let mut back = [0; BACK_BYTES_MAX];
    let written = write_back(body, &mut back);
    whole.ends_with(&back[..written]).then_some(all)
}

/// The bytes that an integer takes, without its length written backwards.
#[inline]
pub(super) fn int_bytes(number: i64) -> usize {
    match number {
        0..=127 => 1,
        -4096..=4095 => 2,
        -32768..=32767 => 3,
        -8388608..=8388607 => 4,
        -2147483648..=2147483647 => 5,
        _ => 9,
    }
}

fn write_int(number: i64, room: &mut [u8]) {
    let [a, b, c, d, e, f, g, h] = number.to_le_bytes();
    match int_bytes(number) {
        1 => room.copy_from_slice(&[a, 1]),
        2 => room.copy_from_slice(&[0xC0 | b & 0x1F, a, 2]),
        3 => room.copy_from_slice(&[0xF1, a, b, 3]),
        4 => room.copy_from_slice(&[0xF2, a, b, c, 4]),
        5 => room.copy_from_slice(&[0xF3, a, b, c, d, 5]),
        _ => room.copy_from_slice(&[0xF4, a, b, c, d, e, f, g, h, 9]),
    }
}

#[inline]
pub(super) fn string_head_bytes(len: usize) -> usize {
    match len {
        0..=63 => 1,
        64..=4095 => 2,
        _ => 5,
    }
}

/// Writes a text that is not short.
fn write_long(text: &[u8], room: &mut [u8]) {
    let (head, rest) = room.split_at_mut(string_head_bytes(text.len()));
    let [a, b, c, d] = (text.len() as u32).to_le_bytes();
    match head.len() {
        2 => head.copy_from_slice(&[0xE0 | b, a]),
        _ => head.copy_from_slice(&[0xF0, a, b, c, d]),
    }
    let (body, back) = rest.split_at_mut(text.len());
    body.copy_from_slice(text);
    write_back(head.len() + text.len(), back);
}

/// The bytes that a length written backwards takes, in the [padded](super::BackLengths::Padded) form. From two bytes
/// on, that uses one byte more than needed for the greatest number of each width.
#[inline]
pub(super) fn back_bytes(body: usize) -> usize {
    match body {
        0..=127 => 1,
        128..=16382 => 2,
        16383..=2097150 => 3,
        2097151..=268435454 => 4,
        _ => 5,
    }
}

/// Writes a length so that it can be read backwards. Each byte holds seven bits, the highest first. In every
/// byte but the first, the high bit says that more bytes come before it.
fn write_back(body: usize, back: &mut [u8]) -> usize {
    let size = back_bytes(body);
    for (i, byte) in back[..size].iter_mut().enumerate() {
        let bits = (body >> (7 * (size - 1 - i)) & 0x7F) as u8;
        *byte = if i == 0 { bits } else { bits | 0x80 };
    }
    size
}

/// Reads a length that was written backwards and ends where `bytes` ends.
#[inline]
pub(super) fn read_back(bytes: &[u8]) -> usize {
    if let [.., last @ 0..0x80] = bytes {
        return usize::from(*last);
    }
    let (mut body, mut shift) = (0, 0);
    for byte in bytes.iter().rev().take(BACK_BYTES_MAX) {
        body |= usize::from(byte & 0x7F) << shift;
        if byte & 0x80 == 0 {
            break;
        }
        shift += 7;
    }
    body
}
