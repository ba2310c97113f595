//! Numbers in documents, queries and replies.

use std::ops::Bound;

const SIGNIFICANT_DIGITS: i32 = 12;

/// A decimal number, or `inf`. NaN is none, nor is a number too large for a double.
pub fn parse(text: &[u8]) -> Option<f64> {
    let number: f64 = str::from_utf8(text).ok()?.parse().ok()?;
    (number.is_finite() || number.is_infinite() && !text.iter().any(u8::is_ascii_digit)).then_some(number)
}

/// An end of a range: a number, which a `(` before it excludes.
pub fn bound(text: &[u8]) -> Option<Bound<f64>> {
    match text {
        [b'(', number @ ..] => parse(number).map(Bound::Excluded),
        _ => parse(text).map(Bound::Included),
    }
}

/// An integer of 64 bits in full, and any other number as C's `%.12g`.
pub fn format(number: f64) -> String {
    if number.abs() < i64::MAX as f64 && number as i64 as f64 == number {
        return (number as i64).to_string();
    }
    let scientific = format!("{:.*e}", SIGNIFICANT_DIGITS as usize - 1, number.abs());
    let sign = if number < 0.0 { "-" } else { "" };
    let Some((mantissa, Ok(exponent))) = scientific.split_once('e').map(|it| (it.0, it.1.parse::<i32>()))
    else {
        return [sign, &scientific.to_ascii_lowercase()].concat();
    };
    let (first, rest) = (&mantissa[..1], &mantissa[2..]);
    let shift = exponent.unsigned_abs() as usize;
    match exponent {
        -4..0 => without_zeros(&[sign, &"0.000"[..=shift], first, rest]),
        0..SIGNIFICANT_DIGITS => without_zeros(&[sign, first, &rest[..shift], ".", &rest[shift..]]),
        _ => format!("{}e{exponent:+03}", without_zeros(&[sign, mantissa])),
    }
}

/// Joins the parts of a number that has a decimal point.
fn without_zeros(parts: &[&str]) -> String {
    let mut text = parts.concat();
    text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
    text
}
