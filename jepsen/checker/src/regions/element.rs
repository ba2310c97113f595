//! The value of one element: the winner of its live sets, plus all of its live increments. A field may also have writes
//! of only its TTL.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use super::batches::{BatchId, View};
use super::hyperloglog;
use super::shown::{Kind, short};
use super::writes::{Amount, Live, Operation, Update, Write, latest};

/// A sum of doubles may be off by this share of all that went into it, since the order of the additions is open.
const ROUNDING: f64 = 1e-13;
/// INCRBYFLOAT prints 17 decimal places.
const LAST_PLACE: f64 = 1e-17;
/// Above this, a partial sum may have overflowed.
const MAGNITUDE_MAX: f64 = 1e300;

/// The values that an element may have.
pub(super) enum Value<'a> {
    Exactly(&'a [u8]),
    /// A HyperLogLog with these registers.
    Union(Vec<u8>),
    /// There is one sum, unless cancelled increments may count again.
    Sums {
        sums: Vec<Amount>,
        magnitude: f64,
    },
}

/// An element that exists.
pub(super) struct Expected<'a> {
    pub value: Value<'a>,
    pub expiry: Option<i64>,
}

impl<'a> Expected<'a> {
    /// `live` has the live writes of the element, and `all` every write to its key.
    pub fn of(live: &[Live<'a>], all: &[Write], view: View<'_>) -> Expected<'a> {
        let (ttls, live): (Vec<Live<'a>>, Vec<_>) = live.iter().partition(|(_, it)| it.is_field_ttl());
        let sets = || live.iter().copied().filter(|(_, it)| amount_of(it).is_none());
        let winner = winner(sets().collect(), view);
        let fallback = || latest(ttls.iter().copied(), view).filter(|_| live.is_empty());
        let base = winner.or_else(fallback).map_or(&b"0"[..], |(_, it)| &it.result.value);
        let counted = (sets().count() < live.len()).then(|| counter(base, &live, all, view)).flatten();
        let value = counted.or_else(|| union(base, sets())).unwrap_or(Value::Exactly(base));
        Expected { value, expiry: expiry(winner, &ttls, view) }
    }
}

/// In the order of their dots, each set replaces the one before, unless it is an extreme that is no better.
fn winner<'a>(mut sets: Vec<Live<'a>>, view: View<'_>) -> Option<Live<'a>> {
    sets.sort_by_key(|(write, _)| view.rank(write.batch));
    let score = |(_, it): Live<'_>| parse::<f64>(&it.result.value);
    sets.into_iter().reduce(|earlier, later| match later.1.operation {
        Operation::Extreme(better) if score(later).partial_cmp(&score(earlier)) != Some(better) => earlier,
        _ => later,
    })
}

/// The longest of a field's live TTLs. The winner's own counts only if none of the others overrides it.
fn expiry(winner: Option<Live<'_>>, ttls: &[Live<'_>], view: View<'_>) -> Option<i64> {
    let over = overridden(ttls, view).map(|batch| view.rank(batch));
    let own = winner.filter(|(write, _)| Some(view.rank(write.batch)) > over);
    let all = ttls.iter().chain(&own).map(|(_, it)| it.result.expiry.unwrap_or(i64::MAX));
    all.max().filter(|at| *at < i64::MAX)
}

/// The latest batch among these sets of a field, and those that these TTLs override.
pub(super) fn overridden(live: &[Live<'_>], view: View<'_>) -> Option<BatchId> {
    let batches = live.iter().filter_map(|(write, update)| match update.operation {
        Operation::FieldTtl { over } => over,
        Operation::Increment { .. } => None,
        _ => Some(write.batch),
    });
    batches.max_by_key(|batch| view.rank(*batch))
}

fn union<'a>(winner: &[u8], sets: impl Iterator<Item = Live<'a>>) -> Option<Value<'a>> {
    let strings = Vec::from_iter(sets.filter(|(_, it)| it.kind == Kind::String));
    (strings.len() > 1).then(|| hyperloglog::registers(winner))??;
    let all = Vec::from_iter(strings.iter().filter_map(|(_, it)| hyperloglog::registers(&it.result.value)));
    (all.len() > 1).then(|| all.into_iter().reduce(hyperloglog::union))?.map(Value::Union)
}

