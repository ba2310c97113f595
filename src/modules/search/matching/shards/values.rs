//! The values in a shard's answer.

use seawall_search_aggregate::Value;
use seawall_search_query::document::ColumnValue;

use crate::matching::ordering::sort_value;
use crate::wire::{Reader, Writer};

const NULL: u64 = 0;
const NUMBER: u64 = 1;
const TEXT: u64 = 2;
/// A double and its digits, which are empty unless it is long.
const STORED: u64 = 3;
/// Its items are no lists.
const LIST: u64 = 4;

/// The forms that the asked node can read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Forms {
    /// Null, numbers and texts. Such a node never asks for a list.
    FirstRelease,
    All,
}

pub fn write_value(out: &mut Writer, value: &Value, forms: Forms) {
    match value.plain() {
        Value::List(items) => {
            out.number(LIST);
            out.list(&items[..], |out, item| write_item(out, item, forms));
        }
        other => write_item(out, other, forms),
    }
    let shown = match value {
        Value::Matches(it) => Some(&it.json[..]),
        Value::Stored(_, digits) if forms == Forms::FirstRelease && !digits.is_empty() => Some(&digits[..]),
        _ => None,
    };
    out.list(shown, Writer::bytes);
}

pub fn read_value(input: &mut Reader<'_>) -> Option<Value> {
    let value = match input.number()? {
        LIST => Value::list(input.list::<_, Vec<_>>(usize::MAX, |it| read_item(it.number()?, it))?),
        form => read_item(form, input)?,
    };
    Some(if let Some(json) = input.optional(Reader::bytes)? { Value::matches(value, json) } else { value })
}

fn write_item(out: &mut Writer, value: &Value, forms: Forms) {
    match value {
        Value::Stored(number, digits) => write_scalar(out, Some(ColumnValue::Long(*number, digits)), forms),
        Value::Number(number) => write_scalar(out, Some(ColumnValue::Number(*number)), forms),
        other => write_scalar(out, sort_value(other), forms),
    }
}

fn read_item(form: u64, input: &mut Reader<'_>) -> Option<Value> {
    Some(match read_form(form, input)? {
        None => Value::Null,
        Some(ColumnValue::Number(number)) => Value::Number(number),
        Some(ColumnValue::Long(number, [])) => Value::stored(number, None),
        Some(other) => Value::of_column(other),
    })
}

pub fn write_scalar(out: &mut Writer, value: Option<ColumnValue<'_>>, forms: Forms) {
    match value {
        None => out.number(NULL),
        Some(ColumnValue::Long(number, digits)) if forms == Forms::All => {
            out.number(STORED);
            out.float(number);
            out.bytes(digits);
        }
        Some(ColumnValue::Number(number) | ColumnValue::Long(number, _)) => {
            out.number(NUMBER);
            out.float(number);
        }
        Some(ColumnValue::Text(text)) => {
            out.number(TEXT);
            out.bytes(text);
        }
    }
}

pub fn read_scalar<'a>(input: &mut Reader<'a>) -> Option<Option<ColumnValue<'a>>> {
    read_form(input.number()?, input)
}

fn read_form<'a>(form: u64, input: &mut Reader<'a>) -> Option<Option<ColumnValue<'a>>> {
    match form {
        NULL => Some(None),
        NUMBER => Some(Some(ColumnValue::Number(input.float()?))),
        TEXT => Some(Some(ColumnValue::Text(input.bytes()?))),
        STORED => Some(Some(ColumnValue::Long(input.float().filter(|it| !it.is_nan())?, input.bytes()?))),
        _ => None,
    }
}
