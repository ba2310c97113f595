//! The Lua library `struct`: packs numbers and strings with the layout of C
//! (<http://www.inf.puc-rio.br/~roberto/struct/>).

use std::ffi::c_int;

use super::buffer::Buffer;
use super::frame::{Frame, Native};

/// Maximum size of the formats `i` and `I`.
const INTEGER_BYTES_MAX: usize = 32;
/// Alignment that `!` sets if it has no number.
const ALIGNMENT: usize = 8;

pub(super) const FUNCTIONS: &[(&str, Native)] = &[("pack", pack), ("unpack", unpack), ("size", size)];

/// Iterates over the items of a format string.
struct Format<'a> {
    text: &'a [u8],
    frame: Frame<'a>,
    /// As in the original library, only packing and unpacking refuse unknown formats.
    is_strict: bool,
    little: bool,
    alignment: usize,
}

/// An item that reads or writes a value. `size` is 0 if it depends on the value.
#[derive(Clone, Copy)]
struct Piece {
    letter: u8,
    bytes: usize,
    /// Padding bytes before the item.
    padding: usize,
}

impl<'a> Format<'a> {
    fn new(frame: Frame<'a>) -> Self {
        Format { text: frame.text(1), frame, is_strict: true, little: true, alignment: 1 }
    }

    /// The next item, if it starts at `position` before padding.
    fn next(&mut self, position: usize) -> Option<Piece> {
        while let Some((letter, rest)) = self.text.split_first() {
            self.text = rest;
            self.frame.spend(1);
            let bytes = match letter {
                b'b' | b'B' | b'x' => 1,
                b'h' | b'H' => 2,
                b'f' => 4,
                b'l' | b'L' | b'T' | b'd' => 8,
                b'c' => self.number().unwrap_or(1),
                b'i' | b'I' => self.integer_bytes(),
                b's' => 0,
                _ => {
                    self.control(*letter);
                    continue;
                }
            };
            let padding = if matches!(letter, b'c' | b's') { 0 } else { self.padding(position, bytes) };
            return Some(Piece { letter: *letter, bytes, padding });
        }
        None
    }

    fn control(&mut self, letter: u8) {
        match letter {
            b' ' => {}
            b'>' => self.little = false,
            b'<' => self.little = true,
            b'!' => {
                let alignment = self.number().unwrap_or(ALIGNMENT);
                if !alignment.is_power_of_two() {
                    self.frame.fail(format_args!("alignment {alignment} is not a power of 2"));
                }
                self.alignment = alignment;
            }
            _ if !self.is_strict => {}
            _ => self.frame.bad_argument(1, format_args!("invalid format option '{}'", letter as char)),
        }
    }

    fn number(&mut self) -> Option<usize> {
        let digits = self.text.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let (number, rest) = self.text.split_at(digits);
        self.text = rest;
        if number.is_empty() {
            return None;
        }
        let number = std::str::from_utf8(number).ok().and_then(|number| number.parse::<i32>().ok());
        Some(number.unwrap_or_else(|| self.frame.fail("integral size overflow")) as usize)
    }

    fn integer_bytes(&mut self) -> usize {
        let bytes = self.number().unwrap_or(4);
        if bytes > INTEGER_BYTES_MAX {
            self.frame
                .fail(format_args!("integral size {bytes} is larger than limit of {INTEGER_BYTES_MAX}"));
        }
        bytes
    }

    fn padding(&self, position: usize, bytes: usize) -> usize {
        let to = bytes.min(self.alignment);
        if to == 0 { 0 } else { to.wrapping_sub(position & (to - 1)) & (to - 1) }
    }

    /// Converts between little-endian and the chosen byte order, for a number of this length. Zeros fill it up.
    fn ordered(&self, bytes: &[u8], length: usize) -> [u8; INTEGER_BYTES_MAX] {
        let mut all = [0; _];
        all[..bytes.len()].copy_from_slice(bytes);
        if !self.little {
            all[..length].reverse();
        }
        all
    }
}

fn pack(frame: Frame<'_>) -> c_int {
    let (mut format, mut at) = (Format::new(frame), 2);
    // A missing argument counts as nil.
    frame.push(|slot| slot.nil());
    frame.push_written(|out| {
        while let Some(piece) = format.next(out.len()) {
            (0..piece.padding).for_each(|_| out.push(0));
            match piece.letter {
                b'x' => out.push(0),
                b's' | b'c' => pack_text(frame, at, piece, out),
                letter => {
                    let little = encoded(letter, frame.number(at)).to_le_bytes();
                    out.extend_from_slice(&format.ordered(&little, piece.bytes)[..piece.bytes]);
                }
            }
            at += c_int::from(piece.letter != b'x');
        }
    })
}

