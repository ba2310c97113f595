//! The value of an element, as a function of its cells. It must not depend on their order, a parameter or a clock.

use seawall_base::text::float::parse_f64;
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::hyperloglog::{self, Registers};
use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64;

use crate::format::cell::{Amount, Cell, Content, Kind, Payload};
use crate::format::codec::{Buffer, Dot, Output};

pub enum Outcome<'a> {
    Absent,
    /// The payload of the value with this dot.
    Winner(Dot, Payload<'a>),
    /// A sum or a union, with the winner's expiry.
    Combined(Buffer, Option<i64>),
}

impl Outcome<'_> {
    #[inline]
    pub fn payload(&self) -> Option<Payload<'_>> {
        match self {
            Outcome::Absent => None,
            Outcome::Winner(_, payload) => Some(*payload),
            Outcome::Combined(bytes, expiry) => Some(Payload { bytes, expiry: *expiry }),
        }
    }
}

/// All values among the cells must have their payloads.
#[inline]
pub fn resolve<'a>(kind: Kind, cells: &[Cell<'a>]) -> Outcome<'a> {
    let winner = winner(cells);
    let payload = winner.map(|(_, payload)| payload);
    let combined = counter(kind, cells, payload).or_else(|| union(kind, cells, payload?));
    match (combined, winner) {
        (Some(bytes), _) => Outcome::Combined(bytes, payload.and_then(|it| it.expiry)),
        (None, Some((dot, payload))) => Outcome::Winner(dot, payload),
        (None, None) => Outcome::Absent,
    }
}

#[inline]
fn winner<'a>(cells: &[Cell<'a>]) -> Option<(Dot, Payload<'a>)> {
    cells.iter().filter_map(|cell| Some((cell.dot, cell.payload()?))).max_by_key(|(dot, _)| *dot)
}

/// `None` if there is no sum, or the winner is no number.
#[inline]
fn counter(kind: Kind, cells: &[Cell<'_>], winner: Option<Payload<'_>>) -> Option<Buffer> {
    cells.iter().find_map(Cell::sum_name)?;
    if let Some(bytes) = cells.iter().find_map(|cell| rounded(cells, cell)) {
        return Some(Buffer::from_slice(bytes));
    }
    let total = total(kind, cells, winner)?;
    let float = || total.float + total.integer as f64;
    Some(match kind {
        Kind::SortedSet => Buffer::from_slice(&float().to_le_bytes()),
        _ if total.float == 0.0 => {
            Buffer::from_slice(itoa::Buffer::new().format(saturated(total)).as_bytes())
        }
        _ => float().clamp(f64::MIN, f64::MAX).to_string().into_bytes().into(),
    })
}

fn saturated(total: Amount) -> i64 {
    total.integer.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

/// Whether the winner and all sums are integers, so that no rounding takes place.
pub fn is_exact(kind: Kind, cells: &[Cell<'_>]) -> bool {
    let is_integer =
        |cell: &Cell<'_>| !matches!(cell.content, Content::Sum { total, .. } if total.float != 0.0);
    kind != Kind::SortedSet
        && cells.iter().all(is_integer)
        && winner(cells).is_none_or(|(_, payload)| parse_i64(payload.bytes).is_some())
}

/// Floats are added in the order of the sums' names. Each addend is finite, so the result is never NaN.
fn total(kind: Kind, cells: &[Cell<'_>], winner: Option<Payload<'_>>) -> Option<Amount> {
    let base = winner.map_or(Some(Amount::default()), |winner| number(kind, winner))?;
    let mut sums: SmallVec<[&Cell<'_>; 5]> = cells.iter().filter(|cell| cell.sum_name().is_some()).collect();
    sums.sort_unstable_by_key(|cell| cell.sum_name());
    Some(sums.iter().fold(base, |all, sum| all.plus(uncancelled(cells, sum))))
}

fn number(kind: Kind, payload: Payload<'_>) -> Option<Amount> {
    let float = || parse_f64(payload.bytes).filter(|float| float.is_finite()).map(Amount::from);
    match kind {
        Kind::SortedSet => payload.score().map(Amount::from),
        _ => parse_i64(payload.bytes).map(Amount::from).or_else(float),
    }
}

/// The increments of a sum that no SET or DEL has seen.
fn uncancelled(cells: &[Cell<'_>], sum: &Cell<'_>) -> Amount {
    let Content::Sum { total, .. } = sum.content else { return Amount::default() };
    let rest = latest_reset(cells, sum).map_or(total, |(_, cancelled)| total.minus(cancelled));
    Amount { float: rest.float.clamp(f64::MIN, f64::MAX), ..rest }
}

fn latest_reset(cells: &[Cell<'_>], of: &Cell<'_>) -> Option<(u64, Amount)> {
    let resets = cells.iter().filter_map(|cell| match cell.content {
        Content::Reset { sum, seen, total } if Some(sum) == of.sum_name() => Some((seen, total)),
        _ => None,
    });
    resets.max_by_key(|(seen, _)| *seen)
}

fn rounded<'a>(cells: &[Cell<'_>], sum: &Cell<'a>) -> Option<&'a [u8]> {
    let Content::Sum { rounded: Some(rounded), .. } = sum.content else { return None };
    (rounded.inputs_hash == hash_of_inputs(cells)).then_some(rounded.bytes)
}

/// Stands for all that a counter's value depends on. Resets without a sum do not count, since they are collected.
pub fn hash_of_inputs(cells: &[Cell<'_>]) -> u64 {
    let hash = |cell: &Cell<'_>| {
        let mut bytes = Buffer::new();
        cell.id().write(&mut bytes, Dot::default());
        bytes.optional(latest_reset(cells, cell).map(|(seen, _)| seen));
        xxh3_64(&bytes)
    };
    cells.iter().filter(|cell| cell.reset_sum().is_none()).map(hash).fold(0, u64::wrapping_add)
}

/// `None` unless the winner and another value are HyperLogLogs, and none of those is corrupted.
fn union(kind: Kind, cells: &[Cell<'_>], winner: Payload<'_>) -> Option<Buffer> {
    let sketches = || cells.iter().filter_map(Cell::payload).filter(|it| hyperloglog::is_sketch(it.bytes));
    if kind != Kind::String || !hyperloglog::is_sketch(winner.bytes) || sketches().count() < 2 {
        return None;
    }
    let (mut registers, mut union) = (Registers::default(), hyperloglog::create());
    sketches().try_for_each(|sketch| registers.merge(sketch.bytes)).ok()?;
    hyperloglog::store(&mut union, &registers, true, 0).ok()?;
    hyperloglog::outdate(&mut union);
    Some(union.into())
}
