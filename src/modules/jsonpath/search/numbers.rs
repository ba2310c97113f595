//! Arithmetic. `None` is what cannot be computed, so no result is infinite or NaN.

use std::cmp::{Ordering, max_by, min_by};

use crate::node::View;
use crate::syntax::{Arithmetic, Function};

type Number = Option<View<'static>>;

fn integer(view: View<'_>) -> Option<i128> {
    match view {
        View::Int(number) => Some(number.into()),
        View::Uint(number) => Some(number.into()),
        _ => None,
    }
}

pub(super) fn float(view: View<'_>) -> Option<f64> {
    match view {
        View::Int(number) => Some(number as f64),
        View::Uint(number) => Some(number as f64),
        View::Float(number) => Some(number),
        _ => None,
    }
}

fn finite(number: f64) -> Number {
    number.is_finite().then_some(View::Float(number))
}

fn exact(number: i128) -> Number {
    i64::try_from(number).ok().map(View::Int)
}

/// Without its fraction.
pub(super) fn truncated(view: View<'_>) -> Option<i64> {
    i64::try_from(integer(view).or_else(|| Some(float(view)? as i128))?).ok()
}

/// Integers are compared exactly, and an integer with a double as doubles.
pub(super) fn order(left: View<'_>, right: View<'_>) -> Option<Ordering> {
    match integer(left).zip(integer(right)) {
        Some((left, right)) => Some(left.cmp(&right)),
        None => float(left)?.partial_cmp(&float(right)?),
    }
}

/// Integers give an integer if it fits 64 bits with a sign, except in a division.
pub(super) fn calculate(left: View<'_>, operator: Arithmetic, right: View<'_>) -> Number {
    let integers = integer(left).zip(integer(right));
    integers
        .and_then(|(left, right)| exact(with_integers(left, operator, right)?))
        .or_else(|| finite(with_floats(float(left)?, operator, float(right)?)))
}

fn with_integers(left: i128, operator: Arithmetic, right: i128) -> Option<i128> {
    match operator {
        Arithmetic::Add => left.checked_add(right),
        Arithmetic::Subtract => left.checked_sub(right),
        Arithmetic::Multiply => left.checked_mul(right),
        Arithmetic::Divide => None,
        Arithmetic::Remainder => left.checked_rem(right),
    }
}

fn with_floats(left: f64, operator: Arithmetic, right: f64) -> f64 {
    match operator {
        Arithmetic::Add => left + right,
        Arithmetic::Subtract => left - right,
        Arithmetic::Multiply => left * right,
        Arithmetic::Divide => left / right,
        Arithmetic::Remainder => libm::fmod(left, right),
    }
}

pub(super) fn signed(sign: Arithmetic, view: View<'_>) -> Number {
    calculate(view, Arithmetic::Multiply, View::Int(if sign == Arithmetic::Subtract { -1 } else { 1 }))
}

pub(super) fn absolute(view: View<'_>) -> Number {
    match view {
        View::Int(number) => number.checked_abs().map(View::Int),
        View::Uint(number) => Some(View::Uint(number)),
        _ => finite(float(view)?.abs()),
    }
}

pub(super) fn rounded(view: View<'_>, round: fn(f64) -> f64) -> Number {
    exact(integer(view).or_else(|| Some(round(float(view)?) as i128))?)
}

/// What is known of the numbers of a list so far.
#[derive(Default)]
pub(super) struct Totals {
    count: f64,
    sum: f64,
    least: f64,
    greatest: f64,
    squared_deviations: f64,
}

impl Totals {
    pub fn add(&mut self, number: f64) {
        let (least, greatest) =
            (min_by(self.least, number, f64::total_cmp), max_by(self.greatest, number, f64::total_cmp));
        [self.sum, self.least, self.greatest] =
            if self.count == 0.0 { [number; 3] } else { [self.sum + number, least, greatest] };
        self.count += 1.0;
    }

    /// For a second pass, when the mean is known.
    pub fn add_deviation(&mut self, number: f64) {
        let deviation = number - self.sum / self.count;
        self.squared_deviations += deviation * deviation;
    }

    /// `sum`, `min`, `max`, `avg`, or the standard deviation of a population.
    pub fn result(&self, function: Function) -> Number {
        finite(match function {
            _ if self.count == 0.0 => return None,
            Function::Sum => self.sum,
            Function::Min => self.least,
            Function::Max => self.greatest,
            Function::Avg => self.sum / self.count,
            _ => libm::sqrt(self.squared_deviations / self.count),
        })
    }
}
