//! Decodes replies that arrive in pieces of any size.
//!
//! The decoder keeps the bytes that are not decoded yet and the aggregates that are not complete yet. So
//! nothing is decoded twice. Its memory stays within its limits, whatever the server sends.

use std::fmt;

use bytes::{Buf, BytesMut};
use memchr::memchr;

use super::value::Value;
use crate::text::{parse_f64, parse_i64};

/// The maximum length of a line, in bytes.
const LINE_BYTES_MAX: usize = 64 * 1024;
/// The maximum number of elements for which memory is reserved in advance. Memory for more is allocated as
/// they arrive.
const ELEMENTS_RESERVED_MAX: usize = 1024;
/// A larger buffer is freed when it is empty. A program can have many connections that are rarely used.
const KEPT_BYTES: usize = 1024;

/// Limits for the replies that a decoder accepts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DecodeLimits {
    /// The maximum nesting depth of aggregates.
    pub depth_max: usize,
    /// The maximum length of a bulk string, in bytes.
    pub bulk_bytes_max: usize,
    /// The maximum number of values in an aggregate. Keys and values of a map count separately.
    pub elements_max: usize,
}

impl Default for DecodeLimits {
    fn default() -> DecodeLimits {
        DecodeLimits { depth_max: 32, bulk_bytes_max: 512 << 20, elements_max: 64 << 20 }
    }
}

/// The input is not a reply, or exceeds the limits. The start of the next reply is then unknown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DecodeError {
    /// No reply type has this byte.
    UnknownType(u8),
    /// A line does not have the form that its type requires.
    InvalidLine,
    /// A bulk string is not followed by a line break.
    MissingLineEnd,
    /// A line is longer than 64 KiB.
    LineTooLong,
    /// A bulk string or an aggregate exceeds the limits.
    TooLong,
    /// Aggregates are nested too deeply.
    TooDeep,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DecodeError::UnknownType(byte) => {
                write!(formatter, "unknown reply type '{}'", byte.escape_ascii())
            }
            DecodeError::InvalidLine => formatter.write_str("invalid line in a reply"),
            DecodeError::MissingLineEnd => formatter.write_str("a bulk string without CRLF at its end"),
            DecodeError::LineTooLong => formatter.write_str("a line of a reply is too long"),
            DecodeError::TooLong => formatter.write_str("a reply is too long"),
            DecodeError::TooDeep => formatter.write_str("a reply is nested too deeply"),
        }
    }
}

impl std::error::Error for DecodeError {}

/// Decodes the replies of one connection.
#[derive(Default, Debug)]
pub struct Decoder {
    limits: DecodeLimits,
    /// The bytes that are not decoded yet.
    buffer: BytesMut,
    /// The incomplete aggregates, from the outermost to the innermost.
    open: Vec<Frame>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Array,
    Map,
    Set,
    Push,
    Attribute,
}

#[derive(Debug)]
struct Frame {
    kind: Kind,
    /// The number of missing values. It is never 0.
    left: usize,
    values: Vec<Value>,
}

/// What the buffer begins with.
enum Element {
    Scalar(Value),
    Aggregate(Kind, usize),
}

impl Decoder {
    /// Creates a decoder with other limits than the default ones.
    pub fn new(limits: DecodeLimits) -> Decoder {
        Decoder { limits, ..Decoder::default() }
    }

