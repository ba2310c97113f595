//! The values of an expression, and what operators do with them.

use std::borrow::Cow;
use std::cell::LazyCell;

use seawall_base::text::float::parse_f64_saturating;

use super::json::{self, Json};

/// A value that stands in the expression.
#[derive(Debug)]
pub enum Constant {
    Null,
    Number(f64),
    Text(Box<[u8]>),
    /// Its items are no lists.
    List(Box<[Constant]>),
}

impl Constant {
    #[inline(always)]
    pub fn value(&self) -> Value<'_> {
        match self {
            Constant::Null => Value::Json(Json::Null),
            Constant::Number(number) => Value::Json(Json::Number(*number)),
            Constant::Text(text) => Value::Json(Json::Text(text)),
            Constant::List(items) => Value::List(items),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub enum Value<'a> {
    Json(Json<'a>),
    List(&'a [Constant]),
}

impl<'a> Value<'a> {
    #[inline(always)]
    pub fn is_true(self) -> bool {
        match self {
            Value::Json(Json::Number(number)) => number != 0.0,
            Value::Json(Json::Null | Json::Text([])) => false,
            _ => true,
        }
    }

    /// About how many bytes an operator reads of it, without the items of an array.
    pub fn bytes(self) -> usize {
        match self {
            Value::Json(Json::Text(part) | Json::Escaped(part)) => part.len(),
            Value::Json(_) => 0,
            Value::List(items) => items.iter().map(|item| size_of::<Constant>() + item.value().bytes()).sum(),
        }
    }

    fn text(self) -> Option<Cow<'a, [u8]>> {
        if let Value::Json(json) = self { json.text() } else { None }
    }

    /// What is no number counts as 0.
    #[inline(always)]
    pub fn number(self) -> f64 {
        if let Value::Json(Json::Number(number)) = self {
            return number;
        }
        self.text_as_number()
    }

    #[inline(never)]
    fn text_as_number(self) -> f64 {
        self.text().and_then(|text| parse_f64_saturating(text.trim_ascii_start())).unwrap_or(0.0)
    }

    #[inline(always)]
    fn equals(self, other: Value<'_>) -> bool {
        use Json::{Escaped, Null, Number, Text};
        match (self, other) {
            (Value::Json(Number(a)), Value::Json(Number(b))) => a == b,
            (Value::Json(Text(a)), Value::Json(Text(b))) => a == b,
            (Value::Json(a @ (Text(_) | Escaped(_))), Value::Json(b @ (Text(_) | Escaped(_)))) => {
                a.text() == b.text()
            }
            (Value::Json(Null), other) | (other, Value::Json(Null)) => matches!(other, Value::Json(Null)),
            _ => self.number() == other.number(),
        }
    }

    /// A text is decoded and read as a number only once, or the time would be its length times the number of items.
    pub fn is_among<'i>(self, mut items: impl Iterator<Item = Value<'i>>) -> bool {
        let Some(text) = self.text() else { return items.any(|item| self.equals(item)) };
        let decoded = Value::Json(Json::Text(&text));
        let number = LazyCell::new(|| decoded.number());
        items.any(|item| match item {
            Value::Json(Json::Number(_) | Json::Array(_)) => *number == item.number(),
            _ => decoded.equals(item),
        })
    }

    fn is_in(self, whole: Value<'_>) -> bool {
        match whole {
            Value::List(items) => self.is_among(items.iter().map(Constant::value)),
            Value::Json(Json::Array(array)) => self.is_among(json::items(array).map(Value::Json)),
            _ => self
                .text()
                .zip(whole.text())
                .is_some_and(|(part, whole)| memchr::memmem::find(&whole, &part).is_some()),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Operator {
    Not,
    Power,
    Times,
    Divided,
    Remainder,
    Plus,
    Minus,
    Less,
    AtMost,
    Greater,
    AtLeast,
    Equal,
    Unequal,
    In,
    And,
    Or,
}

impl Operator {
    #[inline(always)]
    pub fn operands(self) -> usize {
        if self == Operator::Not { 1 } else { 2 }
    }

    fn strength(self) -> u8 {
        use Operator::*;
        match self {
            Not => 6,
            Power => 5,
            Times | Divided | Remainder => 4,
            Plus | Minus => 3,
            Less | AtMost | Greater | AtLeast | Equal | Unequal | In => 2,
            And => 1,
            Or => 0,
        }
    }

    /// Whether it is applied before an operator that stands after it.
    pub fn comes_before(self, later: Operator) -> bool {
        let is_from_right = matches!(later, Operator::Not | Operator::Power);
        self.strength() >= later.strength() + u8::from(is_from_right)
    }

    /// [`Operator::Not`] uses only `b`.
    #[inline(always)]
    pub fn apply(self, a: Value<'_>, b: Value<'_>) -> Value<'static> {
        use Operator::*;
        Value::Json(Json::Number(match self {
            Power => libm::pow(a.number(), b.number()),
            Times => a.number() * b.number(),
            Divided => a.number() / b.number(),
            Remainder => libm::fmod(a.number(), b.number()),
            Plus => a.number() + b.number(),
            Minus => a.number() - b.number(),
            Less => f64::from(a.number() < b.number()),
            AtMost => f64::from(a.number() <= b.number()),
            Greater => f64::from(a.number() > b.number()),
            AtLeast => f64::from(a.number() >= b.number()),
            Equal => f64::from(a.equals(b)),
            Unequal => f64::from(!a.equals(b)),
            In => f64::from(a.is_in(b)),
            And => f64::from(a.is_true() && b.is_true()),
            Or => f64::from(a.is_true() || b.is_true()),
            Not => f64::from(!b.is_true()),
        }))
    }
}
