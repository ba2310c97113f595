//! TS.READ: the samples from a timestamp on. It can wait for them.
//!
//! A blocked client is served by running its request again, so `+` and `$` are replaced first by their timestamps.

use std::time::Duration;

use seawall_base::protocol::reply::Reply;
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::text::number::parse_u64;
use seawall_data::types::module::ModuleRef;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure, LongRead, Nothing, Wait};

use super::base::{self, READING};
use super::range_options::ReplySize;
use super::slices::Sliced;
use super::table::Table;
use super::words::{is, non_negative};
use crate::read::{Input, Query, View};
use crate::sample::{Sample, TIME_END};
use crate::store::Series;

pub const READ: Command = Command {
    name: "ts.read",
    arity: -3,
    tips: &["dont_cache"],
    summary: "Returns the samples from a timestamp on, optionally waiting for new ones.",
    complexity: "O(log C + N) with C the chunks and N the samples returned",
    syntax: "key timestamp [BLOCK milliseconds min-count] [MAX_COUNT max-count]",
    handler: read,
    ..READING
};

const BAD_TIME: Failure = Failure::fixed("TSDB: invalid timestamp");
const BAD_TIMEOUT: Failure = Failure::fixed("TSDB: BLOCK milliseconds must be a non-negative integer");
const BAD_MIN: Failure = Failure::fixed("TSDB: BLOCK min_count must be a positive integer");
const BAD_MAX: Failure = Failure::fixed("TSDB: MAX_COUNT must be a positive integer");
const MIN_ABOVE_MAX: Failure = Failure::fixed("TSDB: BLOCK min_count must be <= MAX_COUNT");
const NESTED: Failure = Failure::fixed(
    "TSDB: blocking TS.READ (with BLOCK) is not allowed inside MULTI, EVAL, or a deny-blocking context",
);
const TOO_MANY: Failure = Failure::fixed(
    "ERR TSDB: a TS.READ that has waited can return at most 100000 samples: use MAX_COUNT, or read without BLOCK",
);
/// A client that has been blocked cannot go on in slices.
const WAITED_SAMPLES_MAX: usize = 100_000;
/// Longer timeouts count as none, so that no deadline overflows.
const TIMEOUT_MS_MAX: u64 = 1 << 42;

struct Options {
    timeout: Option<Duration>,
    /// 0 without BLOCK.
    count_min: usize,
    count_max: usize,
}

impl Options {
    fn parse(request: Request<'_>) -> Result<Options, Failure> {
        let (block, max) = match request.iter_from(3).collect::<Vec<_>>()[..] {
            [] => (None, None),
            [m, max] if is(m, "MAX_COUNT") => (None, Some(max)),
            [b, ms, min] if is(b, "BLOCK") => (Some((ms, min)), None),
            [b, ms, min, m, max] | [m, max, b, ms, min] if is(b, "BLOCK") && is(m, "MAX_COUNT") => {
                (Some((ms, min)), Some(max))
            }
            _ => return Err(Failure::arity("ts.read")),
        };
        let positive = |word| non_negative(word).filter(|count| *count > 0).map(|count| count as usize);
        let ms = block.map_or(Some(0), |(ms, _)| non_negative(ms)).ok_or(BAD_TIMEOUT)?;
        let count_min = block.map_or(Some(0), |(_, min)| positive(min)).ok_or(BAD_MIN)?;
        let count_max = max.map_or(Some(usize::MAX), positive).ok_or(BAD_MAX)?;
        let timeout = (1..=TIMEOUT_MS_MAX).contains(&ms).then(|| Duration::from_millis(ms));
        (count_min <= count_max).then_some(Options { timeout, count_min, count_max }).ok_or(MIN_ABOVE_MAX)
    }

    fn query(&self, from: u64) -> Query {
        Query { rows_max: self.count_max, ..Query::of_times(from..TIME_END) }
    }

    fn is_satisfied(&self, view: Option<&View>, from: u64) -> bool {
        self.count_min == 0
            || view.is_some_and(|view| view.samples.has_since(from.max(view.oldest), self.count_min))
    }
}

fn first_time(word: &[u8], last: Option<Sample>) -> Result<u64, Failure> {
    match word {
        b"-" => Ok(0),
        b"+" => Ok(last.map_or(0, |last| last.time)),
        b"$" => Ok(last.map_or(0, |last| last.time + 1)),
        _ => parse_u64(word).filter(|time| *time <= TIME_END).ok_or(BAD_TIME),
    }
}

fn read(call: &mut Call<'_>) -> Result<(), Failure> {
    let (options, key) = (Options::parse(call.request)?, base::readable(call, 1)?);
    first_time(call.arg(2), None)?;
    let view = call.read_as::<Series>(&key)?.0.map(View::of);
    let from = first_time(call.arg(2), view.as_ref().and_then(|view| view.samples.last()))?;
    let is_deleted = view.is_none() && call.is_retried();
    if !is_deleted && !options.is_satisfied(view.as_ref(), from) {
        return block(call, &options, from);
    }
    match view {
        None => call.reply.array(0),
        Some(view) if call.is_retried() => write_whole(view, &options.query(from), &mut call.reply)?,
        Some(view) => {
            let query = options.query(from);
            ReplySize::within(call.budget_bytes()).add(query.row_counts(&view), 1)?;
            call.read_in_slices(Sliced(Table::of_series(Input::Local(view), &query)));
        }
    }
    Ok(())
}

fn block(call: &mut Call<'_>, options: &Options, from: u64) -> Result<(), Failure> {
    if !call.may_block() {
        return Err(NESTED);
    }
    let from = from.to_string();
    let words = [call.arg(0), call.arg(1), from.as_bytes()].into_iter().chain(call.request.iter_from(3));
    let (keys, request) = (vec![call.arg(1).to_vec()], Some(words.collect::<OwnedRequest>()));
    let on_timeout = Nothing::Partial(write_available);
    call.block(Wait { keys, timeout: options.timeout, on_timeout, request, wants_loss: true });
    Ok(())
}

fn write_available(request: Request<'_>, value: Option<ModuleRef<'_>>, reply: &mut Reply<'_>) {
    match (value.and_then(ModuleRef::whole), Options::parse(request), first_time(request.arg(2), None)) {
        (Some(series), Ok(options), Ok(from)) => write_whole(View::of(series), &options.query(from), reply)
            .unwrap_or_else(|failure| reply.error(failure.text())),
        _ => reply.array(0),
    }
}

fn write_whole(view: View, query: &Query, reply: &mut Reply<'_>) -> Result<(), Failure> {
    let from = query.times.start.max(view.oldest);
    if query.rows_max > WAITED_SAMPLES_MAX && view.samples.has_since(from, WAITED_SAMPLES_MAX + 1) {
        return Err(TOO_MANY);
    }
    let mut table = Sliced(Table::of_series(Input::Local(view), query));
    while !table.step(reply) {}
    Ok(())
}
