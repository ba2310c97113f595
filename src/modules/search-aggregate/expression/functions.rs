//! The table of functions.

use std::ops::RangeInclusive;

use chrono::{Datelike, Timelike};
use seawall_search_query::error::{Error, shown};
use seawall_search_query::geo;

use super::allowance::Allowance;
use super::{strings, time};
use crate::value::Value;

const MATCHED_TERMS_MAX: usize = 100;

type Compute = fn(&[Value], &mut Allowance) -> Result<Value, Error>;

#[derive(Debug)]
pub struct Function {
    name: &'static str,
    arity: RangeInclusive<usize>,
    pub body: Body,
}

#[derive(Clone, Copy, Debug)]
pub enum Body {
    /// Gives NaN for what is no number.
    Math(fn(f64) -> f64),
    /// Gives null for what is no time.
    Calendar(time::Part),
    General(Compute),
    /// Gets the terms before its own arguments.
    MatchedTerms,
    /// Its argument may be missing.
    Exists,
    /// Evaluates only one of its branches.
    Case,
}

static FUNCTIONS: &[Function] = &[
    math("abs", f64::abs),
    math("ceil", f64::ceil),
    math("floor", f64::floor),
    math("exp", libm::exp),
    math("log", libm::log),
    math("log2", libm::log2),
    math("sqrt", f64::sqrt),
    general("lower", 1..=1, strings::lower),
    general("upper", 1..=1, strings::upper),
    general("substr", 3..=3, strings::substr),
    general("format", 1..=usize::MAX, strings::format),
    general("split", 1..=3, strings::split),
    general("strlen", 1..=1, strings::strlen),
    general("startswith", 2..=2, strings::starts_with),
    general("contains", 2..=2, strings::contains),
    general("to_number", 1..=1, strings::to_number),
    general("to_str", 1..=1, strings::to_str),
    general("geodistance", 2..=4, geodistance),
    general("timefmt", 1..=2, time::format),
    general("parsetime", 2..=2, time::parse),
    calendar("minute", |it| it.timestamp() - i64::from(it.second())),
    calendar("hour", |it| it.timestamp() / 3600 * 3600),
    calendar("day", |it| it.timestamp() / time::DAY_S * time::DAY_S),
    calendar("month", |it| (it.timestamp() / time::DAY_S - i64::from(it.day0())) * time::DAY_S),
    calendar("year", |it| it.year().into()),
    calendar("dayofweek", |it| it.weekday().num_days_from_sunday().into()),
    calendar("dayofmonth", |it| it.day().into()),
    calendar("dayofyear", |it| it.ordinal0().into()),
    calendar("monthofyear", |it| it.month0().into()),
    Function { name: "matched_terms", arity: 0..=1, body: Body::MatchedTerms },
    Function { name: "exists", arity: 1..=1, body: Body::Exists },
    Function { name: "case", arity: 3..=3, body: Body::Case },
];

const fn math(name: &'static str, compute: fn(f64) -> f64) -> Function {
    Function { name, arity: 1..=1, body: Body::Math(compute) }
}

const fn calendar(name: &'static str, part: time::Part) -> Function {
    Function { name, arity: 1..=1, body: Body::Calendar(part) }
}

const fn general(name: &'static str, arity: RangeInclusive<usize>, compute: Compute) -> Function {
    Function { name, arity, body: Body::General(compute) }
}

impl Function {
    pub fn find(name: &[u8], arguments: usize) -> Result<&'static Function, Error> {
        match FUNCTIONS.iter().find(|it| name.eq_ignore_ascii_case(it.name.as_bytes())) {
            Some(function) if function.arity.contains(&arguments) => Ok(function),
            Some(function) => Err(format!("Invalid arguments for function '{}'", function.name).into()),
            None => Err(format!("Unknown function name '{}'", shown(name)).into()),
        }
    }
}

pub fn matched_terms(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let Value::List(terms) = &arguments[0] else { return Ok(Value::Null) };
    let asked = arguments.get(1).and_then(Value::to_number).filter(|it| *it >= 1.0);
    let terms = &terms[..terms.len().min(MATCHED_TERMS_MAX).min(asked.map_or(usize::MAX, |it| it as usize))];
    allowance.take(size_of_val(terms))?;
    Ok(Value::list(terms.iter().cloned()))
}

/// In metres, to the centimetre. Each place is one text or two numbers.
fn geodistance(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let begins_with_pair = arguments.len() == 4 || arguments.len() == 3 && arguments[0].to_number().is_some();
    let (from, to) = arguments.split_at(if begins_with_pair { 2 } else { 1 });
    let places = place(from, allowance)?.zip(place(to, allowance)?);
    Ok(Value::Number(
        places.map_or(f64::NAN, |(from, to)| (geo::distance_m(from, to) * 100.0).round() / 100.0),
    ))
}

fn place(values: &[Value], allowance: &mut Allowance) -> Result<Option<[f64; 2]>, Error> {
    if let [longitude, latitude] = values {
        return Ok(longitude.to_number().zip(latitude.to_number()).map(Into::into));
    }
    let Some(text) = values[0].as_text() else { return Ok(None) };
    allowance.take(text.len())?;
    Ok(Some(geo::parse_place(text).ok_or("Invalid geo string")?))
}
