//! ZUNION, ZINTER, ZDIFF, their variants that store the result, and ZINTERCARD.
//!
//! A source may also be a plain set, in which every score counts as 1. Scores are multiplied by their weight
//! and then added (or the smallest or largest is taken). As in Redis, the smallest source comes first.
//! Floating-point sums depend on the order, so this makes them equal to the last bit.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use seawall_base::text::number::parse_i64;
use seawall_base::text::parse_f64;
use seawall_data::keyspace::set::Live;
use seawall_data::keyspace::{Item, ObjectRef, SortedSet, SortedSetRef, Value, View};
use seawall_data::types::sorted_set::{Element, Limits};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, OW, RO, UPDATE};
use seawall_engine::{Call, Failure};

use super::changes::{propagate_elements, store};
use super::limits::limits_of;
use super::reply::answer_elements;

const BASE: Command = Command {
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    arity: -3,
    flags: &[Flag::ReadOnly, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 1, &[RO, ACCESS])],
    since: "6.2.0",
    complexity: "O(N log N) with all elements of the sets",
    ..Command::DEFAULT
};

const STORE: Command = Command {
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom, Flag::MovableKeys],
    keys: &[KeySpec::one(1, &[OW, UPDATE]), KeySpec::counted(2, 1, &[RO, ACCESS])],
    ..BASE
};

pub(super) const ZUNION: Command = Command {
    name: "zunion",
    summary: "Returns the union of sorted sets.",
    syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
    handler: |call| answer(call, Operation::Union, "zunion"),
    ..BASE
};

pub(super) const ZINTER: Command = Command {
    name: "zinter",
    summary: "Returns the intersection of sorted sets.",
    syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>] [WITHSCORES]",
    handler: |call| answer(call, Operation::Intersection, "zinter"),
    ..BASE
};

pub(super) const ZDIFF: Command = Command {
    name: "zdiff",
    summary: "Returns the members of the first sorted set that are in none of the others.",
    syntax: "numkeys key [key ...] [WITHSCORES]",
    handler: |call| answer(call, Operation::Difference, "zdiff"),
    ..BASE
};

pub(super) const ZUNIONSTORE: Command = Command {
    name: "zunionstore",
    since: "2.0.0",
    summary: "Stores the union of sorted sets and returns its size.",
    syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
    handler: |call| keep(call, Operation::Union, "zunionstore"),
    ..STORE
};

pub(super) const ZINTERSTORE: Command = Command {
    name: "zinterstore",
    since: "2.0.0",
    summary: "Stores the intersection of sorted sets and returns its size.",
    syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]",
    handler: |call| keep(call, Operation::Intersection, "zinterstore"),
    ..STORE
};

pub(super) const ZDIFFSTORE: Command = Command {
    name: "zdiffstore",
    summary: "Stores the members of the first sorted set that are in none of the others, and returns their number.",
    syntax: "destination numkeys key [key ...]",
    handler: |call| keep(call, Operation::Difference, "zdiffstore"),
    ..STORE
};

pub(super) const ZINTERCARD: Command = Command {
    name: "zintercard",
    since: "7.0.0",
    summary: "Returns the size of the intersection of sorted sets, optionally counting only up to a limit.",
    complexity: "O(N K) with N elements of the smallest of K sets",
    syntax: "numkeys key [key ...] [LIMIT limit]",
    handler: zintercard,
    ..BASE
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Union,
    Intersection,
    Difference,
}

#[derive(Clone, Copy, Default)]
enum Aggregate {
    #[default]
    Sum,
    Min,
    Max,
    /// The sum of the weights of the sources that have the member.
    Count,
}

impl Aggregate {
    fn of(self, one: f64, other: f64) -> f64 {
        match self {
            // As in Redis, infinities with opposite signs add up to 0.
            Aggregate::Sum | Aggregate::Count if (one + other).is_nan() => 0.0,
            Aggregate::Sum | Aggregate::Count => one + other,
            Aggregate::Min => {
                if other < one {
                    other
                } else {
                    one
                }
            }
            Aggregate::Max => {
                if other > one {
                    other
                } else {
                    one
                }
            }
        }
    }
}

