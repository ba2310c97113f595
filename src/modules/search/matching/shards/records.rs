//! What a shard answers: chunks of rows, and then a summary.

use seawall_search_aggregate::Value;
use seawall_search_index::Statistics;
use seawall_search_query::document::ColumnValue;

use super::values::{Forms, read_scalar, read_value, write_scalar, write_value};
use crate::matching::ordering::sort_value;
use crate::matching::report::Report;
use crate::matching::selection::Row;
use crate::wire::{Reader, Writer};

/// The most terms whose statistics shards exchange. They are encoded within one slice.
pub const TERMS_MAX: usize = 50_000;

#[derive(Default, Debug)]
pub struct Summary {
    pub total: usize,
    pub is_backfilling: bool,
    pub is_moving_slots: bool,
    pub statistics: Statistics,
    /// For FT.PROFILE, one for each shard. Only a shard that was asked for it appends its own.
    pub profiles: Vec<Report>,
}

impl Summary {
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Writer::default();
        out.count(self.total);
        out.flags([self.is_backfilling, self.is_moving_slots]);
        write_statistics(&mut out, &self.statistics);
        self.profiles.iter().for_each(|it| out.bytes(&it.0));
        out.0
    }

    /// Adds that of a shard. With a name for the shard it keeps a profile, which is empty from the first release.
    pub fn add(&mut self, encoded: &[u8], shard: Option<&str>) -> Option<()> {
        let input = &mut Reader(encoded);
        self.total = self.total.checked_add(input.count()?)?;
        let [is_backfilling, is_moving_slots] = input.flags()?;
        self.is_backfilling |= is_backfilling;
        self.is_moving_slots |= is_moving_slots;
        add_statistics(input, &mut self.statistics)?;
        let Some(shard) = shard else { return Some(()) };
        let profile = input.owned().map_or_else(|| Report::map(Vec::new()), Report);
        profile.with_first_entry("Shard", Report::text(shard)).map(|it| self.profiles.push(it))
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

pub fn write_record(out: &mut Writer, row: &Row, sort_key_and_distance: [Option<Value>; 2], forms: Forms) {
    out.bytes(&row.key);
    out.float(row.score);
    sort_key_and_distance.iter().for_each(|it| write_scalar(out, it.as_ref().and_then(sort_value), forms));
    let mut contents = Writer::default();
    contents.list(&row.values, |out, value| out.list(value, |out, it| write_value(out, it, forms)));
    contents.list(&row.whole, |out, (name, value)| {
        out.bytes(name);
        write_value(out, value, forms);
    });
    row.explanation.iter().for_each(|it| contents.bytes(&it.0));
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
        let (key, explanation) = (self.key.to_vec(), input.owned().map(Report));
        (values.len() == fields).then_some(Row { key, score: self.score, values, whole, explanation })
    }
}