fn pack_text(frame: Frame<'_>, at: c_int, piece: Piece, out: &mut Buffer<'_>) {
    let text = frame.text(at);
    let length = if piece.bytes == 0 { text.len() } else { piece.bytes };
    out.extend_from_slice(
        text.get(..length).unwrap_or_else(|| frame.bad_argument(at + 1, "string too short")),
    );
    if piece.letter == b's' {
        out.push(0);
    }
}

fn encoded(letter: u8, value: f64) -> u64 {
    match letter {
        b'f' => (value as f32).to_bits().into(),
        b'd' => value.to_bits(),
        _ if value < 0.0 => value as i64 as u64,
        _ => value as u64,
    }
}

fn unpack(frame: Frame<'_>) -> c_int {
    let (mut format, data, arguments) = (Format::new(frame), frame.text(2), frame.count());
    let (mut position, mut last_number) = (offset(frame), None);
    while let Some(piece) = format.next(position) {
        position = position.saturating_add(piece.padding);
        let rest = data.get(position..).unwrap_or_else(|| too_short(frame));
        position += unpack_piece(&format, piece, rest, &mut last_number);
    }
    last_number.into_iter().chain([position as f64 + 1.0]).for_each(|number| _ = frame.push_number(number));
    frame.count() - arguments
}

/// Reads a value, and returns its length. A number is pushed only with the next value, since `c0` consumes it.
fn unpack_piece(format: &Format<'_>, piece: Piece, rest: &[u8], last_number: &mut Option<f64>) -> usize {
    let frame = format.frame;
    let found = rest.get(..length(frame, piece, rest, last_number)).unwrap_or_else(|| too_short(frame));
    if let Some(number) = last_number.take_if(|_| piece.letter != b'x') {
        frame.push_number(number);
    }
    match piece.letter {
        b'x' => {}
        b's' | b'c' => _ = frame.push_text(found),
        letter => *last_number = Some(decoded(letter, &format.ordered(found, found.len())[..found.len()])),
    }
    found.len() + usize::from(piece.letter == b's')
}

fn length(frame: Frame<'_>, piece: Piece, rest: &[u8], last_number: &mut Option<f64>) -> usize {
    match (piece.letter, piece.bytes) {
        (b's', _) => memchr::memchr(0, rest).unwrap_or_else(|| frame.fail("unfinished string in data")),
        (b'c', 0) => match last_number.take() {
            Some(size @ 0.0..) => size as usize,
            Some(_) => too_short(frame),
            None => frame.fail("format 'c0' needs a previous size"),
        },
        (_, bytes) => bytes,
    }
}

/// Where unpacking begins, counted from 0.
fn offset(frame: Frame<'_>) -> usize {
    match if frame.count() > 2 { frame.number(3).trunc() } else { 1.0 } {
        0.0 => frame.bad_argument(3, "offset must be 1 or greater"),
        start @ 1.0.. => start as usize - 1,
        _ => too_short(frame),
    }
}

fn too_short(frame: Frame<'_>) -> ! {
    frame.bad_argument(2, "data string too short")
}

/// Converts little-endian bytes to a number.
fn decoded(letter: u8, little: &[u8]) -> f64 {
    match letter {
        b'f' => little.try_into().map_or(0.0, |bytes| f64::from(f32::from_le_bytes(bytes))),
        b'd' => little.try_into().map_or(0.0, f64::from_le_bytes),
        _ => {
            let mut whole = [0; 8];
            let used = little.len().min(8);
            whole[..used].copy_from_slice(&little[..used]);
            let value = u64::from_le_bytes(whole);
            if letter.is_ascii_lowercase() {
                let unused = 64 - 8 * used as u32;
                // Shifting left and back right extends the sign.
                let signed = (value as i64).checked_shl(unused).unwrap_or(0).checked_shr(unused).unwrap_or(0);
                signed as f64
            } else {
                value as f64
            }
        }
    }
}

fn size(frame: Frame<'_>) -> c_int {
    let (mut format, mut position) = (Format { is_strict: false, ..Format::new(frame) }, 0usize);
    while let Some(piece) = format.next(position) {
        position = match (piece.letter, piece.bytes) {
            (b's', _) => frame.bad_argument(1, "option 's' has no fixed size"),
            (b'c', 0) => frame.bad_argument(1, "option 'c0' has no fixed size"),
            _ => position.saturating_add(piece.padding + piece.bytes),
        };
    }
    frame.push_number(position as f64)
}
