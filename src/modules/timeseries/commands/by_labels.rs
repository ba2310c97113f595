//! TS.MGET, TS.QUERYINDEX and TS.QUERYLABELS. In a cluster they ask all shards.

use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Failure};

use super::answers::{Keys, LabelTexts, Newest};
use super::base::{BASE, QUERYING};
use super::filter::Filter;
use super::gathering::{self, Gathering};
use super::listing::Shown;
use super::matches::{Answer, Forbidden};
use super::matching::Search;
use super::words::{Words, error, is, require};

pub const MGET: Command = Command {
    name: "ts.mget",
    arity: -3,
    summary: "Returns the newest sample of each time series whose labels match.",
    complexity: "O(N log N) with N the series that match the narrowest filter",
    syntax: "[LATEST] [WITHLABELS | SELECTED_LABELS label [label ...]] FILTER filter [filter ...]",
    handler: mget,
    ..QUERYING
};

pub const QUERYINDEX: Command = Command {
    name: "ts.queryindex",
    arity: -2,
    summary: "Returns the keys of the time series whose labels match.",
    syntax: "filter [filter ...]",
    handler: queryindex,
    ..MGET
};

pub const QUERYLABELS: Command = Command {
    name: "ts.querylabels",
    summary: "Returns the names of the labels that time series have, or the values of one label.",
    syntax: "<LABELS | VALUES label> [FILTER filter [filter ...]]",
    handler: querylabels,
    ..QUERYINDEX
};

pub const REFRESHCLUSTER: Command = Command {
    name: "timeseries.refreshcluster",
    arity: -1,
    flags: &[Flag::ReadOnly, Flag::NoScript],
    categories: &[],
    summary: "Does nothing, since queries by labels always know the shards of the cluster.",
    handler: |call| {
        call.reply.ok();
        Ok(())
    },
    ..BASE
};

/// The form of TS.QUERYLABELS that shards are asked. It returns rows like TS.MGET, so that the asking node can leave
/// out the series that its client may not read.
const OF_EACH_SERIES: &[u8] = b"SERIES";

fn mget(call: &mut Call<'_>) -> Result<(), Failure> {
    let words = Words::of(call, "ts.mget", 1);
    let filter = words.after("FILTER").ok_or_else(|| words.arity())?;
    let (answer, filter) = (Box::new(Newest::new(Shown::parse(&words)?, true)), Filter::parse(call, filter)?);
    if !call.is_shard_query() {
        return gathering::ask(call, "TS.MGET", &words.all, Gathering(Forbidden::Refused, answer));
    }
    let mut search = Search::begin(call, filter, Forbidden::Refused)?;
    if words.has("LATEST") {
        search.add_open_buckets(call);
    }
    search.answer(call, answer)
}

fn queryindex(call: &mut Call<'_>) -> Result<(), Failure> {
    let words = Words::of(call, "ts.queryindex", 1).all;
    list(call, Box::new(Keys::default()), Filter::parse(call, &words)?, "TS.QUERYINDEX", &words)
}

/// `name` and `words` are the request for shards.
fn list(
    call: &mut Call<'_>,
    answer: Box<dyn Answer>,
    filter: Filter,
    name: &str,
    words: &[&[u8]],
) -> Result<(), Failure> {
    if !call.is_shard_query() {
        return gathering::ask(call, name, words, Gathering(Forbidden::LeftOut, answer));
    }
    Search::begin(call, filter, Forbidden::LeftOut)?.answer(call, answer)
}

fn querylabels(call: &mut Call<'_>) -> Result<(), Failure> {
    let words = Words::of(call, "ts.querylabels", 1);
    let (answer, rest): (Box<dyn Answer>, _) = match &words.all[..] {
        [form, rest @ ..] if is(form, "LABELS") => (Box::new(LabelTexts::new(None)), rest),
        [form, name, rest @ ..] if is(form, "VALUES") => (Box::new(LabelTexts::new(Some(name))), rest),
        [form] if is(form, "VALUES") => return Err(words.arity()),
        [OF_EACH_SERIES, rest @ ..] if call.is_in_cluster() && call.is_shard_query() => {
            (Box::new(Newest::new(Shown::All, false)), rest)
        }
        _ => return Err(error("unknown subtype, must be one of LABELS|VALUES")),
    };
    list(call, answer, optional_filter(call, rest)?, "TS.QUERYLABELS", &[&[OF_EACH_SERIES], rest].concat())
}

fn optional_filter(call: &Call<'_>, words: &[&[u8]]) -> Result<Filter, Failure> {
    let Some((keyword, conditions)) = words.split_first() else { return Ok(Filter::default()) };
    require(is(keyword, "FILTER"), "unknown argument, expected FILTER")?;
    require(!conditions.is_empty(), "FILTER given with no filter expressions")?;
    Filter::parse(call, conditions)
}