/// `None` if `base` is no number, and so hides the increments.
fn counter<'a>(base: &[u8], live: &[Live<'a>], all: &[Write], view: View<'_>) -> Option<Value<'a>> {
    let base = Amount::parse(base);
    let sum = base.map(|base| live.iter().filter_map(|(_, it)| amount_of(it)).fold(base, Amount::plus));
    let increments = increments(live[0].1, all, view);
    let sums = sum.map(|sum| with_recounts(sum, &increments, view)).unwrap_or_default();
    if let (Some(reply), [] | [Amount::Float(_)]) = (undisturbed_result(live), &*sums) {
        return Some(Value::Exactly(reply));
    }
    let magnitude = increments.iter().map(|(_, it)| *it).chain([base?]).map(|it| it.float().abs()).sum();
    Some(Value::Sums { sums, magnitude })
}

/// The result of the last increment, if no write has come or gone since.
fn undisturbed_result<'a>(live: &[Live<'a>]) -> Option<&'a [u8]> {
    let ((_, last), others) = live.split_last()?;
    let Operation::Increment { basis, .. } = &last.operation else { return None };
    others.iter().map(|(write, _)| &write.number).eq(basis).then_some(&last.result.value)
}

/// The increments of an element that a server has, live or not.
fn increments<'a>(element: &Update, all: &'a [Write], view: View<'_>) -> Vec<(&'a Write, Amount)> {
    let amount = |write: &Write| {
        amount_of(write.update().filter(|it| it.kind == element.kind && it.name == element.name)?)
    };
    all.iter()
        .filter_map(|write| Some((write, amount(write)?)))
        .filter(|(it, _)| view.has(it.batch))
        .collect()
}

/// If the live increments of a writer have come late, the last of its cancelled ones may count again.
fn with_recounts(sum: Amount, increments: &[(&Write, Amount)], view: View<'_>) -> Vec<Amount> {
    let (mut sums, mut cancelled) = (vec![sum], BTreeMap::<u64, Vec<Amount>>::new());
    for (write, amount) in increments {
        let Some(dot) = view.batches.dot(write.batch) else { continue };
        if !write.is_live(view) {
            cancelled.entry(dot.writer).or_default().push(*amount);
        } else if let Some(earlier) = cancelled.remove(&dot.writer).filter(|_| view.is_late(dot)) {
            let tails = (0..=earlier.len()).map(|from| &earlier[from..]);
            sums = tails
                .flat_map(|tail| sums.iter().map(|sum| tail.iter().copied().fold(*sum, Amount::plus)))
                .collect();
        }
    }
    sums
}

fn amount_of(update: &Update) -> Option<Amount> {
    if let Operation::Increment { amount, .. } = update.operation { Some(amount) } else { None }
}

pub(super) fn parse<T: FromStr>(text: &[u8]) -> Option<T> {
    str::from_utf8(text).ok()?.parse().ok()
}

impl Amount {
    fn parse(text: &[u8]) -> Option<Amount> {
        let integer = parse::<i64>(text).filter(|it| it.to_string().as_bytes() == text);
        let float = || parse::<f64>(text).filter(|it| it.is_finite()).map(Amount::Float);
        integer.map(|it| Amount::Integer(it.into())).or_else(float)
    }

    pub fn float(self) -> f64 {
        match self {
            Amount::Integer(integer) => integer as f64,
            Amount::Float(float) => float,
        }
    }

    fn plus(self, other: Amount) -> Amount {
        match (self, other) {
            (Amount::Integer(one), Amount::Integer(other)) => Amount::Integer(one + other),
            _ => Amount::Float(self.float() + other.float()),
        }
    }

    fn is_shown_as(self, text: &[u8], magnitude: f64) -> bool {
        match self {
            Amount::Integer(sum) => {
                sum.clamp(i64::MIN.into(), i64::MAX.into()).to_string().as_bytes() == text
            }
            Amount::Float(sum) => parse::<f64>(text).is_some_and(|it| {
                (it - sum).abs() <= magnitude * ROUNDING + LAST_PLACE
                    || magnitude > MAGNITUDE_MAX && !it.is_nan()
            }),
        }
    }
}

impl Value<'_> {
    pub fn admits(&self, text: &[u8]) -> bool {
        match self {
            Value::Exactly(value) => *value == text,
            Value::Union(registers) => hyperloglog::registers(text).as_ref() == Some(registers),
            Value::Sums { sums, magnitude } => sums.iter().any(|sum| sum.is_shown_as(text, *magnitude)),
        }
    }
}

impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Exactly(value) => f.write_str(&short(value)),
            Value::Union(_) => f.write_str("the union of the HyperLogLogs"),
            Value::Sums { sums, .. } => write!(f, "the sum {sums:?}"),
        }
    }
}
