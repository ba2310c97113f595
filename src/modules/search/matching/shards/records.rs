//! What a shard answers: chunks of rows, and then a summary.

use seawall_search_aggregate::Value;
use seawall_search_index::Statistics;
use seawall_search_query::document::ColumnValue;

use crate::matching::ordering::sort_value;
use crate::matching::selection::Row;
use crate::wire::{Reader, Writer};

/// The most terms whose statistics shards exchange. They are encoded within one slice.
pub const TERMS_MAX: usize = 50_000;

const NULL: u64 = 0;
const NUMBER: u64 = 1;
const TEXT: u64 = 2;

#[derive(Default, Debug)]
pub struct Summary {
    pub total: usize,
    pub is_backfilling: bool,
    pub is_moving_slots: bool,
    pub statistics: Statistics,
}

impl Summary {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Writer::default();
        out.count(self.total);
        out.flags([self.is_backfilling, self.is_moving_slots]);
        write_statistics(&mut out, &self.statistics);
        out.0
    }

    /// Adds that of a shard.
    pub fn add(&mut self, encoded: &[u8]) -> Option<()> {
        let input = &mut Reader(encoded);
        self.total = self.total.checked_add(input.count()?)?;
        let [is_backfilling, is_moving_slots] = input.flags()?;
        self.is_backfilling |= is_backfilling;
        self.is_moving_slots |= is_moving_slots;
        add_statistics(input, &mut self.statistics)
    }
}

pub fn write_statistics(out: &mut Writer, statistics: &Statistics) {
    out.number(statistics.documents);
    out.number(statistics.length);
    out.list(&statistics.terms, |out, (term, documents)| {
        out.bytes(term);
        out.number(*documents);
    });
}

pub fn add_statistics(input: &mut Reader<'_>, sum: &mut Statistics) -> Option<()> {
    sum.documents = sum.documents.checked_add(input.number()?)?;
    sum.length = sum.length.checked_add(input.number()?)?;
    input.list(TERMS_MAX, |input| {
        let documents = sum.terms.entry(input.owned()?).or_default();
        documents.checked_add(input.number()?).map(|it| *documents = it)
    })
}

/// An encoded row. What decides its order is read, and the rest is not.
pub struct Record<'a> {
    pub key: &'a [u8],
    pub score: f64,
    pub sort_key: Option<ColumnValue<'a>>,
    pub distance: Option<ColumnValue<'a>>,
    contents: &'a [u8],
}

pub fn write_record(out: &mut Writer, row: &Row, sort_key: Option<Value>, distance: Option<Value>) {
    out.bytes(&row.key);
    out.float(row.score);
    write_scalar(out, sort_key.as_ref().and_then(sort_value));
    write_scalar(out, distance.as_ref().and_then(sort_value));
    let mut contents = Writer::default();
    contents.list(&row.values, |out, value| out.list(value, write_value));
    contents.list(&row.whole, |out, (name, value)| {
        out.bytes(name);
        write_value(out, value);
    });
    out.bytes(&contents.0);
}

impl<'a> Record<'a> {
    pub fn read(input: &mut Reader<'a>) -> Option<Record<'a>> {
        let (key, score) = (input.bytes()?, input.float()?);
        Some(Record {
            key,
            score,
            sort_key: read_scalar(input)?,
            distance: read_scalar(input)?,
            contents: input.bytes()?,
        })
    }

    pub fn size_bytes(&self) -> usize {
        self.key.len() + self.contents.len()
    }

    pub fn to_row(&self, fields: usize) -> Option<Row> {
        let input = &mut Reader(self.contents);
        let values: Vec<_> = input.list(fields, |it| it.optional(read_value))?;
        let whole = input.list(usize::MAX, |it| Some((it.owned()?, read_value(it)?)))?;
        (values.len() == fields).then(|| Row { key: self.key.to_vec(), score: self.score, values, whole })
    }
}

fn write_value(out: &mut Writer, value: &Value) {
    match value.plain() {
        Value::Number(number) => write_scalar(out, Some(ColumnValue::Number(*number))),
        other => write_scalar(out, other.as_text().map(ColumnValue::Text)),
    }
    out.list(if let Value::Matches(it) = value { Some(&it.json[..]) } else { None }, Writer::bytes);
}

fn read_value(input: &mut Reader<'_>) -> Option<Value> {
    let value = match read_scalar(input)? {
        None => Value::Null,
        Some(ColumnValue::Number(number)) => Value::Number(number),
        Some(ColumnValue::Text(text)) => Value::text(text),
    };
    Some(if let Some(json) = input.optional(Reader::bytes)? { Value::matches(value, json) } else { value })
}

fn write_scalar(out: &mut Writer, value: Option<ColumnValue<'_>>) {
    match value {
        None => out.number(NULL),
        Some(ColumnValue::Number(number)) => {
            out.number(NUMBER);
            out.float(number);
        }
        Some(ColumnValue::Text(text)) => {
            out.number(TEXT);
            out.bytes(text);
        }
    }
}

fn read_scalar<'a>(input: &mut Reader<'a>) -> Option<Option<ColumnValue<'a>>> {
    match input.number()? {
        NULL => Some(None),
        NUMBER => Some(Some(ColumnValue::Number(input.float()?))),
        TEXT => Some(Some(ColumnValue::Text(input.bytes()?))),
        _ => None,
    }
}
