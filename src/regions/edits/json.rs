//! The value in the payload of a JSON document, for a join.
//!
//! The payload is what DUMP writes: the module's ID with the version of the encoding, and one string. That has JSON text
//! without blanks, or CBOR (RFC 8949) if the document has arrays of narrow floats. A join writes CBOR, which can hold all.

use seawall_data::dump::{VERSION_MIN, footer};

use crate::format::cell::Amount;
use crate::format::codec::{Input, Output};

/// The JSON module allows a little less.
pub const DEPTH_MAX: usize = 520;
/// The code of the form, and the module's ID as a length of 64 bits. Its last ten bits are the version.
const HEAD_BYTES: usize = 10;
const CBOR_VERSION: u8 = 4;
/// The codes of a module's fields.
const STRING: u8 = 5;
const END: u8 = 0;
/// The tags of typed arrays.
const FP16: u64 = 84;
const FP32: u64 = 85;
const BF16: u64 = 65_536;

pub(crate) enum Json {
    /// False, true or null, as its number in CBOR.
    Simple(u8),
    Integer(i128),
    Float(f64),
    /// An element of a typed array: the tag, and its bits.
    Narrow(u64, u32),
    Text(Vec<u8>),
    Array(Vec<Json>),
    Object(Vec<(Vec<u8>, Json)>),
}

impl Json {
    fn as_float(&self) -> Option<f64> {
        Some(match *self {
            Json::Integer(number) => number as f64,
            Json::Float(number) => number,
            Json::Narrow(FP32, bits) => f32::from_bits(bits).into(),
            Json::Narrow(BF16, bits) => f32::from_bits(bits << 16).into(),
            // The exponent of 5 bits has a bias that is less by 112.
            Json::Narrow(_, bits) => {
                let number = f32::from_bits((bits & 0x8000) << 16 | (bits & 0x7fff) << 13);
                f64::from(number) * (1_u128 << 112) as f64
            }
            _ => return None,
        })
    }

    /// A number saturates, and any other value stays.
    pub fn plus(self, by: Amount) -> Json {
        match (&self, self.as_float()) {
            (Json::Integer(number), _) if by.float == 0.0 => {
                Json::Integer(number.saturating_add(by.integer).clamp(i64::MIN.into(), u64::MAX.into()))
            }
            (_, Some(number)) => {
                let sum = number + by.integer as f64 + by.float;
                Json::Float(if sum.is_nan() { number } else { sum.clamp(f64::MIN, f64::MAX) })
            }
            (_, None) => self,
        }
    }
}

fn big_endian(input: &mut Input<'_>, bytes: usize) -> Option<u64> {
    Some(input.0.split_off(..bytes)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

/// `None` if it is damaged.
pub fn parse(payload: &[u8]) -> Option<Json> {
    let (head, rest) = footer::open_unverified(payload)?.split_at_checked(HEAD_BYTES)?;
    let input = &mut Input(rest.strip_prefix(&[STRING])?);
    let length = match input.byte()? {
        short @ 0..0x40 => u64::from(short),
        high @ 0x40..0x80 => u64::from(high & 0x3f) << 8 | big_endian(input, 1)?,
        0x80 => big_endian(input, 4)?,
        0x81 => big_endian(input, 8)?,
        // A text that is a small integer is written as one, with the least byte first.
        code @ 0xc0..=0xc2 => {
            let bytes = input.0.get(..1 << (code - 0xc0))?;
            let sign = -i128::from(bytes.last()? >> 7);
            return Some(Json::Integer(
                bytes.iter().rev().fold(sign, |number, byte| number << 8 | i128::from(*byte)),
            ));
        }
        _ => return None,
    };
    let input = &mut Input(input.0.get(..length.try_into().ok()?)?);
    if head[HEAD_BYTES - 1] == CBOR_VERSION { read_cbor(input, 0) } else { read_text(input, 0) }
}

/// The payload of a value. `like` is that of any other document.
pub fn payload(value: &Json, like: &[u8]) -> Option<Vec<u8>> {
    let (mut out, mut cbor) = (like.get(..HEAD_BYTES - 1)?.to_vec(), Vec::new());
    write_cbor(value, &mut cbor);
    out.raw(&[CBOR_VERSION, STRING, 0x80]);
    out.raw(&u32::try_from(cbor.len()).ok()?.to_be_bytes());
    out.raw(&cbor);
    out.byte(END);
    footer::seal(&mut out, VERSION_MIN);
    Some(out)
}

/// Takes this byte if it is the next.
fn skip(input: &mut Input<'_>, byte: u8) -> bool {
    input.0.strip_prefix(&[byte]).map(|rest| input.0 = rest).is_some()
}

fn read_text(input: &mut Input<'_>, depth: usize) -> Option<Json> {
    (depth <= DEPTH_MAX).then_some(())?;
    if skip(input, b'[') {
        let mut elements = Vec::new();
        while !skip(input, b']') {
            elements.push(read_text(input, depth + 1)?);
            skip(input, b',');
        }
        Some(Json::Array(elements))
    } else if skip(input, b'{') {
        let mut members = Vec::new();
        while !skip(input, b'}') {
            let name = read_string(input).filter(|_| skip(input, b':'))?;
            members.push((name, read_text(input, depth + 1)?));
            skip(input, b',');
        }
        Some(Json::Object(members))
    } else if input.0.first() == Some(&b'"') {
        read_string(input).map(Json::Text)
    } else {
        let length = input.0.iter().position(|byte| b",]}".contains(byte)).unwrap_or(input.0.len());
        let word = str::from_utf8(input.0.split_off(..length)?).ok()?;
        let simple =
            ["false", "true", "null"].iter().position(|it| *it == word).map(|at| Json::Simple(20 + at as u8));
        let integer =
            word.parse::<i128>().ok().filter(|it| (i128::from(i64::MIN)..=u64::MAX.into()).contains(it));
        simple.or(integer.map(Json::Integer)).or_else(|| word.parse().ok().map(Json::Float))
    }
}

/// The printer has numbers only for control characters.
fn read_string(input: &mut Input<'_>) -> Option<Vec<u8>> {
    let mut text = skip(input, b'"').then(Vec::new)?;
    loop {
        text.push(match input.byte()? {
            b'"' => break,
            b'\\' => match input.byte()? {
                b'b' => 8,
                b't' => b'\t',
                b'n' => b'\n',
                b'f' => 12,
                b'r' => b'\r',
                b'u' => u8::from_str_radix(str::from_utf8(input.0.split_off(..4)?).ok()?, 16).ok()?,
                itself => itself,
            },
            byte => byte,
        });
    }
    Some(text)
}

fn element_bytes(tag: u64) -> usize {
    if tag == FP32 { 4 } else { 2 }
}

/// The major type and the argument.
fn read_head(input: &mut Input<'_>) -> Option<(u8, u64)> {
    let first = input.byte()?;
    let argument = match first & 0x1f {
        small @ 0..24 => small.into(),
        size @ 24..28 => big_endian(input, 1 << (size - 24))?,
        _ => return None,
    };
    Some((first >> 5, argument))
}

fn read_bytes<'a>(input: &mut Input<'a>) -> Option<&'a [u8]> {
    let length: usize = read_head(input)?.1.try_into().ok()?;
    input.0.split_off(..length)
}

