//! Appends what nearly all of RESP consists of: lines with a number, and bulk strings. Replies and the stream of
//! effects are both written with it.
#![allow(unsafe_code)]

use std::mem::MaybeUninit;

/// Smaller numbers are not converted: their lines come from a table.
const LISTED: usize = 256;
/// The space for a line with any number: its mark, a sign, 19 or 20 digits and the line break.
pub(super) const LINE_BYTES_MAX: usize = 24;

/// For each number its line without the mark, and in the last byte the length of the line.
static LINES: [u64; LISTED] = {
    let (mut lines, mut number) = ([0; LISTED], 0);
    while number < LISTED {
        let [a, b, c] =
            [b'0' + (number / 100) as u8, b'0' + (number / 10 % 10) as u8, b'0' + (number % 10) as u8];
        lines[number] = u64::from_le_bytes(match number {
            0..10 => [0, c, b'\r', b'\n', 0, 0, 0, 4],
            10..100 => [0, b, c, b'\r', b'\n', 0, 0, 5],
            _ => [0, a, b, c, b'\r', b'\n', 0, 6],
        });
        number += 1;
    }
    lines
};

/// Appends the type byte `mark`, a number and a line break.
#[inline]
pub(super) fn line(out: &mut Vec<u8>, mark: u8, number: i64) {
    out.reserve(LINE_BYTES_MAX);
    let written = write_line(out.spare_capacity_mut(), mark, number);
    // SAFETY: `write_line` has initialised that many bytes of the spare capacity.
    unsafe { out.set_len(out.len() + written) };
}

/// Appends a bulk string.
#[inline]
pub(super) fn bulk(out: &mut Vec<u8>, bytes: &[u8]) {
    out.reserve(LINE_BYTES_MAX + bytes.len() + 2);
    let head = write_line(out.spare_capacity_mut(), b'$', bytes.len() as i64);
    // SAFETY: `write_line` has initialised `head` bytes, at most `LINE_BYTES_MAX`. So the string and its line break
    // fit into what was reserved. `bytes` cannot lie within `out`, which is borrowed exclusively.
    unsafe {
        let at = out.as_mut_ptr().add(out.len() + head);
        out.set_len(out.len() + head);
        at.copy_from_nonoverlapping(bytes.as_ptr(), bytes.len());
        at.add(bytes.len()).cast::<[u8; 2]>().write(*b"\r\n");
        out.set_len(out.len() + bytes.len() + 2);
    }
}

/// Writes a line at the start of `space`. Returns its length.
#[inline(always)]
fn write_line(space: &mut [MaybeUninit<u8>], mark: u8, number: i64) -> usize {
    let Some(line) = usize::try_from(number).ok().and_then(|number| LINES.get(number)) else {
        return write_long_line(space, mark, number);
    };
    space[..8].write_copy_of_slice(&(line | u64::from(mark)).to_le_bytes());
    (line >> 56) as usize
}

#[inline(never)]
fn write_long_line(space: &mut [MaybeUninit<u8>], mark: u8, number: i64) -> usize {
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(number).as_bytes();
    let line = &mut space[..digits.len() + 3];
    line[0].write(mark);
    line[1..=digits.len()].write_copy_of_slice(digits);
    line[digits.len() + 1..].write_copy_of_slice(b"\r\n");
    line.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_is_written_whole_behind_what_is_there() {
        for length in (0..1100).chain([99_999, 100_000]) {
            let (mut out, text) = (b"+OK\r\n".to_vec(), "x".repeat(length));
            bulk(&mut out, text.as_bytes());
            line(&mut out, b':', -(length as i64));
            line(&mut out, b'*', length as i64);
            let expected = format!("+OK\r\n${length}\r\n{text}\r\n:{}\r\n*{length}\r\n", -(length as i64));
            assert_eq!(out, expected.as_bytes());
        }
    }
}
