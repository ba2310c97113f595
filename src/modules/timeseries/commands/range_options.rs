//! The range and the options of TS.RANGE and the commands like it.

use std::rc::Rc;

use seawall_base::text::float::parse_f64;
use seawall_base::text::number::parse_i64;
use seawall_engine::Failure;

use super::table::least_bytes;
use super::words::{Required, Words, error, is, non_negative, require, times, unparsed};
use crate::aggregate::{Aggregator, Grid};
use crate::read::{Aggregation, BucketTime, Query, RowCounts, SampleFilter};

const AGGREGATORS_MAX: usize = 16;
/// Two samples can be any number of buckets apart.
const FILLED_ROWS_MAX: u64 = 10_000_000;

/// The words begin with the two ends of the range.
pub fn parse(words: &Words<'_>, is_reverse: bool) -> Result<Query, Failure> {
    let [from, to] = *words.all.first_chunk().ok_or_else(|| words.arity())?;
    let (times, rows_max, mut aggregation) = (times(from, to)?, count(words)?, aggregation(words)?);
    if let Some(word) = words.value("ALIGN")? {
        let align_ms = alignment(word, from, to);
        aggregation.as_mut().or_error("ALIGN parameter can only be used with AGGREGATION")?.grid.align_ms =
            align_ms?;
    }
    let values = words.after("FILTER_BY_VALUE").map(value_filter).transpose()?;
    let filter = SampleFilter { values, times: words.after("FILTER_BY_TS").map(time_filter).transpose()? };
    Ok(Query { times, is_reverse, shows_open: words.has("LATEST"), filter, aggregation, rows_max })
}

/// What is known of a reply before a row is read.
#[derive(Debug)]
pub struct ReplySize {
    filled_rows: u64,
    free_bytes: usize,
}

impl ReplySize {
    pub fn within(budget_bytes: usize) -> ReplySize {
        ReplySize { filled_rows: 0, free_bytes: budget_bytes }
    }

    /// Adds a table. Fails if EMPTY would make too many rows, or the reply certainly exceeds the budget.
    pub fn add(&mut self, rows: RowCounts, width: usize) -> Result<(), Failure> {
        let text = "EMPTY would give more than 10000000 rows: use COUNT, a shorter range or longer buckets";
        self.filled_rows = self.filled_rows.saturating_add(rows.filled);
        require(self.filled_rows <= FILLED_ROWS_MAX, text)?;
        self.free_bytes =
            self.free_bytes.checked_sub(least_bytes(rows.least, width)).ok_or(Failure::OVER_BUDGET)?;
        Ok(())
    }
}

/// `count` is also an aggregator.
fn count(words: &Words<'_>) -> Result<usize, Failure> {
    let aggregator = words.position("AGGREGATION").map(|at| at + 1);
    let is_keyword = |at: &usize| is(words.all[*at], "COUNT") && Some(*at) != aggregator;
    let Some(at) = (0..words.all.len()).find(is_keyword) else { return Ok(usize::MAX) };
    let count = parse_i64(words.all.get(at + 1).or_error("COUNT argument is missing")?);
    let count = count.ok_or_else(|| unparsed("COUNT"))?;
    usize::try_from(count).ok().filter(|count| *count > 0).or_error("Invalid COUNT value")
}

pub fn aggregators(list: &[u8]) -> Result<Rc<[Aggregator]>, Failure> {
    let parse = |(index, name): (usize, &[u8])| {
        require(!name.is_empty(), "Empty aggregation type in list")?;
        require(index < AGGREGATORS_MAX, "Too many aggregation types")?;
        Aggregator::named(name).or_error("Unknown aggregation type")
    };
    list.split(|byte| *byte == b',').enumerate().map(parse).collect()
}

/// Reads the words after AGGREGATION.
pub fn aggregators_and_duration(words: &[&[u8]]) -> Result<(Rc<[Aggregator]>, u64), Failure> {
    let parsed = words.first_chunk().and_then(|[list, duration]| Some((*list, parse_i64(duration)?)));
    let (list, duration_ms) = parsed.ok_or_else(|| unparsed("AGGREGATION"))?;
    let aggregators = aggregators(list)?;
    require(duration_ms > 0, "bucketDuration must be greater than zero")?;
    Ok((aggregators, duration_ms as u64))
}

fn aggregation(words: &Words<'_>) -> Result<Option<Aggregation>, Failure> {
    let Some(at) = words.position("AGGREGATION") else { return Ok(None) };
    let (aggregators, duration_ms) = aggregators_and_duration(&words.all[at + 1..])?;
    let is_placed =
        |keyword, other| words.position(keyword).is_none_or(|it| it == at + 3 || it == at + other);
    require(is_placed("EMPTY", 5), "EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag")?;
    let text = "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag";
    require(is_placed("BUCKETTIMESTAMP", 4), text)?;
    let bucket_time = bucket_time(words.value("BUCKETTIMESTAMP")?.unwrap_or(b"-"))?;
    let grid = Grid { duration_ms, align_ms: 0 };
    Ok(Some(Aggregation { aggregators, grid, bucket_time, fills_gaps: words.has("EMPTY") }))
}

fn bucket_time(word: &[u8]) -> Result<BucketTime, Failure> {
    match &word.to_ascii_lowercase()[..] {
        b"-" | b"start" | b"low" => Ok(BucketTime::Start),
        b"~" | b"mid" => Ok(BucketTime::Middle),
        b"+" | b"end" | b"high" => Ok(BucketTime::End),
        _ => Err(error("unknown BUCKETTIMESTAMP parameter")),
    }
}

fn alignment(word: &[u8], from: &[u8], to: &[u8]) -> Result<u64, Failure> {
    match &word.to_ascii_lowercase()[..] {
        b"-" | b"start" => {
            non_negative(from).or_error("start alignment can only be used with explicit start timestamp")
        }
        b"+" | b"end" => {
            non_negative(to).or_error("end alignment can only be used with explicit end timestamp")
        }
        _ => non_negative(word).or_error("unknown ALIGN parameter"),
    }
}

fn value_filter(words: &[&[u8]]) -> Result<(f64, f64), Failure> {
    let [least, greatest] =
        words.first_chunk().or_error("FILTER_BY_VALUE one or more arguments are missing")?;
    Ok((
        parse_f64(least).or_error("Couldn't parse MIN")?,
        parse_f64(greatest).or_error("Couldn't parse MAX")?,
    ))
}

fn time_filter(words: &[&[u8]]) -> Result<Rc<[u64]>, Failure> {
    let mut times: Vec<u64> = words.iter().map_while(|word| non_negative(word)).collect();
    require(!times.is_empty(), "FILTER_BY_TS one or more arguments are missing")?;
    times.sort_unstable();
    Ok(times.into())
}
