//! Numbers as `printf("%.14g")` writes them, and as `strtod` reads them.

use std::fmt::Arguments;
use std::io::Write;

use crate::scripting::lua::buffer::Buffer;

/// Enough for 14 digits in any form.
const TEXT_BYTES_MAX: usize = 32;

/// Writes a number with up to `digits` significant digits, without trailing zeros.
pub(super) fn write(out: &mut Buffer<'_>, value: f64, digits: usize) {
    let whole = value as i64;
    if (whole as f64).to_bits() == value.to_bits() && whole.unsigned_abs() < 10_u64.pow(digits as u32) {
        out.extend_from_slice(itoa::Buffer::new().format(whole).as_bytes());
    } else if value.is_finite() {
        write_rounded(out, value, digits);
    } else {
        let name = if value.is_nan() { b"-nan" } else { b"-inf" };
        out.extend_from_slice(&name[usize::from(value.is_sign_positive())..]);
    }
}

fn write_rounded(out: &mut Buffer<'_>, value: f64, digits: usize) {
    let (mut first, mut second) = ([0; _], [0; _]);
    let scientific = formatted(&mut first, format_args!("{:.*e}", digits - 1, value));
    let (mantissa, exponent) = scientific.split_once('e').unwrap_or((scientific, "0"));
    let exponent: i32 = exponent.parse().unwrap_or_default();
    let text = if exponent < -4 || exponent >= digits as i32 {
        formatted(&mut second, format_args!("{}e{exponent:+03}", without_zeros(mantissa)))
    } else {
        let decimals = (digits as i32 - 1 - exponent) as usize;
        without_zeros(formatted(&mut second, format_args!("{value:.decimals$}")))
    };
    out.extend_from_slice(text.as_bytes());
}

fn formatted<'b>(bytes: &'b mut [u8; TEXT_BYTES_MAX], text: Arguments<'_>) -> &'b str {
    let mut rest = &mut bytes[..];
    _ = rest.write_fmt(text);
    let length = TEXT_BYTES_MAX - rest.len();
    str::from_utf8(&bytes[..length]).unwrap_or_default()
}

fn without_zeros(text: &str) -> &str {
    if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { text }
}

/// Reads the number at the beginning of a text: decimal, hexadecimal, infinity or NaN. Also returns its
/// length.
pub(super) fn read(text: &[u8]) -> Option<(f64, usize)> {
    let signed = usize::from(matches!(text.first(), Some(b'-' | b'+')));
    let sign = if text.first() == Some(&b'-') { -1.0 } else { 1.0 };
    let rest = &text[signed..];
    let named =
        |name: &str| rest.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name.as_bytes()));
    for (name, value) in [("infinity", f64::INFINITY), ("inf", f64::INFINITY), ("nan", f64::NAN)] {
        if named(name) {
            return Some((sign * value, signed + name.len()));
        }
    }
    if rest.len() > 2 && rest[0] == b'0' && rest[1] | 0x20 == b'x' && rest[2].is_ascii_hexdigit() {
        let (value, length) = hexadecimal(&rest[2..]);
        return Some((sign * value, signed + 2 + length));
    }
    let length = decimal_length(rest)?;
    let digits = std::str::from_utf8(&rest[..length]).ok()?;
    digits.parse::<f64>().ok().map(|value| (sign * value, signed + length))
}

fn hexadecimal(digits: &[u8]) -> (f64, usize) {
    let length = digits.iter().take_while(|byte| byte.is_ascii_hexdigit()).count();
    let digit = |byte: &u8| f64::from((*byte as char).to_digit(16).unwrap_or_default());
    (digits[..length].iter().fold(0.0, |value, byte| value * 16.0 + digit(byte)), length)
}

fn decimal_length(text: &[u8]) -> Option<usize> {
    let count = |from: usize| text[from..].iter().take_while(|byte| byte.is_ascii_digit()).count();
    let whole = count(0);
    let mut end = whole;
    if text.get(end) == Some(&b'.') {
        end += 1 + count(end + 1);
    }
    if whole == 0 && end <= 1 {
        return None;
    }
    if matches!(text.get(end), Some(b'e' | b'E')) {
        let sign = usize::from(matches!(text.get(end + 1), Some(b'-' | b'+')));
        let digits = if end + 1 + sign <= text.len() { count(end + 1 + sign) } else { 0 };
        if digits > 0 {
            end += 1 + sign + digits;
        }
    }
    Some(end)
}
