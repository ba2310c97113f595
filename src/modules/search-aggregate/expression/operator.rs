//! Binary operators, and how they convert their operands.

use std::cmp::Ordering;

use seawall_search_query::error::{Error, shown};

use crate::value::Value;

#[derive(Clone, Copy, Debug)]
pub enum Operator {
    Or,
    And,
    /// `==` with true, `!=` with false.
    Equality(bool),
    Order(fn(Ordering) -> bool),
    Arithmetic(fn(f64, f64) -> f64),
}

pub const NOT_PRECEDENCE: u8 = 3;
pub const POWER_PRECEDENCE: u8 = 7;
pub const SIGN_PRECEDENCE: u8 = 8;
pub const MINUS: Operator = Operator::Arithmetic(|a, b| a - b);

impl Operator {
    /// The operator of this symbol, and its precedence.
    pub fn spelled(symbol: &[u8]) -> Option<(Operator, u8)> {
        Some(match symbol {
            b"||" => (Operator::Or, 1),
            b"&&" => (Operator::And, 2),
            b"==" => (Operator::Equality(true), 4),
            b"!=" => (Operator::Equality(false), 4),
            b"<" => (Operator::Order(Ordering::is_lt), 4),
            b"<=" => (Operator::Order(Ordering::is_le), 4),
            b">" => (Operator::Order(Ordering::is_gt), 4),
            b">=" => (Operator::Order(Ordering::is_ge), 4),
            b"+" => (Operator::Arithmetic(|a, b| a + b), 5),
            b"-" => (MINUS, 5),
            b"*" => (Operator::Arithmetic(|a, b| a * b), 6),
            b"/" => (Operator::Arithmetic(|a, b| a / b), 6),
            b"%" => (Operator::Arithmetic(libm::fmod), 6),
            b"^" => (Operator::Arithmetic(libm::pow), POWER_PRECEDENCE),
            _ => return None,
        })
    }

    pub fn apply(self, left: &Value, right: &Value) -> Result<Value, Error> {
        let number = |value: &Value| value.to_number().ok_or("Could not convert value to a number");
        Ok(Value::of_truth(match self {
            Operator::Or => left.is_true() || right.is_true(),
            Operator::And => left.is_true() && right.is_true(),
            Operator::Equality(wanted) => (compare(left, right) == Ok(Some(Ordering::Equal))) == wanted,
            Operator::Order(holds) => compare(left, right).map_err(not_a_number)?.is_some_and(holds),
            Operator::Arithmetic(compute) => {
                return Ok(Value::Number(compute(number(left)?, number(right)?)));
            }
        }))
    }
}

/// Null is less than all else. Beside a number the other operand is converted, and is the error if that fails.
/// A computed number is compared as a double. Stored numbers and texts are compared with all their digits.
fn compare<'a>(left: &'a Value, right: &'a Value) -> Result<Option<Ordering>, &'a Value> {
    Ok(match (left.plain(), right.plain()) {
        (Value::Null, _) | (_, Value::Null) => Some(right.is_null().cmp(&left.is_null())),
        (stored @ Value::Stored(..), Value::Text(text))
            if let Some(other) = Value::parse_stored_within(text) =>
        {
            Some(stored.cmp(&other))
        }
        (Value::Text(_), Value::Stored(..)) => compare(right, left)?.map(Ordering::reverse),
        (Value::Stored(..), Value::Stored(..)) => Some(left.cmp(right)),
        (Value::Number(_) | Value::Stored(..), _) | (_, Value::Number(_) | Value::Stored(..)) => {
            left.to_number().ok_or(left)?.partial_cmp(&right.to_number().ok_or(right)?)
        }
        _ => Some(left.cmp(right)),
    })
}

fn not_a_number(value: &Value) -> Error {
    format!("Error converting string '{}' to number", shown(value.as_text().unwrap_or_default())).into()
}