fn read_cbor(input: &mut Input<'_>, depth: usize) -> Option<Json> {
    let is_double = input.0.first().filter(|_| depth <= DEPTH_MAX)? == &0xfb;
    Some(match read_head(input)? {
        (0, number) => Json::Integer(number.into()),
        (1, number) => Json::Integer(-1 - i128::from(number)),
        (3, length) => Json::Text(input.0.split_off(..usize::try_from(length).ok()?)?.to_vec()),
        (4, count) => Json::Array((0..count).map(|_| read_cbor(input, depth + 1)).collect::<Option<_>>()?),
        (5, count) => {
            let member = |_| Some((read_bytes(input)?.to_vec(), read_cbor(input, depth + 1)?));
            Json::Object((0..count).map(member).collect::<Option<_>>()?)
        }
        (6, tag @ (FP16 | FP32 | BF16)) => {
            let bits = |bytes: &[u8]| bytes.iter().rev().fold(0, |bits, byte| bits << 8 | u32::from(*byte));
            Json::Array(
                read_bytes(input)?.chunks(element_bytes(tag)).map(|it| Json::Narrow(tag, bits(it))).collect(),
            )
        }
        (7, bits) if is_double => Json::Float(f64::from_bits(bits)),
        (7, simple @ 20..=22) => Json::Simple(simple as u8),
        _ => return None,
    })
}

fn write_head(out: &mut Vec<u8>, major: u8, argument: u64) {
    let size = [1 << 8, 1 << 16, 1 << 32].iter().filter(|limit| argument >= **limit).count();
    if argument < 24 {
        return out.byte(major << 5 | argument as u8);
    }
    out.byte(major << 5 | (24 + size as u8));
    out.raw(&argument.to_be_bytes()[8 - (1 << size)..]);
}

fn write_string(out: &mut Vec<u8>, major: u8, bytes: &[u8]) {
    write_head(out, major, bytes.len() as u64);
    out.raw(bytes);
}

/// The tag and the bytes of an array whose elements are all narrow in the same way.
fn typed(elements: &[Json]) -> Option<(u64, Vec<u8>)> {
    let (&Json::Narrow(tag, _), mut bytes) = (elements.first()?, Vec::new()) else { return None };
    for element in elements {
        match *element {
            Json::Narrow(own, bits) if own == tag => bytes.raw(&bits.to_le_bytes()[..element_bytes(tag)]),
            _ => return None,
        }
    }
    Some((tag, bytes))
}

fn write_cbor(value: &Json, out: &mut Vec<u8>) {
    match value {
        Json::Simple(number) => write_head(out, 7, (*number).into()),
        Json::Integer(number @ 0..) => write_head(out, 0, *number as u64),
        Json::Integer(number) => write_head(out, 1, (-1 - number) as u64),
        Json::Float(_) | Json::Narrow(..) => {
            out.byte(0xfb);
            out.raw(&value.as_float().unwrap_or_default().to_be_bytes());
        }
        Json::Text(text) => write_string(out, 3, text),
        Json::Array(elements) => match typed(elements) {
            Some((tag, bytes)) => {
                write_head(out, 6, tag);
                write_string(out, 2, &bytes);
            }
            None => {
                write_head(out, 4, elements.len() as u64);
                elements.iter().for_each(|element| write_cbor(element, out));
            }
        },
        Json::Object(members) => {
            write_head(out, 5, members.len() as u64);
            for (name, value) in members {
                write_string(out, 3, name);
                write_cbor(value, out);
            }
        }
    }
}