/// A source of the operation: the value of one key.
#[derive(Clone, Copy)]
enum Source<'a> {
    Nothing,
    Sorted(SortedSetRef<'a>),
    Set(Live<'a>),
}

impl<'a> Source<'a> {
    fn of(value: Option<Value<'a>>, now_ms: i64) -> Result<Source<'a>, Failure> {
        match value {
            None => Ok(Source::Nothing),
            Some(Value::Object(ObjectRef::SortedSet(set))) => Ok(Source::Sorted(set)),
            Some(Value::Object(ObjectRef::Set(set))) => Ok(Source::Set(Live::at(set, now_ms))),
            Some(_) => Err(Failure::WRONG_TYPE),
        }
    }

    fn len(self) -> usize {
        match self {
            Source::Nothing => 0,
            Source::Sorted(set) => set.len(),
            Source::Set(set) => set.len(),
        }
    }

    fn score(self, member: &[u8]) -> Option<f64> {
        match self {
            Source::Nothing => None,
            Source::Sorted(set) => set.score(member),
            Source::Set(set) => set.contains(member).then_some(1.0),
        }
    }

    /// Passes members and scores to `each` until it returns `false`.
    fn each(self, mut each: impl FnMut(&[u8], f64) -> bool) {
        match self {
            Source::Nothing => {}
            Source::Sorted(set) => {
                let mut digits = itoa::Buffer::new();
                for element in set.elements(0..set.len(), false) {
                    if !each(element.member.text(&mut digits), element.score) {
                        return;
                    }
                }
            }
            Source::Set(set) => {
                let mut digits = itoa::Buffer::new();
                // The result only says whether the iteration was stopped early, which does not matter here.
                let _ = set.try_for_each(|member| match each(member.text(&mut digits), 1.0) {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(()),
                });
            }
        }
    }
}

/// A source and its weight.
#[derive(Clone, Copy)]
struct Weighted<'a> {
    source: Source<'a>,
    weight: f64,
    /// Whether every score counts as 1.
    counts: bool,
    /// The name of its key, if that exists.
    key: Option<&'a [u8]>,
}

impl Weighted<'_> {
    /// The weighted score. As in Redis, it is 0 if the product is not a number.
    fn weigh(self, score: f64) -> f64 {
        let weighted = if self.counts { self.weight } else { self.weight * score };
        if weighted.is_nan() { 0.0 } else { weighted }
    }
}

/// The options of a request.
struct Request {
    /// The range of arguments with keys.
    keys: std::ops::Range<usize>,
    weights: Vec<f64>,
    aggregate: Aggregate,
    with_scores: bool,
}

/// The range of arguments with keys. Argument `at` is their number.
fn keys(call: &Call<'_>, at: usize, command: &str) -> Result<std::ops::Range<usize>, Failure> {
    let count = call.integer(at)?;
    if count < 1 {
        return Err(Failure::new(format!("ERR at least 1 input key is needed for '{command}' command")));
    }
    let first = at + 1;
    if count > (call.len() - first) as i64 {
        return Err(Failure::SYNTAX);
    }
    Ok(first..first + count as usize)
}

impl Request {
    /// Parses the options after the keys.
    fn parse(
        call: &Call<'_>,
        keys: std::ops::Range<usize>,
        operation: Operation,
        stores: bool,
    ) -> Result<Request, Failure> {
        let mut i = keys.end;
        let mut request =
            Request { keys, weights: Vec::new(), aggregate: Aggregate::default(), with_scores: false };
        while i < call.len() {
            i += request.take(call, i, operation, stores)?;
        }
        Ok(request)
    }

    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(
        &mut self,
        call: &Call<'_>,
        i: usize,
        operation: Operation,
        stores: bool,
    ) -> Result<usize, Failure> {
        let (left, combines) = (call.len() - i - 1, operation != Operation::Difference);
        if combines && left >= self.keys.len() && call.arg_is(i, "weights") {
            let weight = |i| parse_f64(call.arg(i)).ok_or(Failure::fixed("ERR weight value is not a float"));
            self.weights = (i + 1..=i + self.keys.len()).map(weight).collect::<Result<_, _>>()?;
            return Ok(1 + self.keys.len());
        }
        if combines && left >= 1 && call.arg_is(i, "aggregate") {
            self.aggregate = match () {
                () if call.arg_is(i + 1, "sum") => Aggregate::Sum,
                () if call.arg_is(i + 1, "min") => Aggregate::Min,
                () if call.arg_is(i + 1, "max") => Aggregate::Max,
                () if call.arg_is(i + 1, "count") => Aggregate::Count,
                () => return Err(Failure::SYNTAX),
            };
            return Ok(2);
        }
        if !stores && call.arg_is(i, "withscores") {
            self.with_scores = true;
            return Ok(1);
        }
        Err(Failure::SYNTAX)
    }
}

