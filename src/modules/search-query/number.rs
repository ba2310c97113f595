//! Numbers in documents, queries and replies.
//!
//! A computed number is a double, and is shown with twelve digits. A stored number keeps all its digits. If no double has
//! them, it is a *long number*: the nearest double, and the digits beside it.

use std::cmp::Ordering;
use std::ops::Bound;

const SIGNIFICANT_DIGITS: i32 = 12;
/// Every decimal of this many digits comes back from its double.
const SAFE_DIGITS: usize = 15;
/// The digits of the largest integers of 64 and of 128 bits.
const U64_DIGITS: i64 = 20;
const U128_DIGITS: i64 = 39;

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
    if is_integer(number) {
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

fn is_integer(number: f64) -> bool {
    number.abs() < i64::MAX as f64 && number as i64 as f64 == number
}

/// Joins the parts of a number that has a decimal point.
fn without_zeros(parts: &[&str]) -> String {
    let mut text = parts.concat();
    text.truncate(text.trim_end_matches('0').trim_end_matches('.').len());
    text
}

/// A stored number: its [`long_digits`] if it has any, and else as many digits as tell its double from all others.
pub fn format_stored(number: f64, digits: &[u8]) -> String {
    if !digits.is_empty() {
        return String::from_utf8_lossy(digits).into();
    }
    let shortest = (!is_integer(number)).then(|| Decimal::parse(format!("{number:e}").as_bytes())).flatten();
    shortest.map_or_else(|| format(number), |it| it.spelled())
}

/// The digits of a text that [`parse`] has made this number of, if the double does not have them all. Texts of the same
/// value, such as `01.50` and `15e-1`, give the same result.
#[inline]
pub fn long_digits(text: &[u8], number: f64) -> Option<Box<[u8]>> {
    if text.len() <= SAFE_DIGITS && number.abs() < 1e15 && (number.is_normal() || text == b"0") {
        return None;
    }
    let digits = Decimal::parse(text)?.spelled();
    (digits != format_stored(number, &[])).then(|| digits.into_bytes().into())
}

/// The order of two stored numbers that have this same double, by their [`long_digits`]. These may be empty.
#[inline]
pub fn compare_digits(number: f64, one: &[u8], other: &[u8]) -> Ordering {
    if one.is_empty() && other.is_empty() { Ordering::Equal } else { compare_long(number, one, other) }
}

#[cold]
fn compare_long(number: f64, one: &[u8], other: &[u8]) -> Ordering {
    let is_natural = |digits: &[u8]| !digits.is_empty() && digits.iter().all(u8::is_ascii_digit);
    if one == other || is_natural(one) && is_natural(other) {
        return (one.len(), one).cmp(&(other.len(), other));
    }
    let [one, other] = [one, other].map(|it| Decimal::parse(format_stored(number, it).as_bytes()));
    one.unwrap_or_default().compare(&other.unwrap_or_default())
}

/// A finite decimal number of any length.
#[derive(Default)]
struct Decimal {
    is_negative: bool,
    /// Without zeros at either end. Empty for 0.
    digits: String,
    /// The power of ten of the first digit.
    exponent: i64,
}

impl Decimal {
    fn parse(text: &[u8]) -> Option<Decimal> {
        let text = str::from_utf8(text).ok()?;
        let (mantissa, power) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let unsigned = mantissa.trim_start_matches(['+', '-']);
        let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
        let all = [whole, fraction].concat();
        let significant = all.trim_start_matches('0');
        let exponent =
            i64::from(power.parse::<i32>().ok()?) + significant.len() as i64 - fraction.len() as i64 - 1;
        let (is_negative, digits) = (text.starts_with('-'), significant.trim_end_matches('0').into());
        all.bytes().all(|it| it.is_ascii_digit()).then_some(Decimal { is_negative, digits, exponent })
    }

    /// Like [`format`], but with all digits, and without an exponent for what may be an ID.
    fn spelled(&self) -> String {
        let (sign, len) = (if self.is_negative { "-" } else { "" }, self.digits.len() as i64);
        let Some((first, rest)) = self.digits.split_at_checked(1) else { return "0".into() };
        let plain_digits = if len > SIGNIFICANT_DIGITS.into() { U128_DIGITS.max(len) } else { U64_DIGITS };
        let shift = self.exponent.unsigned_abs() as usize;
        match self.exponent {
            -4..0 => [sign, &"0.000"[..=shift], first, rest].concat(),
            exponent if !(0..plain_digits).contains(&exponent) => {
                format!("{}e{exponent:+03}", without_zeros(&[sign, first, ".", rest]))
            }
            _ if shift < rest.len() => [sign, first, &rest[..shift], ".", &rest[shift..]].concat(),
            _ => format!("{sign}{first}{rest:0<shift$}"),
        }
    }

    fn compare(&self, other: &Decimal) -> Ordering {
        let sign = |it: &Decimal| i8::from(!it.digits.is_empty()) * if it.is_negative { -1 } else { 1 };
        let by_size = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        sign(self).cmp(&sign(other)).then(match sign(self) {
            0 => Ordering::Equal,
            1 => by_size,
            _ => by_size.reverse(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored(text: &str) -> (f64, Box<[u8]>) {
        let number = parse(text.as_bytes()).unwrap();
        (number, long_digits(text.as_bytes(), number).unwrap_or_default())
    }

    fn shown(text: &str) -> String {
        let (number, digits) = stored(text);
        format_stored(number, &digits)
    }

    #[test]
    fn stored_numbers_keep_their_digits() {
        let all = "1788123456789012341 -9007199254740993 18446744073709551610 10000000000000000000 1735689600.123456 \
                   1735689600.000000001 0.1000000000000000000001 0.30000000000000004 1.2345678901234567891e-30 1e-400 \
                   340282366920938463463374607431768211450";
        all.split(' ').for_each(|text| assert_eq!(shown(text), text));
    }

    #[test]
    fn short_numbers_are_shown_like_computed_ones() {
        for text in
            "0 -0 0.0 0e9 1.0 +01.50 .5 5. 15e-1 1e18 1e20 1.5e300 0.0001 0.00001234 -inf Infinity".split(' ')
        {
            assert_eq!((shown(text), stored(text).1.len()), (format(stored(text).0), 0), "{text}");
        }
        assert_eq!(shown("1.788123456789012341e18"), shown("+01788123456789012341.00"));
    }

    #[test]
    fn digits_order_the_numbers_of_one_double() {
        let rising = [
            ["9007199254740991.9", "9007199254740992", "9007199254740993"],
            ["1788123456789012223", "1788123456789012225", "1788123456789012341"],
            ["-1.00000000000000000001", "-1", "-0.99999999999999999999"],
            ["-1e-400", "0", "1e-400"],
        ];
        for all in rising.map(|it| it.map(stored)) {
            for (at, other) in (0..3).flat_map(|at| (0..3).map(move |other| (at, other))) {
                assert_eq!(compare_digits(all[at].0, &all[at].1, &all[other].1), at.cmp(&other));
            }
        }
    }
}
