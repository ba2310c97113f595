//! Checks what a key holds for a field, and converts it to the field's type.

use std::borrow::Cow;

use seawall_json::reader::Part;
use seawall_jsonpath::View;
use seawall_search_query::document::{Shape, Values};
use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::{Kind, System, Vector};
use seawall_search_query::{geo, number};
use seawall_search_vectors::elements;

/// Integers up to this are exact as floats.
pub const EXACT_INTEGER_MAX: u64 = 1 << 53;

pub fn of_text<'a>(kind: &Kind, text: Cow<'a, [u8]>) -> Result<Values<'a>, Error> {
    Ok(match kind {
        Kind::Text(_) | Kind::Tag(_) => Values::Texts(vec![text]),
        Kind::Numeric => parsed_number(&text)?,
        Kind::Geo => Values::Places(vec![parsed_place(&text)?]),
        Kind::Shape(system) => Values::Shapes(vec![parsed_shape(&text, *system)?]),
        Kind::Vector(vector) if text.len() == vector.size_bytes() => Values::Vectors(text),
        Kind::Vector(vector) => {
            let (len, size) = (text.len(), vector.size_bytes());
            return Err(format!("Could not add vector with blob size {len} (expected size {size})").into());
        }
    })
}

fn parsed_number(text: &[u8]) -> Result<Values<'static>, Error> {
    let number = number::parse(text).ok_or_else(|| format!("Invalid numeric value: '{}'", shown(text)))?;
    Ok(match number::long_digits(text, number) {
        Some(digits) => Values::LongNumbers(vec![(number, digits)]),
        None => Values::Numbers(vec![number]),
    })
}

fn parsed_place(text: &[u8]) -> Result<[f64; 2], Error> {
    geo::parse_place(text).ok_or_else(|| "Invalid geo string".into())
}

fn parsed_shape(text: &[u8], system: System) -> Result<Shape, Error> {
    Shape::parse(text, system).map_err(|why| format!("Invalid shape: {why}").into())
}

/// As in RediSearch, a null is no value, but the field is not missing.
pub fn of_matches<'a>(kind: &Kind, mut matches: Vec<Part<'a>>) -> Result<Values<'a>, Error> {
    let is_missing = matches.is_empty();
    matches.retain(|it| it.view() != View::Null);
    Ok(match kind {
        _ if is_missing => Values::Missing,
        Kind::Vector(_) if matches.is_empty() => Values::Missing,
        Kind::Text(_) => Values::Texts(converted(&matches, text)?),
        Kind::Tag(_) => Values::Texts(converted(&matches, tag)?),
        Kind::Numeric => numbers(&matches)?,
        Kind::Geo => Values::Places(converted(&matches, place)?),
        Kind::Shape(system) => Values::Shapes(converted(&matches, |view| shape(view, *system))?),
        Kind::Vector(vector) => Values::Vectors(vectors(vector, &matches)?.into()),
    })
}

/// A single match that is an array stands for its elements. Nulls are left out.
fn converted<'a, T>(
    matches: &[Part<'a>],
    convert: impl Fn(View<'a>) -> Result<T, Error>,
) -> Result<Vec<T>, Error> {
    match matches {
        [only] if only.view() == View::Array => {
            only.children().map(Part::view).filter(|it| *it != View::Null).map(convert).collect()
        }
        _ => matches.iter().map(|it| convert(it.view())).collect(),
    }
}

fn text(view: View<'_>) -> Result<Cow<'_, [u8]>, Error> {
    let View::Text(text) = view else {
        return Err("TEXT/TAG fields can only contain strings or nulls".into());
    };
    Ok(text.into())
}

fn tag(view: View<'_>) -> Result<Cow<'_, [u8]>, Error> {
    let View::Bool(is_true) = view else { return text(view) };
    Ok(if is_true { "true" } else { "false" }.as_bytes().into())
}

fn place(view: View<'_>) -> Result<[f64; 2], Error> {
    let View::Text(text) = view else { return Err("GEO fields can only contain strings or nulls".into()) };
    parsed_place(text)
}

fn shape(view: View<'_>, system: System) -> Result<Shape, Error> {
    let View::Text(text) = view else {
        return Err("GEOSHAPE fields can only contain strings or nulls".into());
    };
    parsed_shape(text, system)
}

#[inline]
fn number_of(view: View<'_>) -> Result<f64, Error> {
    match view {
        View::Int(number) => Ok(number as f64),
        View::Uint(number) => Ok(number as f64),
        View::Float(number) => Ok(number),
        _ => Err("NUMERIC fields can only contain numeric or nulls".into()),
    }
}

/// Only integers from 2^53 on can be long: JSON keeps any other number as a double.
fn numbers(matches: &[Part<'_>]) -> Result<Values<'static>, Error> {
    let numbers = converted(matches, number_of)?;
    if numbers.iter().all(|it| it.abs() < EXACT_INTEGER_MAX as f64) {
        return Ok(Values::Numbers(numbers));
    }
    let digits = converted(matches, |view| Ok(long_digits(view).unwrap_or_default()))?;
    Ok(Values::LongNumbers(numbers.into_iter().zip(digits).collect()))
}

/// [`number::long_digits`] of a JSON value.
pub fn long_digits(view: View<'_>) -> Option<Box<[u8]>> {
    let (text, number) = match view {
        View::Int(it) if it.unsigned_abs() > EXACT_INTEGER_MAX => (it.to_string(), it as f64),
        View::Uint(it) => (it.to_string(), it as f64),
        _ => return None,
    };
    number::long_digits(text.as_bytes(), number)
}

/// Each match is a vector, or all together are the elements of one.
fn vectors(vector: &Vector, matches: &[Part<'_>]) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::with_capacity(vector.size_bytes());
    if matches.iter().all(|it| it.view() == View::Array) {
        matches.iter().try_for_each(|it| append_vector(vector, it.children(), &mut bytes))?;
    } else {
        append_vector(vector, matches.iter().copied(), &mut bytes)?;
    }
    Ok(bytes)
}

fn append_vector<'a>(
    vector: &Vector,
    all: impl Iterator<Item = Part<'a>>,
    out: &mut Vec<u8>,
) -> Result<(), Error> {
    let mut len = 0;
    for element in all {
        if !number_of(element.view()).is_ok_and(|it| elements::append(vector.element, it, out)) {
            return Err(format!("Invalid vector element at index {len}").into());
        }
        len += 1;
    }
    let wrong = || format!("Invalid vector length. Expected {}, got {len}", vector.dimensions).into();
    if len == vector.dimensions { Ok(()) } else { Err(wrong()) }
}