    /// Adds bytes that have arrived.
    pub fn feed(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the next reply, or `None` if it has not arrived completely. After an error the decoder must
    /// not be used any more.
    #[expect(clippy::should_implement_trait, reason = "more may follow after None")]
    pub fn next(&mut self) -> Result<Option<Value>, DecodeError> {
        while let Some((element, end)) = element(&self.buffer, &self.limits)? {
            self.buffer.advance(end);
            let complete = match element {
                Element::Scalar(value) => self.deliver(value),
                Element::Aggregate(kind, length) => self.open(kind, length)?,
            };
            if complete.is_some() {
                return Ok(complete);
            }
        }
        // Unlike `capacity`, `try_reclaim` also counts the space of the bytes that have been decoded.
        if self.buffer.is_empty() && self.buffer.try_reclaim(KEPT_BYTES + 1) {
            self.buffer = BytesMut::new();
        }
        Ok(None)
    }

    /// Begins an aggregate. If it is empty, it may complete a reply, which is returned.
    fn open(&mut self, kind: Kind, length: usize) -> Result<Option<Value>, DecodeError> {
        if length == 0 {
            return Ok(finish(kind, Vec::new()).and_then(|value| self.deliver(value)));
        }
        if self.open.len() >= self.limits.depth_max {
            return Err(DecodeError::TooDeep);
        }
        let values = Vec::with_capacity(length.min(ELEMENTS_RESERVED_MAX));
        self.open.push(Frame { kind, left: length, values });
        Ok(None)
    }

    /// Adds a value to the innermost open aggregate. Returns the reply, if this completes it.
    fn deliver(&mut self, mut value: Value) -> Option<Value> {
        while let Some(mut frame) = self.open.pop() {
            frame.values.push(value);
            frame.left -= 1;
            if frame.left > 0 {
                self.open.push(frame);
                return None;
            }
            value = finish(frame.kind, frame.values)?;
        }
        Some(value)
    }
}

/// The value of a complete aggregate. `None` for attributes, which are not kept.
fn finish(kind: Kind, values: Vec<Value>) -> Option<Value> {
    match kind {
        Kind::Array => Some(Value::Array(values)),
        Kind::Set => Some(Value::Set(values)),
        Kind::Push => Some(Value::Push(values)),
        Kind::Map => Some(Value::Map(pairs(values))),
        Kind::Attribute => None,
    }
}

fn pairs(values: Vec<Value>) -> Vec<(Value, Value)> {
    let mut pairs = Vec::with_capacity(values.len() / 2);
    let mut values = values.into_iter();
    while let (Some(key), Some(value)) = (values.next(), values.next()) {
        pairs.push((key, value));
    }
    pairs
}

/// Decodes the first element. Returns it and its length, or `None` if it has not arrived completely.
fn element(buffer: &[u8], limits: &DecodeLimits) -> Result<Option<(Element, usize)>, DecodeError> {
    let Some((line, end)) = line(buffer)? else { return Ok(None) };
    let [mark, rest @ ..] = line else { return Err(DecodeError::InvalidLine) };
    let element = match mark {
        b'+' => Element::Scalar(Value::Simple(rest.to_vec())),
        b'-' => Element::Scalar(Value::Error(rest.to_vec())),
        b':' => Element::Scalar(Value::Integer(parse_i64(rest).ok_or(DecodeError::InvalidLine)?)),
        b'_' if rest.is_empty() => Element::Scalar(Value::Null),
        b'#' => Element::Scalar(Value::Boolean(boolean(rest)?)),
        b',' => Element::Scalar(Value::Double(double(rest)?)),
        b'(' => Element::Scalar(Value::BigNumber(big_number(rest)?)),
        b'$' | b'*' if rest == b"-1" => Element::Scalar(Value::Null),
        b'$' | b'!' | b'=' => return bulk(buffer, *mark, length(rest, limits.bulk_bytes_max)?, end),
        b'*' => Element::Aggregate(Kind::Array, length(rest, limits.elements_max)?),
        b'~' => Element::Aggregate(Kind::Set, length(rest, limits.elements_max)?),
        b'>' => Element::Aggregate(Kind::Push, length(rest, limits.elements_max)?),
        b'%' => Element::Aggregate(Kind::Map, 2 * length(rest, limits.elements_max / 2)?),
        b'|' => Element::Aggregate(Kind::Attribute, 2 * length(rest, limits.elements_max / 2)?),
        other => return Err(DecodeError::UnknownType(*other)),
    };
    Ok(Some((element, end)))
}

/// The first line without its line break, and the position of the next line. `None` if the line has not
/// arrived completely.
fn line(buffer: &[u8]) -> Result<Option<(&[u8], usize)>, DecodeError> {
    let Some(end) = memchr(b'\n', buffer) else {
        return if buffer.len() > LINE_BYTES_MAX { Err(DecodeError::LineTooLong) } else { Ok(None) };
    };
    if end > LINE_BYTES_MAX {
        return Err(DecodeError::LineTooLong);
    }
    let line = buffer[..end].strip_suffix(b"\r").ok_or(DecodeError::InvalidLine)?;
    Ok(Some((line, end + 1)))
}

fn length(digits: &[u8], max: usize) -> Result<usize, DecodeError> {
    let length = parse_i64(digits).and_then(|length| usize::try_from(length).ok());
    let length = length.ok_or(DecodeError::InvalidLine)?;
    if length > max { Err(DecodeError::TooLong) } else { Ok(length) }
}

fn boolean(text: &[u8]) -> Result<bool, DecodeError> {
    match text {
        b"t" => Ok(true),
        b"f" => Ok(false),
        _ => Err(DecodeError::InvalidLine),
    }
}

fn double(text: &[u8]) -> Result<f64, DecodeError> {
    match text {
        b"nan" | b"-nan" => Ok(f64::NAN),
        _ => parse_f64(text).ok_or(DecodeError::InvalidLine),
    }
}

fn big_number(text: &[u8]) -> Result<Vec<u8>, DecodeError> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    let valid = !digits.is_empty() && digits.iter().all(u8::is_ascii_digit);
    if valid { Ok(text.to_vec()) } else { Err(DecodeError::InvalidLine) }
}

/// Decodes the contents of a bulk string, bulk error or verbatim string, which begin at `start`.
fn bulk(
    buffer: &[u8],
    mark: u8,
    length: usize,
    start: usize,
) -> Result<Option<(Element, usize)>, DecodeError> {
    let end = start + length;
    let Some(line_end) = buffer.get(end..end + 2) else { return Ok(None) };
    if line_end != b"\r\n" {
        return Err(DecodeError::MissingLineEnd);
    }
    let bytes = &buffer[start..end];
    let value = match (mark, bytes) {
        (b'$', _) => Value::Bulk(bytes.to_vec()),
        (b'!', _) => Value::Error(bytes.to_vec()),
        (_, [a, b, c, b':', text @ ..]) => Value::Verbatim { format: [*a, *b, *c], text: text.to_vec() },
        _ => return Err(DecodeError::InvalidLine),
    };
    Ok(Some((Element::Scalar(value), end + 2)))
}
