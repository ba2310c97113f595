//! Writes JSON text.

use seawall_jsonpath::View;

use super::tokens::{needs_escape, plain_len};
use crate::stored::{Node, Shape, Sink, Width, emit};

// The texts of a style can be long, so a printer writes one byte in place of each. JSON text has no control characters.
const INDENT_MARK: u8 = 0;
const NEWLINE_MARK: u8 = 1;
const SPACE_MARK: u8 = 2;

/// The texts of INDENT, NEWLINE and SPACE.
#[derive(Debug, Default)]
pub struct Style {
    pub indent: Vec<u8>,
    pub newline: Vec<u8>,
    pub space: Vec<u8>,
    /// What they may add to a text.
    pub added_bytes_max: u64,
}

impl Style {
    fn text_of(&self, mark: u8) -> Option<&[u8]> {
        match mark {
            INDENT_MARK => Some(&self.indent),
            NEWLINE_MARK => Some(&self.newline),
            SPACE_MARK => Some(&self.space),
            _ => None,
        }
    }

    /// The length of a text once its marks are replaced.
    pub fn expanded_len(&self, marked: &[u8]) -> usize {
        marked.iter().map(|byte| self.text_of(*byte).map_or(1, <[u8]>::len)).sum()
    }

    /// What the start of a text with marks stands for, and the length of that start.
    pub fn first_piece<'t>(&'t self, marked: &'t [u8]) -> (&'t [u8], usize) {
        marked.first().and_then(|it| self.text_of(*it)).map(|text| (text, 1)).unwrap_or_else(|| {
            let len = memchr::memchr3(INDENT_MARK, NEWLINE_MARK, SPACE_MARK, marked).unwrap_or(marked.len());
            (&marked[..len], len)
        })
    }
}

#[derive(Debug, Default)]
pub struct Printer {
    has_style: bool,
    depth: usize,
    /// A value has ended in the innermost container.
    needs_comma: bool,
    /// That of the innermost container. A narrow array contains no other.
    width: Option<Width>,
}

/// The text without blanks.
pub fn print(node: Node<'_>) -> Vec<u8> {
    let mut text = Vec::new();
    emit(node, &mut Printer::default(), &mut text);
    text
}

impl Printer {
    /// With a style it writes marks, which [`Style::first_piece`] replaces.
    pub fn new(style: Option<&Style>) -> Printer {
        Printer { has_style: style.is_some(), ..Printer::default() }
    }

    /// For the rest of an outermost object.
    pub fn after_member(style: Option<&Style>) -> Printer {
        Printer { depth: 1, needs_comma: true, ..Printer::new(style) }
    }

    #[inline]
    fn new_line(&mut self, out: &mut Vec<u8>) {
        if self.has_style {
            out.push(NEWLINE_MARK);
            out.resize(out.len() + self.depth, INDENT_MARK);
        }
    }
}

impl Sink for Printer {
    fn open(&mut self, out: &mut Vec<u8>, shape: Shape, _: usize) {
        out.push(if shape == Shape::Object { b'{' } else { b'[' });
        (self.depth, self.needs_comma, self.width) = (self.depth + 1, false, shape.width());
    }

    #[inline]
    fn entry(&mut self, out: &mut Vec<u8>, name: Option<&[u8]>) {
        if std::mem::replace(&mut self.needs_comma, true) {
            out.push(b',');
        }
        self.new_line(out);
        let Some(name) = name else { return };
        self.text(out, name, 0, name.len());
        out.push(b':');
        if self.has_style {
            out.push(SPACE_MARK);
        }
    }

    fn close(&mut self, out: &mut Vec<u8>, shape: Shape, count: usize) {
        (self.depth, self.needs_comma, self.width) = (self.depth - 1, true, None);
        if count > 0 {
            self.new_line(out);
        }
        out.push(if shape == Shape::Object { b'}' } else { b']' });
    }

    #[inline]
    fn scalar(&mut self, out: &mut Vec<u8>, view: View<'_>) {
        match view {
            View::Int(number) => out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
            View::Uint(number) => out.extend_from_slice(itoa::Buffer::new().format(number).as_bytes()),
            View::Float(number) => put_float(out, number, self.width),
            View::Bool(true) => out.extend_from_slice(b"true"),
            View::Bool(false) => out.extend_from_slice(b"false"),
            _ => out.extend_from_slice(b"null"),
        }
    }

    #[inline(always)]
    fn text(&mut self, out: &mut Vec<u8>, part: &[u8], start: usize, len: usize) {
        if start == 0 {
            out.push(b'"');
        }
        put_escaped(out, part);
        if start + part.len() == len {
            out.push(b'"');
        }
    }
}

#[inline(always)]
fn put_escaped(out: &mut Vec<u8>, mut text: &[u8]) {
    loop {
        let (plain, rest) = text.split_at(plain_len(text));
        out.extend_from_slice(plain);
        let Some((byte, rest)) = rest.split_first() else { return };
        put_escape(out, *byte);
        text = rest;
    }
}

#[cold]
fn put_escape(out: &mut Vec<u8>, byte: u8) {
    debug_assert!(needs_escape(byte));
    let letter = match byte {
        b'"' | b'\\' => byte,
        0x8 => b'b',
        0xc => b'f',
        b'\n' => b'n',
        b'\r' => b'r',
        b'\t' => b't',
        _ => return put_code_point(out, byte),
    };
    out.extend_from_slice(&[b'\\', letter]);
}

/// Writes a character of ASCII as `\u00XX`.
pub fn put_code_point(out: &mut Vec<u8>, byte: u8) {
    out.extend_from_slice(b"\\u00");
    out.extend([byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[usize::from(digit)]));
}

/// Writes the shortest digits from which the float is read back in its width.
fn put_float(out: &mut Vec<u8>, number: f64, width: Option<Width>) {
    let mut buffer = ryu::Buffer::new();
    let text = match width.map_or(Some(number), |width| with_few_decimals(number, width)) {
        Some(number) => buffer.format_finite(number),
        None => buffer.format_finite(number as f32),
    };
    out.extend_from_slice(text.as_bytes());
}

/// For a fraction of 16 bits: the number with the fewest decimals that rounds to it. Powers of ten are exact up to 10^22.
fn with_few_decimals(number: f64, width: Width) -> Option<f64> {
    if width == Width::Fp32 || libm::trunc(number) == number {
        return None;
    }
    let powers = std::iter::successors(Some(10.0), |power| Some(power * 10.0)).take(22);
    powers.map(|power| libm::rint(number * power) / power).find(|short| width.round(*short) == number)
}
