//! TS.MRANGE and TS.MREVRANGE. In a cluster each shard filters and aggregates, and the asking node groups.

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::base::QUERYING;
use super::filter::Filter;
use super::gathering::{self, Gathering};
use super::groups::{Grouping, Groups};
use super::listing::{Shown, selection};
use super::matches::{Answer, Forbidden};
use super::matching::Search;
use super::range_options::{self, ReplySize};
use super::ranges::Ranges;
use super::words::{Required, Words, is, require};
use crate::aggregate::Aggregator;
use crate::read::Query;

pub const MRANGE: Command = Command {
    name: "ts.mrange",
    arity: -4,
    summary: "Returns a range of each time series whose labels match, optionally grouped by a label.",
    complexity: "O(S log S + N) with S the series that match the narrowest filter, and N the samples in their ranges",
    syntax: "from to [LATEST] [FILTER_BY_TS timestamp [timestamp ...]] [FILTER_BY_VALUE min max] \
             [WITHLABELS | SELECTED_LABELS label [label ...]] [COUNT count] [ALIGN align] \
             [AGGREGATION aggregators duration [BUCKETTIMESTAMP place] [EMPTY]] [EXCLUDEEMPTY] \
             FILTER filter [filter ...] [GROUPBY label REDUCE reducer]",
    handler: |call| mrange(call, "ts.mrange", false),
    ..QUERYING
};

pub const MREVRANGE: Command = Command {
    name: "ts.mrevrange",
    summary: "Returns a range of each time series whose labels match, newest first, optionally grouped by a label.",
    handler: |call| mrange(call, "ts.mrevrange", true),
    ..MRANGE
};

/// What TS.MRANGE asks for, beside its filter.
struct Plan {
    query: Query,
    shown: Shown,
    grouping: Option<Grouping>,
    excludes_empty: bool,
}

impl Plan {
    fn into_answer(self) -> Box<dyn Answer> {
        match self.grouping {
            Some(grouping) => Box::new(Groups::new(self.query, self.shown, grouping)),
            None => Box::new(Ranges::new(self.query, self.shown, self.excludes_empty)),
        }
    }
}

fn mrange(call: &mut Call<'_>, name: &'static str, is_reverse: bool) -> Result<(), Failure> {
    let words = Words::of(call, name, 1);
    let (plan, filter) = parse(call, &words, is_reverse)?;
    if !call.is_shard_query() {
        let words = if plan.grouping.is_some() { without_grouping(words) } else { words.all };
        return gathering::ask(call, name, &words, Gathering(Forbidden::Refused, plan.into_answer()));
    }
    let mut search = Search::begin(call, filter, Forbidden::Refused)?;
    if plan.query.shows_open {
        search.add_open_buckets(call);
    }
    // The rows of a group's series do not add up in the reply.
    let budget_bytes = if plan.grouping.is_some() { usize::MAX } else { call.budget_bytes() };
    search.limit(plan.query.clone(), ReplySize::within(budget_bytes));
    search.answer(call, plan.into_answer())
}

fn parse(call: &Call<'_>, words: &Words<'_>, is_reverse: bool) -> Result<(Plan, Filter), Failure> {
    let (filter_at, group_at) = (words.position("FILTER"), words.position("GROUPBY"));
    let options = words.part(0..filter_at.unwrap_or(words.all.len()).max(2));
    let query = range_options::parse(&options, is_reverse)?;
    let (filter_at, shown) = (filter_at.or_error("missing FILTER argument")?, Shown::parse(&options)?);
    let conditions = words.all.get(filter_at + 1..group_at.unwrap_or(words.all.len()));
    let conditions = conditions.or_error("GROUPBY should always come after filter")?;
    require(!conditions.is_empty(), "missing labels for filter argument")?;
    let (filter, excludes_empty) = (Filter::parse(call, conditions)?, options.has("EXCLUDEEMPTY"));
    require(group_at.is_none() || !excludes_empty, "EXCLUDEEMPTY is not allowed with GROUPBY")?;
    let grouping = group_at.map(|at| grouping(words, at, query.width())).transpose()?;
    Ok((Plan { query, shown, grouping, excludes_empty }, filter))
}

fn grouping(words: &Words<'_>, at: usize, width: usize) -> Result<Grouping, Failure> {
    let [_, label, keyword, reducer] = words.all[at..] else { return Err(words.arity()) };
    if !is(keyword, "REDUCE") {
        return Err(words.arity());
    }
    let reducer =
        Aggregator::named(reducer).filter(|it| !it.needs_times()).or_error("Invalid reducer type")?;
    require(width == 1, "GROUPBY is not allowed when multiple aggregators are specified")?;
    Ok(Grouping { label: label.to_vec(), reducer })
}

/// The query that gives what grouping needs: each series with all its labels.
fn without_grouping(mut words: Words<'_>) -> Vec<&[u8]> {
    words.all.truncate(words.position("GROUPBY").unwrap_or(words.all.len()));
    words.all.drain(selection(&words).unwrap_or_default());
    words.all.insert(2, b"WITHLABELS");
    words.all
}
