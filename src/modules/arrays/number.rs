//! Elements as numbers, with the precision of Redis on x86-64.

use std::cmp::Ordering;

use seawall_base::text::long_double::LONG_DOUBLE_BYTES_MAX;
use seawall_base::text::{DoubleText, LongDouble, parse_f64};
use seawall_base::work::Work;

use crate::store::{Array, Element, Span};

/// The longest text that [`double_text`] gives for a number without an exponent.
const DOUBLE_BYTES_MAX: usize = 32;
/// Reading a byte of a fraction costs about as much as copying this many.
const PARSING_FACTOR: usize = 16;

/// A number, or a sum of some.
#[derive(Clone, Copy, Debug)]
pub enum Number {
    /// Its magnitude is below 2^64, so a long double holds it exactly. Integers are much faster to add.
    Integer(i128),
    Real(LongDouble),
}

impl Number {
    /// `None` if the element is no number.
    #[inline]
    pub fn of(element: Element<'_>, work: &mut Work) -> Option<Number> {
        match element {
            Element::Integer(number) => Some(Number::Integer(number.into())),
            Element::Text(text) if text.len() > LONG_DOUBLE_BYTES_MAX => None,
            Element::Text(text) => real_of(text, work).map(Number::Real),
        }
    }

    pub fn real(self) -> LongDouble {
        match self {
            Number::Integer(number) => LongDouble::of_integer(number),
            Number::Real(number) => number,
        }
    }

    #[inline]
    pub fn plus(self, other: Number) -> Number {
        match (self, other) {
            (Number::Integer(one), Number::Integer(two)) if (one + two).unsigned_abs() < 1 << 64 => {
                Number::Integer(one + two)
            }
            _ => Number::Real(self.real() + other.real()),
        }
    }

    /// Adds the sum of a page. `None` unless this number is so small that no order of adding the elements would round.
    fn plus_page(self, sum: impl FnOnce() -> Option<i128>) -> Option<Number> {
        match self {
            Number::Integer(own) if own.unsigned_abs() < 1 << 63 => Some(Number::Integer(own + sum()?)),
            _ => None,
        }
    }

    #[inline]
    pub fn is(self, order: Ordering, other: Number) -> bool {
        match (self, other) {
            (Number::Integer(one), Number::Integer(two)) => one.cmp(&two) == order,
            _ => self.real().partial_cmp(&other.real()) == Some(order),
        }
    }

    /// The number without its fraction. `None` if it lies outside the range.
    #[inline]
    pub fn truncated(self) -> Option<i64> {
        match self {
            Number::Integer(number) => number.try_into().ok(),
            Number::Real(_) if self.is(Ordering::Greater, Number::Integer(i64::MAX.into())) => None,
            Number::Real(number) => number.truncated(),
        }
    }
}

/// Adds the numbers of a span to `sum` until the work is spent, and takes them off the span. True at its end.
pub fn add_up(array: &Array, span: &mut Span, work: &mut Work, sum: &mut Option<Number>) -> bool {
    let is_reversed = span.is_reversed;
    array.walk_pages(span, &mut |page, positions| {
        let Some(new) =
            sum.unwrap_or(Number::Integer(0)).plus_page(|| page.sum_of_integers(positions.clone()))
        else {
            return page.walk(positions, is_reversed, |_, element| add(element, work, sum));
        };
        *sum = Some(new);
        let last = if is_reversed { positions.start } else { positions.end - 1 };
        (!work.spend_step(positions.len() * Element::Integer(0).copy_units())).then(|| page.index(last))
    })
}

/// True if some of the work is left.
#[inline]
fn add(element: Element<'_>, work: &mut Work, sum: &mut Option<Number>) -> bool {
    if let Some(new) = Number::of(element, work) {
        *sum = Some(sum.map_or(new, |old| old.plus(new)));
    }
    work.spend_step(element.copy_units())
}

/// The double as which Redis stores a text: one whose two lowest bits are 0, and which is written as exactly this
/// text. That decides its form in RDB files, and the last digits of sums.
pub fn stored_double(text: &[u8]) -> Option<f64> {
    let (whole, fraction) = decimal_parts(text).filter(|_| text.len() <= DOUBLE_BYTES_MAX)?;
    let number = parse_f64(text).filter(|number| number.to_bits() % 4 == 0)?;
    let sign_and_whole = &text[..whole.len() + usize::from(text[0] == b'-')];
    (*DoubleText::of(number) == *if fraction == b"0" { sign_and_whole } else { text }).then_some(number)
}

/// The text of an element that Redis has stored as a double.
pub fn double_text(number: f64) -> Vec<u8> {
    let text = DoubleText::of(number);
    let looks_whole = number.is_finite() && !text.iter().any(|byte| b".e".contains(byte));
    [&text[..], if looks_whole { &b".0"[..] } else { b"" }].concat()
}

fn real_of(text: &[u8], work: &mut Work) -> Option<LongDouble> {
    work.spend_step(PARSING_FACTOR * Element::Text(text).copy_units());
    let stored = stored_double(text).map(LongDouble::of_double);
    stored.or_else(|| short_decimal(text)).or_else(|| {
        work.spend_step(exact_parsing_units(text));
        LongDouble::parse(text)
    })
}

/// The work of [`LongDouble::parse`], whose integers grow with the digits and with the exponent.
fn exact_parsing_units(text: &[u8]) -> usize {
    let numeric = text.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.')).count();
    let exponent = text.get(numeric + 1..).and_then(|rest| str::from_utf8(rest).ok()?.parse::<i16>().ok());
    numeric.pow(2) / 10 + 6 * usize::from(exponent.unwrap_or(0).unsigned_abs())
}

/// A fast path of [`LongDouble::parse`], for up to 19 digits with a point.
fn short_decimal(text: &[u8]) -> Option<LongDouble> {
    let (whole, fraction) =
        decimal_parts(text).filter(|(whole, fraction)| whole.len() + fraction.len() <= 19)?;
    let digits = whole.iter().chain(fraction).fold(0, |number, digit| number * 10 + u64::from(digit - b'0'));
    let magnitude = LongDouble::of_ratio(digits, 10u64.pow(fraction.len() as u32));
    Some(if text[0] == b'-' { -magnitude } else { magnitude })
}

/// The digits before and after the point, if the text has both and otherwise at most a minus.
fn decimal_parts(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let text = text.strip_prefix(b"-").unwrap_or(text);
    let (whole, rest) = text.split_at(text.iter().position(|byte| !byte.is_ascii_digit())?);
    let fraction = rest.strip_prefix(b".").filter(|digits| digits.iter().all(u8::is_ascii_digit))?;
    (!whole.is_empty() && !fraction.is_empty()).then_some((whole, fraction))
}
