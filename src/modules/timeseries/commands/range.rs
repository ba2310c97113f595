//! TS.RANGE and TS.REVRANGE, and TS.NRANGE and TS.NREVRANGE for several keys.

use std::rc::Rc;
use std::task::{Poll, ready};

use seawall_base::protocol::reply::Reply;
use seawall_base::text::number::parse_i64;
use seawall_base::work::Work;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use super::base::{self, READING};
use super::links::{self, OpenBuckets};
use super::range_options::{self, ReplySize};
use super::slices::{Sliced, Writer};
use super::table::Table;
use super::words::{Required, Words, non_negative, require};
use crate::aggregate::Aggregator;
use crate::read::{Input, Merging, Query, RowCounts, View, dismantle_each, dismantle_samples, vec_bytes};

/// What TS.NRANGE holds for a key at least, while it reads.
const COLUMN_BYTES: usize = 256;

pub const RANGE: Command = Command {
    name: "ts.range",
    arity: -4,
    summary: "Returns the samples between two timestamps, optionally filtered and aggregated.",
    complexity: "O(log C + N) with C the chunks and N the samples in the range",
    syntax: "key from to [LATEST] [FILTER_BY_TS timestamp [timestamp ...]] [FILTER_BY_VALUE min max] [COUNT count] \
             [ALIGN align] [AGGREGATION aggregators duration [BUCKETTIMESTAMP place] [EMPTY]]",
    handler: |call| range(call, "ts.range", false),
    ..READING
};

pub const REVRANGE: Command = Command {
    name: "ts.revrange",
    summary: "Returns the samples between two timestamps, newest first, optionally filtered and aggregated.",
    handler: |call| range(call, "ts.revrange", true),
    ..RANGE
};

pub const NRANGE: Command = Command {
    name: "ts.nrange",
    arity: -5,
    flags: &[Flag::ReadOnly, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 1, &[RO, ACCESS])],
    summary: "Returns a range of several time series, with one row for each timestamp.",
    complexity: "O(K * N) with K the keys and N the timestamps in the range",
    syntax: "numkeys key [key ...] from to [LATEST] [FILTER_BY_TS timestamp [timestamp ...]] [FILTER_BY_VALUE min max] \
             [COUNT count] [ALIGN align] \
             [AGGREGATION aggregators [aggregators ...] duration [BUCKETTIMESTAMP place] [EMPTY]]",
    handler: |call| nrange(call, "ts.nrange", false),
    ..READING
};

pub const NREVRANGE: Command = Command {
    name: "ts.nrevrange",
    summary: "Returns a range of several time series, with one row for each timestamp, newest first.",
    handler: |call| nrange(call, "ts.nrevrange", true),
    ..NRANGE
};

fn range(call: &mut Call<'_>, name: &'static str, is_reverse: bool) -> Result<(), Failure> {
    let words = Words::of(call, name, 2);
    let (mut view, query) = (base::view(call, 1)?, range_options::parse(&words, is_reverse)?);
    if query.shows_open {
        view.show_open(links::open_bucket(call, call.arg(1)));
    }
    ReplySize::within(call.budget_bytes()).add(query.row_counts(&view), query.width())?;
    call.read_in_slices(Sliced(Table::of_series(Input::Local(view), &query)));
    Ok(())
}

fn nrange(call: &mut Call<'_>, name: &'static str, is_reverse: bool) -> Result<(), Failure> {
    let keys =
        non_negative(call.arg(1)).filter(|keys| *keys > 0).or_error("numkeys must be a positive integer")?;
    if keys > call.len() as u64 - 4 {
        return Err(Failure::arity(name));
    }
    let (keys, mut words) = (keys as usize, Words::of(call, name, 2 + keys as usize));
    base::check_budget(call, keys * COLUMN_BYTES)?;
    let (lists, query) = (take_aggregators(&mut words, keys)?, range_options::parse(&words, is_reverse)?);
    let views = views(call, keys, query.shows_open)?;
    let width = lists.iter().map(|list| list.len()).sum::<usize>().max(keys);
    ReplySize::within(call.budget_bytes()).add(merged_counts(&views, &query), width.max(query.width()))?;
    call.read_in_slices(Sliced(Columns::new(views, lists, query)));
    Ok(())
}

fn views(call: &mut Call<'_>, keys: usize, shows_open: bool) -> Result<Vec<View>, Failure> {
    let (mut views, mut buckets) = (Vec::with_capacity(keys), OpenBuckets::default());
    for index in 2..2 + keys {
        let mut view = base::view(call, index)?;
        if shows_open {
            view.show_open(buckets.of(call, call.arg(index)));
        }
        views.push(view);
    }
    Ok(views)
}

/// Each row that EMPTY makes of one series has a value for all of them.
fn merged_counts(views: &[View], query: &Query) -> RowCounts {
    views.iter().map(|view| query.row_counts(view)).fold(RowCounts::default(), |all, one| RowCounts {
        least: all.least.max(one.least),
        filled: all.filled.saturating_add(one.filled.saturating_mul(views.len() as u64)),
    })
}

/// The reply of TS.NRANGE.
#[derive(Debug)]
struct Columns {
    /// The series that the table does not have yet, the first last.
    views: Vec<View>,
    /// Their aggregators, if they are not those of the query.
    lists: Vec<Rc<[Aggregator]>>,
    query: Query,
    table: Table<Merging>,
}

impl Columns {
    fn new(mut views: Vec<View>, mut lists: Vec<Rc<[Aggregator]>>, query: Query) -> Columns {
        views.reverse();
        lists.reverse();
        let table = Table::new(Box::new(Merging::new(None, query.is_reverse)), query.rows_max, true);
        Columns { views, lists, query, table }
    }
}

impl Writer for Columns {
    fn write(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        while let Some(view) = self.views.pop() {
            if let Some((aggregation, list)) = self.query.aggregation.as_mut().zip(self.lists.pop()) {
                aggregation.aggregators = list;
            }
            self.table.rows.push(Input::Local(view).rows(&self.query), self.query.width(), work);
            ready!(work.check());
        }
        self.table.write(work, reply)
    }

    fn held_bytes(&self) -> usize {
        vec_bytes(&self.views) + vec_bytes(&self.lists) + self.table.held_bytes()
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        ready!(dismantle_each(&mut self.views, work, |view, work| dismantle_samples(
            &mut view.samples,
            work
        )));
        ready!(dismantle_each(&mut self.lists, work, |_, _| Poll::Ready(())));
        self.table.dismantle(work)
    }
}

/// Reads a list of aggregators for each key, and leaves only the first among the words.
fn take_aggregators(words: &mut Words<'_>, keys: usize) -> Result<Vec<Rc<[Aggregator]>>, Failure> {
    let Some(at) = words.position("AGGREGATION").filter(|_| keys > 1) else { return Ok(Vec::new()) };
    let lists = words.all[at + 1..].iter().take_while(|word| parse_i64(word).is_none()).take(keys + 1);
    let lists = lists.map(|list| range_options::aggregators(list)).collect::<Result<Vec<_>, _>>()?;
    require(lists.len() == keys, "the number of AGGREGATION arguments must be equal to numkeys")?;
    words.all.drain(at + 2..=at + keys);
    Ok(lists)
}
