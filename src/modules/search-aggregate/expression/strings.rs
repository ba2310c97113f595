//! The functions of texts. They count bytes, and know only the case of ASCII.

use std::borrow::Cow;

use memchr::memmem::Finder;
use seawall_search_query::error::{Error, shown};

use super::allowance::Allowance;
use crate::value::Value;

/// What an item of a list, a match or a conversion counts beside its text.
const ITEM_BYTES: usize = 32;

pub fn text_at<'a>(arguments: &'a [Value], at: usize, function: &str) -> Result<&'a [u8], Error> {
    arguments[at].as_text().ok_or_else(|| wrong_type(at, function, "string"))
}

fn wrong_type(at: usize, function: &str, expected: &str) -> Error {
    format!("Invalid type for argument {at} in function '{function}'. Expected {expected}").into()
}

pub fn lower(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let Some(text) = arguments[0].as_text() else { return Ok(Value::Null) };
    allowance.take(text.len()).map(|()| Value::text(&text.to_ascii_lowercase()))
}

pub fn upper(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let Some(text) = arguments[0].as_text() else { return Ok(Value::Null) };
    allowance.take(text.len()).map(|()| Value::text(&text.to_ascii_uppercase()))
}

/// A negative offset counts from the end, and a negative length leaves bytes out there.
pub fn substr(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let position = |at: usize, len: usize| match *arguments[at].plain() {
        Value::Number(number) | Value::Stored(number, _) if number <= -1.0 => {
            Ok(len.checked_sub(-number as usize))
        }
        Value::Number(number) | Value::Stored(number, _) => Ok(Some(len.min(number as usize))),
        _ => Err(wrong_type(at, "substr", "number")),
    };
    let text = arguments[0].as_text().ok_or("Invalid type for substr. Expected string")?;
    let rest = &text[position(1, text.len())?.unwrap_or(text.len())..];
    let part = &rest[..position(2, rest.len())?.unwrap_or(0)];
    allowance.take(part.len()).map(|()| Value::text(part))
}

pub fn format(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let (mut rest, mut values) = (text_at(arguments, 0, "format")?, arguments[1..].iter());
    let mut text = Vec::new();
    allowance.take(rest.len())?;
    while let Some(at) = memchr::memchr(b'%', rest) {
        let inserted = converted(*rest.get(at + 1).ok_or("Bad format string!")?, &mut values)?;
        allowance.take(ITEM_BYTES + inserted.len())?;
        text.extend_from_slice(&rest[..at]);
        text.extend_from_slice(&inserted);
        rest = &rest[at + 2..];
    }
    text.extend_from_slice(rest);
    Ok(Value::text(&text))
}

fn converted<'a>(
    specifier: u8,
    values: &mut impl Iterator<Item = &'a Value>,
) -> Result<Cow<'a, [u8]>, Error> {
    if specifier == b'%' {
        return Ok(b"%".into());
    }
    match values.next().ok_or("Not enough arguments for format")? {
        _ if specifier != b's' => Err("Unknown format specifier passed".into()),
        value if value.is_null() => Ok(b"(null)".into()),
        value => Ok(spelled(value)),
    }
}

fn spelled(value: &Value) -> Cow<'_, [u8]> {
    value
        .spelled_number()
        .map_or_else(|| value.as_text().unwrap_or_default().into(), |it| it.into_bytes().into())
}

/// Splits at any byte of the second argument, strips those of the third, and drops empty parts.
pub fn split(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    allowance.take(arguments.iter().map(Value::heap_bytes).sum())?;
    let text = text_at(arguments, 0, "split")?;
    let (separators, stripped) = (byte_set(arguments, 1, b",")?, byte_set(arguments, 2, b" ")?);
    let is_kept = |byte: &u8| !stripped[usize::from(*byte)];
    let mut items = Vec::new();
    for part in text.split(|byte| separators[usize::from(*byte)]) {
        allowance.take(ITEM_BYTES)?;
        let ends = part.iter().position(is_kept).zip(part.iter().rposition(is_kept));
        items.extend(ends.map(|(first, last)| Value::text(&part[first..=last])));
    }
    Ok(Value::list(items))
}

fn byte_set(arguments: &[Value], at: usize, default: &[u8]) -> Result<[bool; 256], Error> {
    let bytes = if at < arguments.len() { text_at(arguments, at, "split")? } else { default };
    let mut set = [false; 256];
    bytes.iter().for_each(|byte| set[usize::from(*byte)] = true);
    Ok(set)
}

pub fn strlen(arguments: &[Value], _: &mut Allowance) -> Result<Value, Error> {
    Ok(Value::Number(text_at(arguments, 0, "strlen")?.len() as f64))
}

pub fn starts_with(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let (text, prefix) = (text_at(arguments, 0, "startswith")?, text_at(arguments, 1, "startswith")?);
    allowance.take(prefix.len()).map(|()| Value::of_truth(text.starts_with(prefix)))
}

/// The number of occurrences, which may overlap.
pub fn contains(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    let (text, part) = (text_at(arguments, 0, "contains")?, text_at(arguments, 1, "contains")?);
    allowance.take(text.len() + part.len())?;
    let (finder, mut from, mut count) = (Finder::new(part), 0, 0.0);
    while let Some(at) = text.get(from..).and_then(|rest| finder.find(rest)) {
        allowance.take(ITEM_BYTES + part.len())?;
        (from, count) = (from + at + 1, count + 1.0);
    }
    Ok(Value::Number(count))
}

pub fn to_number(arguments: &[Value], _: &mut Allowance) -> Result<Value, Error> {
    arguments[0].to_number().map(Value::Number).ok_or_else(|| {
        format!("to_number: cannot convert string '{}'", shown(arguments[0].as_text().unwrap_or(b"(null)")))
            .into()
    })
}

pub fn to_str(arguments: &[Value], allowance: &mut Allowance) -> Result<Value, Error> {
    Ok(match arguments[0].plain() {
        text @ Value::Text(_) => text.clone(),
        number @ Value::Stored(_, digits) => {
            allowance.take(digits.len()).map(|()| Value::text(&spelled(number)))?
        }
        other => Value::text(&spelled(other)),
    })
}
