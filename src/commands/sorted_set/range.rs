//! ZRANGE and its variants, ZRANGESTORE, and the commands that count or remove a range.

use std::ops::Range;

use seawall_data::keyspace::{SortedSet, SortedSetRef};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, OW, RO, RW, UPDATE};
use seawall_engine::{Call, Failure};

use super::bounds::{Bounds, By};
use super::changes::RemovedMembers;
use super::changes::{propagate_ranks, removed, store};
use super::limits::limits_of;
use super::reply::answer_elements;

const BASE: Command = Command {
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    complexity: "O(log N + M) with M elements in the range",
    ..Command::DEFAULT
};

pub(super) const ZRANGE: Command = Command {
    name: "zrange",
    arity: -4,
    since: "1.2.0",
    summary: "Returns a range of a sorted set by rank, score or member.",
    syntax: "key start:string stop:string [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
    handler: |call| range(call, Query { from: 1, ..Query::ANY }),
    ..BASE
};

pub(super) const ZREVRANGE: Command = Command {
    name: "zrevrange",
    arity: -4,
    since: "1.2.0",
    summary: "Returns the members in a range of ranks, highest score first.",
    syntax: "key start stop [WITHSCORES]",
    handler: |call| range(call, Query { by: Some(By::Rank), reverse: Some(true), ..Query::ANY }),
    ..BASE
};

pub(super) const ZRANGEBYSCORE: Command = Command {
    name: "zrangebyscore",
    arity: -4,
    since: "1.0.5",
    summary: "Returns the members in a range of scores, lowest first.",
    syntax: "key min:double max:double [WITHSCORES] [LIMIT offset count]",
    handler: |call| range(call, Query { by: Some(By::Score), reverse: Some(false), ..Query::ANY }),
    ..BASE
};

pub(super) const ZREVRANGEBYSCORE: Command = Command {
    name: "zrevrangebyscore",
    arity: -4,
    since: "2.2.0",
    summary: "Returns the members in a range of scores, highest first.",
    syntax: "key max:double min:double [WITHSCORES] [LIMIT offset count]",
    handler: |call| range(call, Query { by: Some(By::Score), reverse: Some(true), ..Query::ANY }),
    ..BASE
};

pub(super) const ZRANGEBYLEX: Command = Command {
    name: "zrangebylex",
    arity: -4,
    since: "2.8.9",
    summary: "Returns the members in a lexicographical range, if all scores are equal.",
    syntax: "key min max [LIMIT offset count]",
    handler: |call| range(call, Query { by: Some(By::Member), reverse: Some(false), ..Query::ANY }),
    ..BASE
};

pub(super) const ZREVRANGEBYLEX: Command = Command {
    name: "zrevrangebylex",
    arity: -4,
    since: "2.8.9",
    summary: "Returns the members in a lexicographical range in reverse order, if all scores are equal.",
    syntax: "key max min [LIMIT offset count]",
    handler: |call| range(call, Query { by: Some(By::Member), reverse: Some(true), ..Query::ANY }),
    ..BASE
};

pub(super) const ZRANGESTORE: Command = Command {
    name: "zrangestore",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[OW, UPDATE]), KeySpec::one(2, &[RO, ACCESS])],
    since: "6.2.0",
    summary: "Stores a range of a sorted set in another key.",
    syntax: "dst:key src:key min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
    handler: zrangestore,
    ..BASE
};

/// What the name of a command already determines. `None` means that an option decides.
#[derive(Clone, Copy)]
struct Query {
    /// The index of the argument with the source key.
    from: usize,
    by: Option<By>,
    reverse: Option<bool>,
}

impl Query {
    const ANY: Query = Query { from: 1, by: None, reverse: None };
}

/// The elements that a request selects.
#[derive(Clone, Copy)]
struct Selection<'a> {
    bounds: Bounds<'a>,
    reverse: bool,
    offset: i64,
    /// LIMIT's maximum number of elements. If it is negative there is no limit.
    count: i64,
    with_scores: bool,
}

/// The options of a request, as far as they have been parsed.
struct Options {
    by: Option<By>,
    reverse: Option<bool>,
    limit: (i64, i64),
    with_scores: bool,
}

impl Options {
    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(&mut self, call: &Call<'_>, i: usize, query: Query) -> Result<usize, Failure> {
        let left = call.len() - i - 1;
        if query.from == 1 && call.arg_is(i, "withscores") {
            self.with_scores = true;
        } else if call.arg_is(i, "limit") && left >= 2 {
            self.limit = (call.integer(i + 1)?, call.integer(i + 2)?);
            return Ok(3);
        } else if self.reverse.is_none() && call.arg_is(i, "rev") {
            self.reverse = Some(true);
        } else if self.by.is_none() && call.arg_is(i, "bylex") {
            self.by = Some(By::Member);
        } else if self.by.is_none() && call.arg_is(i, "byscore") {
            self.by = Some(By::Score);
        } else {
            return Err(Failure::SYNTAX);
        }
        Ok(1)
    }
}