/// For each key, its place in the request, unless it is missing. An expired key that is only hidden counts as missing.
type Found = Vec<Option<usize>>;

/// Accesses all keys: this counts the accesses, removes expired keys and refuses other types.
/// Unless `needs_repeats`, a key that is repeated after the first may be left out.
fn look(call: &mut Call<'_>, keys: std::ops::Range<usize>, needs_repeats: bool) -> Result<Found, Failure> {
    const UNCHECKED_KEYS: usize = 4;
    let (mut found, mut seen) = (Found::new(), BTreeSet::new());
    for i in keys {
        let key = call.key(i);
        let (entry, _) = call.read(&key);
        Source::of(entry.map(|entry| entry.value()), i64::MIN)?;
        if needs_repeats || found.len() < UNCHECKED_KEYS || seen.insert(entry.map(|_| (key.hash, key.bytes)))
        {
            found.push(entry.map(|_| i));
        }
    }
    call.check_room_to_decompress(found.iter().flatten().map(|i| call.key(*i)))?;
    Ok(found)
}

fn sources<'c>(call: &'c Call<'_>, found: &Found) -> Vec<Source<'c>> {
    let database = call.database();
    let source = |place: &Option<usize>| {
        let entry = place.and_then(|i| database.get(&call.key(i)));
        Source::of(entry.map(|entry| entry.value()), call.now.wall.millis()).unwrap_or(Source::Nothing)
    };
    found.iter().map(source).collect()
}

/// The resulting members and scores, in the order of a sorted set.
type Combined = Vec<(Vec<u8>, f64)>;

fn combine(call: &Call<'_>, found: &Found, request: &Request, operation: Operation) -> Combined {
    let sources = sources(call, found);
    let weight = |i: usize| request.weights.get(i).copied().unwrap_or(1.0);
    let counts = matches!(request.aggregate, Aggregate::Count);
    let weighted = sources.into_iter().enumerate();
    let mut sources: Vec<_> = weighted
        .map(|(i, source)| Weighted {
            source,
            weight: weight(i),
            counts,
            key: found[i].map(|at| call.arg(at)),
        })
        .collect();
    let mut combined = match operation {
        Operation::Difference => difference(&sources),
        Operation::Union => {
            sources.sort_by_key(|weighted| weighted.source.len());
            union(&sources, request.aggregate)
        }
        Operation::Intersection => {
            sources.sort_by_key(|weighted| weighted.source.len());
            intersection(&sources, request.aggregate)
        }
    };
    // No score is NaN, so any two can be compared.
    combined.sort_by(|a, b| {
        a.1.partial_cmp(&b.1).unwrap_or(std::cmp::Ordering::Equal).then_with(|| a.0.cmp(&b.0))
    });
    combined
}

