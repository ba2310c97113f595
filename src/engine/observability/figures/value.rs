//! The values of figures, and how INFO writes them.

use std::borrow::Cow;
use std::fmt::{Display, Formatter, Result, Write};

/// The value of a figure at one moment.
#[derive(Clone, PartialEq, Debug)]
pub enum Value<'a> {
    /// The figure does not apply at the moment. It is left out.
    Absent,
    /// A whole number. Flags are 0 or 1.
    Whole(i128),
    /// A number, and how many decimals INFO shows.
    Decimal(f64, usize),
    /// A percentage that INFO shows with a percent sign.
    Percent(f64),
    /// A text, or a word for a state.
    Text(Cow<'a, str>),
    /// Pairs of a percentile (0 to 100) and its value.
    Percentiles(Vec<(f64, f64)>),
}

impl Value<'_> {
    /// Microseconds as milliseconds with two decimals.
    pub(super) fn millis(micros: u64) -> Self {
        Value::Decimal(micros as f64 / 1000.0, 2)
    }
}

impl Display for Value<'_> {
    fn fmt(&self, out: &mut Formatter<'_>) -> Result {
        match self {
            Value::Absent => Ok(()),
            Value::Whole(number) => number.fmt(out),
            Value::Decimal(number, decimals) => write!(out, "{number:.decimals$}"),
            Value::Percent(number) => write!(out, "{number:.2}%"),
            Value::Text(text) => out.write_str(text),
            Value::Percentiles(pairs) => write_percentiles(pairs, out),
        }
    }
}

fn write_percentiles(pairs: &[(f64, f64)], out: &mut Formatter<'_>) -> Result {
    for (at, (percentile, value)) in pairs.iter().enumerate() {
        if at > 0 {
            out.write_char(',')?;
        }
        write!(out, "p{percentile}={value:.3}")?;
    }
    Ok(())
}

macro_rules! from_whole_numbers {
    ($($number:ty)*) => {
        $(impl From<$number> for Value<'_> {
            fn from(number: $number) -> Self {
                Value::Whole(number as i128)
            }
        })*
    };
}

from_whole_numbers!(bool u16 u32 i32 u64 i64 u128 usize);

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        Value::Text(Cow::Borrowed(text))
    }
}

impl<'a> From<&'a String> for Value<'a> {
    fn from(text: &'a String) -> Self {
        Value::Text(Cow::Borrowed(text))
    }
}

impl From<String> for Value<'_> {
    fn from(text: String) -> Self {
        Value::Text(Cow::Owned(text))
    }
}

/// `None` is a figure that does not apply.
impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Value::Absent, Into::into)
    }
}