impl<'a> Selection<'a> {
    fn parse(call: &Call<'a>, query: Query) -> Result<Selection<'a>, Failure> {
        let mut options =
            Options { by: query.by, reverse: query.reverse, limit: (0, -1), with_scores: false };
        let (first, mut i) = (query.from + 1, query.from + 3);
        while i < call.len() {
            i += options.take(call, i, query)?;
        }
        let by = options.by.unwrap_or(By::Rank);
        // As in Redis, a LIMIT with the count -1 is accepted here, because it limits nothing.
        if by == By::Rank && options.limit.1 != -1 {
            return Err(Failure::fixed(
                "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
            ));
        }
        if by == By::Member && options.with_scores {
            return Err(Failure::fixed(
                "ERR syntax error, WITHSCORES not supported in combination with BYLEX",
            ));
        }
        let reverse = options.reverse.unwrap_or(false);
        let (low, high) = if reverse && by != By::Rank { (first + 1, first) } else { (first, first + 1) };
        let bounds = Bounds::parse(call, by, low, high)?;
        let (offset, count) = options.limit;
        Ok(Selection { bounds, reverse, offset, count, with_scores: options.with_scores })
    }

    /// The ranks of the selected elements.
    fn ranks(&self, set: SortedSetRef<'_>) -> Range<usize> {
        let range = self.bounds.ranks_directed(set, self.reverse);
        // As in Redis, a negative offset skips all elements.
        let skipped = usize::try_from(self.offset).unwrap_or(usize::MAX).min(range.len());
        let count = usize::try_from(self.count).unwrap_or(usize::MAX).min(range.len() - skipped);
        if self.reverse {
            let end = range.end - skipped;
            end - count..end
        } else {
            let start = range.start + skipped;
            start..start + count
        }
    }
}

fn range(call: &mut Call<'_>, query: Query) -> Result<(), Failure> {
    let selection = Selection::parse(call, query)?;
    let key = call.key(query.from);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    match set {
        Some(set) => {
            let elements = set.elements(selection.ranks(set), selection.reverse);
            answer_elements(reply, elements, selection.with_scores);
        }
        None => reply.array(0),
    }
    Ok(())
}

fn zrangestore(call: &mut Call<'_>) -> Result<(), Failure> {
    let selection = Selection::parse(call, Query { from: 2, ..Query::ANY })?;
    let (key, limits) = (call.key(2), limits_of(call));
    let (set, _) = call.read_as::<SortedSet>(&key)?;
    let undefined = set.filter(|set| !selection.bounds.is_defined(*set)).map(|set| selection.ranks(set));
    let mut stored = SortedSet::default();
    if let Some(set) = set {
        let elements = set.elements(selection.ranks(set), selection.reverse);
        stored.expect(elements.len(), &limits);
        let mut digits = itoa::Buffer::new();
        for element in elements {
            stored.set(element.member.text(&mut digits), element.score, &limits);
        }
    }
    let (destination, changes) = (call.key(1), call.engine.changes);
    store(call, &destination, stored, "zrangestore");
    if let Some(ranks) = undefined.filter(|_| call.engine.changes != changes) {
        propagate_ranks(call, &[b"ZRANGESTORE", destination.bytes, key.bytes], ranks);
    }
    Ok(())
}

pub(super) const ZCOUNT: Command = Command {
    name: "zcount",
    arity: 4,
    flags: &[Flag::ReadOnly, Flag::Fast],
    since: "2.0.0",
    summary: "Returns the number of members in a range of scores.",
    complexity: "O(log N)",
    syntax: "key min:double max:double",
    handler: |call| count(call, By::Score),
    ..BASE
};

pub(super) const ZLEXCOUNT: Command = Command {
    name: "zlexcount",
    arity: 4,
    flags: &[Flag::ReadOnly, Flag::Fast],
    since: "2.8.9",
    summary: "Returns the number of members in a lexicographical range, if all scores are equal.",
    complexity: "O(log N)",
    syntax: "key min max",
    handler: |call| count(call, By::Member),
    ..BASE
};

fn count(call: &mut Call<'_>, by: By) -> Result<(), Failure> {
    let (bounds, key) = (Bounds::parse(call, by, 2, 3)?, call.key(1));
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    reply.integer(set.map_or(0, |set| bounds.ranks(set).len()) as i64);
    Ok(())
}

const REMOVE: Command = Command {
    arity: 4,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    complexity: "O(M log N) with M removed members",
    ..BASE
};

pub(super) const ZREMRANGEBYRANK: Command = Command {
    name: "zremrangebyrank",
    since: "2.0.0",
    summary: "Removes the members in a range of ranks.",
    syntax: "key start stop",
    handler: |call| remove(call, By::Rank, "zremrangebyrank"),
    ..REMOVE
};

pub(super) const ZREMRANGEBYSCORE: Command = Command {
    name: "zremrangebyscore",
    since: "1.2.0",
    summary: "Removes the members in a range of scores.",
    syntax: "key min:double max:double",
    handler: |call| remove(call, By::Score, "zremrangebyscore"),
    ..REMOVE
};

pub(super) const ZREMRANGEBYLEX: Command = Command {
    name: "zremrangebylex",
    since: "2.8.9",
    summary: "Removes the members in a lexicographical range, if all scores are equal.",
    syntax: "key min max",
    handler: |call| remove(call, By::Member, "zremrangebylex"),
    ..REMOVE
};

fn remove(call: &mut Call<'_>, by: By, event: &'static str) -> Result<(), Failure> {
    let (bounds, key) = (Bounds::parse(call, by, 2, 3)?, call.key(1));
    let mut undefined = None;
    let mut members = RemovedMembers::new(call);
    let edited = call.edit::<SortedSet, _>(&key, |set, _| {
        let view = seawall_data::types::Payload::view(set);
        let ranks = bounds.ranks(view);
        let count = ranks.len();
        undefined = (count > 0 && !bounds.is_defined(view)).then(|| ranks.clone());
        members.remove(set, ranks);
        count
    })?;
    members.record(call, &key);
    let count = edited.map_or(0, |edited| edited.result);
    removed(call, &key, event, edited);
    if let Some(ranks) = undefined {
        propagate_ranks(call, &[b"ZREMRANGEBYRANK", key.bytes], ranks);
    }
    call.reply.integer(count as i64);
    Ok(())
}