fn union(sources: &[Weighted<'_>], aggregate: Aggregate) -> Combined {
    let mut all: BTreeMap<Vec<u8>, f64> = BTreeMap::new();
    for weighted in sources {
        weighted.source.each(|member, score| {
            let score = weighted.weigh(score);
            match all.get_mut(member) {
                Some(sum) => *sum = aggregate.of(*sum, score),
                None => drop(all.insert(member.to_vec(), score)),
            }
            true
        });
    }
    all.into_iter().collect()
}

fn intersection(sources: &[Weighted<'_>], aggregate: Aggregate) -> Combined {
    let (mut all, Some((first, others))) = (Vec::new(), sources.split_first()) else { return Vec::new() };
    let repeats: Vec<bool> = others.iter().map(|other| other.key == first.key).collect();
    first.source.each(|member, score| {
        let sum = others.iter().zip(&repeats).try_fold(first.weigh(score), |sum, (other, is_first)| {
            let score = if *is_first { score } else { other.source.score(member)? };
            Some(aggregate.of(sum, other.weigh(score)))
        });
        all.extend(sum.map(|sum| (member.to_vec(), sum)));
        true
    });
    all
}

fn difference(sources: &[Weighted<'_>]) -> Combined {
    let (mut all, Some((first, others))) = (Vec::new(), sources.split_first()) else { return Vec::new() };
    first.source.each(|member, score| {
        if others.iter().all(|other| other.source.score(member).is_none()) {
            all.push((member.to_vec(), score));
        }
        true
    });
    all
}

fn answer(call: &mut Call<'_>, operation: Operation, command: &str) -> Result<(), Failure> {
    let keys = keys(call, 1, command)?;
    let found = look(call, keys.clone(), operation != Operation::Difference)?;
    let request = Request::parse(call, keys, operation, false)?;
    let combined = combine(call, &found, &request, operation);
    let elements =
        combined.iter().map(|(member, score)| Element { member: Item::Bytes(member), score: *score });
    answer_elements(&mut call.reply, elements, request.with_scores);
    Ok(())
}

fn keep(call: &mut Call<'_>, operation: Operation, command: &'static str) -> Result<(), Failure> {
    let keys = keys(call, 2, command)?;
    let found = look(call, keys.clone(), operation != Operation::Difference)?;
    let request = Request::parse(call, keys, operation, true)?;
    let combined = combine(call, &found, &request, operation);
    let has_expiries = |source: &Source<'_>| matches!(source, Source::Set(set) if set.has_expiries());
    // Redis refuses sets with TTLs here, also from its primary. Servers before Redis 8.8 do not know COUNT.
    let is_repeatable =
        !sources(call, &found).iter().any(has_expiries) && !matches!(request.aggregate, Aggregate::Count);
    let stored = build(&combined, &limits_of(call));
    let (key, changes) = (call.key(1), call.engine.changes);
    // Storing deletes an expired destination, and replicas must get that deletion first.
    store(call, &key, stored, command);
    // If nothing changes, nothing is propagated.
    if !is_repeatable && call.engine.changes != changes {
        propagate_elements(call, &key, &combined);
    }
    Ok(())
}

/// Creates a sorted set from elements that are in order.
fn build(elements: &Combined, limits: &Limits) -> SortedSet {
    let mut set = SortedSet::default();
    set.expect(elements.len(), limits);
    for (member, score) in elements {
        set.set(member, *score, limits);
    }
    set
}

fn zintercard(call: &mut Call<'_>) -> Result<(), Failure> {
    let keys = keys(call, 1, "zintercard")?;
    let found = look(call, keys.clone(), false)?;
    let limit = intercard_limit(call, keys.end)?;
    let mut sources = sources(call, &found);
    sources.sort_by_key(|source| source.len());
    let Some((first, others)) = sources.split_first() else { return Err(Failure::SYNTAX) };
    let mut count = 0;
    first.each(|member, _| {
        count += usize::from(others.iter().all(|other| other.score(member).is_some()));
        count < limit
    });
    call.reply.integer(count as i64);
    Ok(())
}

/// Parses the LIMIT of ZINTERCARD from argument `i` on. Without a limit, or with 0, it is `usize::MAX`.
fn intercard_limit(call: &Call<'_>, mut i: usize) -> Result<usize, Failure> {
    let mut limit = 0;
    while i < call.len() {
        if !call.arg_is(i, "limit") || i + 1 == call.len() {
            return Err(Failure::SYNTAX);
        }
        let number = parse_i64(call.arg(i + 1)).filter(|number| *number >= 0);
        limit = number.ok_or(Failure::fixed("ERR LIMIT can't be negative"))?;
        i += 2;
    }
    Ok(if limit == 0 { usize::MAX } else { usize::try_from(limit).unwrap_or(usize::MAX) })
}
