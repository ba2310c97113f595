//! Queries to all shards of a cluster: the rows that they send are decoded in slices, and then become one reply.

use std::task::{Poll, ready};
use std::vec::IntoIter;

use seawall_base::protocol::client::Value;
use seawall_base::work::Work;
use seawall_engine::shards::Merge;
use seawall_engine::{Call, Failure, LongRead};

use super::matches::{Answer, Finder, Forbidden, Found, LabelQuery, Matches};
use super::slices::Sliced;
use crate::read::{Input, Received, Rows, SERIES_UNITS, text_units, vec_bytes};
use crate::store::Labels;

const MALFORMED: Failure = Failure::fixed("ERR TSDB: a shard has sent a reply that is not understood");
/// The work of decoding or freeing a value.
const VALUE_UNITS: usize = 8;
/// About what a short value takes with its allocation.
const VALUE_BYTES: usize = 48;

/// Sends a request to all shards, under the command's own name. They must answer with keys, or with rows of a key, its
/// labels, and one or more samples.
pub fn ask(call: &mut Call<'_>, name: &str, words: &[&[u8]], gathering: Gathering) -> Result<(), Failure> {
    let words = [name.as_bytes()].into_iter().chain(words.iter().copied());
    call.ask_shards(words.map(<[u8]>::to_vec).collect(), gathering)
}

/// How the rows of shards become a reply.
#[derive(Debug)]
pub struct Gathering(pub Forbidden, pub Box<dyn Answer>);

impl Merge for Gathering {
    fn finish(
        self: Box<Self>,
        rows: Vec<Value>,
        may_read: &dyn Fn(&[u8]) -> bool,
    ) -> Result<Box<dyn LongRead>, Failure> {
        Ok(Box::new(Sliced(LabelQuery::new(Decoding::new(rows, self.0, may_read), self.1))))
    }
}

/// The rows that are not decoded yet.
#[derive(Debug)]
pub struct Decoding {
    rows: Vec<Value>,
    /// For each row, whether the client may read its key.
    readable: Vec<bool>,
    row_bytes: usize,
    forbidden: Forbidden,
    current: Option<Row>,
}

/// The row that is being decoded.
#[derive(Debug)]
struct Row {
    key: Box<[u8]>,
    labels: Labels,
    left: IntoIter<Value>,
    decoded: Received,
}

impl Decoding {
    pub fn new(rows: Vec<Value>, forbidden: Forbidden, may_read: &dyn Fn(&[u8]) -> bool) -> Decoding {
        let readable =
            rows.iter().map(|row| parts(row).first().and_then(Value::as_bytes).is_some_and(may_read));
        Decoding {
            readable: readable.collect(),
            row_bytes: rows.iter().map(row_bytes).sum(),
            rows,
            forbidden,
            current: None,
        }
    }

    /// False if none is left.
    fn begin_row(&mut self, work: &mut Work) -> Result<bool, Failure> {
        let Some(row) = self.rows.pop() else { return Ok(false) };
        self.row_bytes -= row_bytes(&row);
        work.spend_step(
            SERIES_UNITS + parts(&row).get(1).map_or(0, |labels| parts(labels).len() * 3 * VALUE_UNITS),
        );
        let row = self.current.insert(Row::of(row).ok_or(MALFORMED)?);
        work.spend_step(text_units(row.key.len() + row.labels.memory_bytes()));
        Ok(true)
    }
}

impl Finder for Decoding {
    fn advance(&mut self, matches: &mut Matches, work: &mut Work) -> Result<bool, Failure> {
        let Some(row) = &mut self.current else { return self.begin_row(work) };
        if let Some(sample) = row.take_sample(work) {
            decode_sample(&sample, &mut row.decoded).ok_or(MALFORMED)?;
        } else if let Some(Row { key, labels, decoded, .. }) = self.current.take()
            && self.forbidden.admits(self.readable[self.rows.len()])?
        {
            matches.insert(Found { key, labels, input: Input::Received(Box::new(decoded)) }, work);
        }
        Ok(true)
    }

    fn held_bytes(&self) -> usize {
        let current =
            self.current.as_ref().map_or(0, |row| list_bytes(row.left.as_slice()) + row.decoded.held_bytes());
        vec_bytes(&self.rows) + self.row_bytes + current
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        while self.current.as_mut().and_then(|row| row.take_sample(work)).is_some()
            || self.begin_row(work) != Ok(false)
        {
            ready!(work.check());
        }
        Poll::Ready(())
    }
}

impl Row {
    /// TS.MGET has one sample in place of a list.
    fn of(row: Value) -> Option<Row> {
        let [key, labels, samples] = match row {
            Value::Array(parts) => parts.try_into().ok()?,
            key => [key, Value::Array(Vec::new()), Value::Array(Vec::new())],
        };
        let Value::Array(samples) = samples else { return None };
        let is_one = matches!(samples.first(), Some(Value::Integer(_)));
        Some(Row {
            key: key.as_bytes()?.into(),
            labels: Labels::new(labels.as_values()?.iter().filter_map(decode_label)),
            left: if is_one { vec![Value::Array(samples)] } else { samples }.into_iter(),
            decoded: Received::default(),
        })
    }

    fn take_sample(&mut self, work: &mut Work) -> Option<Value> {
        self.left.next().inspect(|sample| work.spend(1 + parts(sample).len() * VALUE_UNITS))
    }
}

/// The elements of an array, or any other value alone.
fn parts(value: &Value) -> &[Value] {
    value.as_values().unwrap_or(std::slice::from_ref(value))
}

fn row_bytes(row: &Value) -> usize {
    parts(row).iter().map(|part| list_bytes(parts(part))).sum()
}

/// An estimate from the first element.
fn list_bytes(list: &[Value]) -> usize {
    let bytes = |value: &Value| VALUE_BYTES + value.as_bytes().map_or(0, <[u8]>::len);
    list.first()
        .map_or(0, |first| list.len() * (size_of::<Value>() + parts(first).iter().map(bytes).sum::<usize>()))
}

/// `None` for a selected label that the series lacks.
fn decode_label(pair: &Value) -> Option<(&[u8], &[u8])> {
    let [name, value] = pair.as_values()? else { return None };
    name.as_bytes().zip(value.as_bytes())
}

fn decode_sample(sample: &Value, rows: &mut Received) -> Option<()> {
    let (time, values) = sample.as_values()?.split_first()?;
    let number = |value: &Value| std::str::from_utf8(value.as_bytes()?).ok()?.parse().ok();
    rows.push(time.as_integer()?.try_into().ok()?, values.iter().map(number))
}
