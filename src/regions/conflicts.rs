//! The value of an element, as a function of its cells. It must not depend on their order, a parameter or a clock.

use seawall_base::text::float::parse_f64;
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::hyperloglog::{self, Registers};
use smallvec::SmallVec;
use xxhash_rust::xxh3::xxh3_64;

use crate::edits;
use crate::format::cell::{Amount, Cell, CellId, Cells, Content, Payload, Role};
use crate::format::codec::{Buffer, Dot, Output};
use crate::format::kind::PartKind;
use crate::format::{bitmap, sketch};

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
            Outcome::Combined(bytes, expiry) => Some(Payload::timed(bytes, *expiry)),
        }
    }
}

/// All values among the cells must have their payloads.
#[inline]
pub fn resolve<'a>(kind: PartKind, cells: &[Cell<'a>]) -> Outcome<'a> {
    let winner = winner(cells);
    let payload = winner.map(|(_, payload)| payload);
    let joined = payload.filter(|it| !it.notes.is_empty()).and_then(|it| joined_edits(kind, cells, it));
    let combined = match joined {
        Some(bytes) => counter(kind, cells, Some(Payload::of(&bytes))).or_else(|| Some(bytes.into())),
        None => counter(kind, cells, payload).or_else(|| union(kind, cells, payload?)),
    };
    let expiry = if kind == PartKind::Hash { expiry_of_field(cells, winner) } else { None };
    let fallback =
        || cells.iter().filter_map(|it| Some((it.dot, it.ttl_payload()?))).max_by_key(|(dot, _)| *dot);
    match (combined, winner.or_else(fallback)) {
        (Some(bytes), _) => Outcome::Combined(bytes, expiry),
        (None, Some((dot, payload))) => Outcome::Winner(dot, Payload { expiry, ..payload }),
        (None, None) => Outcome::Absent,
    }
}

/// The values that have the origin of an edited one, in the order of their dots.
pub fn related<'a>(cells: &[Cell<'a>], edited: Payload<'_>) -> Vec<Payload<'a>> {
    let mut all =
        Vec::from_iter(values(cells).filter(|(_, it)| edits::origin_of(*it) == edits::origin_of(edited)));
    all.sort_unstable_by_key(|(dot, _)| *dot);
    all.into_iter().map(|(_, payload)| payload).collect()
}

/// `None` unless the winner has concurrent edits beside it.
#[cold]
fn joined_edits(kind: PartKind, cells: &[Cell<'_>], winner: Payload<'_>) -> Option<Vec<u8>> {
    Some(related(cells, winner)).filter(|all| all.len() > 1).and_then(|all| edits::join(kind, &all))
}

/// The values, without TTL cells and mere anchors.
#[inline]
fn values<'a>(cells: &[Cell<'a>]) -> impl Iterator<Item = (Dot, Payload<'a>)> {
    cells
        .iter()
        .filter(|cell| cell.ttl_payload().is_none() && !cell.is_superseded(cells))
        .filter_map(|cell| Some((cell.dot, cell.payload()?)))
}

/// The value that is left if the writes are repeated in the order of their dots.
#[inline]
pub fn winner<'a>(cells: &[Cell<'a>]) -> Option<(Dot, Payload<'a>)> {
    let latest = values(cells).max_by_key(|(dot, _)| *dot)?;
    if latest.1.role == Role::Plain {
        return Some(latest);
    }
    let mut all = SmallVec::<_, 3>::from_iter(values(cells));
    all.sort_unstable_by_key(|(dot, _)| *dot);
    all.into_iter().reduce(|kept, next| match next.1.role {
        Role::Highest if next.1.score() <= kept.1.score() => kept,
        Role::Lowest if next.1.score() >= kept.1.score() => kept,
        _ => next,
    })
}

/// As with keys, the longest of concurrent TTLs wins, and no TTL is the longest.
fn expiry_of_field(cells: &[Cell<'_>], winner: Option<(Dot, Payload<'_>)>) -> Option<i64> {
    let ttls = || cells.iter().filter_map(Cell::ttl_payload);
    let is_overridden = |dot| ttls().any(|it| matches!(it.role, Role::Ttl { over } if over >= dot));
    let own = winner.filter(|(dot, _)| !is_overridden(*dot)).map(|(_, payload)| payload);
    ttls().chain(own).map(|it| it.expiry).reduce(|a, b| Some(a?.max(b?)))?
}

/// Takes from the cells of an element what the real value has once it shows their outcome, so that no payload is kept twice.
#[inline]
pub fn elide(kind: PartKind, name: &[u8], cells: &mut [Cell<'_>], outcome: &Outcome<'_>) {
    // The payload of a mere anchor is never shown again, so any other may stand for it.
    for at in 0..cells.len() {
        if cells[at].is_superseded(cells) {
            cells[at].content = Content::Value(Payload::default().elided());
        }
    }
    let Some(shown) = outcome.payload().filter(|it| can_be_read_again(kind, name, *it)) else { return };
    let winner = if let Outcome::Winner(dot, _) = outcome { Some(CellId::Value(*dot)) } else { None };
    let has_own_expiry = cells.iter().all(|cell| cell.ttl_payload().is_none());
    for cell in cells {
        let (Some(payload), is_winner) = (cell.payload(), Some(cell.id()) == winner) else { continue };
        if is_winner && payload.role == Role::Plain && payload.stands_alone() && has_own_expiry {
            cell.content = Content::Shown;
        } else if is_winner || cell.ttl_payload().is_some_and(|it| it.bytes == shown.bytes) {
            cell.content = Content::Value(payload.elided());
        }
    }
}

/// Whether the real value gives the same payload back.
#[inline]
fn can_be_read_again(kind: PartKind, name: &[u8], payload: Payload<'_>) -> bool {
    match kind {
        PartKind::Bitmap => payload.bytes.len() == bitmap::CHUNK_BYTES,
        PartKind::Stream => kind.lists(name),
        _ => true,
    }
}

/// `None` if there is no sum, or the winner is no number.
#[inline]
fn counter(kind: PartKind, cells: &[Cell<'_>], winner: Option<Payload<'_>>) -> Option<Buffer> {
    cells.iter().find_map(Cell::sum_name)?;
    if let Some(bytes) = cells.iter().find_map(|cell| rounded(cells, cell)) {
        return Some(Buffer::from(bytes));
    }
    let total = total(kind, cells, winner)?;
    let float = || total.float + total.integer as f64;
    Some(match kind {
        PartKind::SortedSet => Buffer::from(&float().to_le_bytes()),
        _ if total.float == 0.0 => Buffer::from(itoa::Buffer::new().format(saturated(total)).as_bytes()),
        _ => float().clamp(f64::MIN, f64::MAX).to_string().into_bytes().into(),
    })
}

fn saturated(total: Amount) -> i64 {
    total.integer.clamp(i64::MIN.into(), i64::MAX.into()) as i64
}

/// Whether the winner and all sums are integers, so that no rounding takes place.
pub fn is_exact(kind: PartKind, cells: &[Cell<'_>]) -> bool {
    let is_integer =
        |cell: &Cell<'_>| !matches!(cell.content, Content::Sum { total, .. } if total.float != 0.0);
    kind != PartKind::SortedSet
        && cells.iter().all(is_integer)
        && winner(cells).is_none_or(|(_, payload)| parse_i64(payload.bytes).is_some())
}

/// Floats are added in the order of the sums' names. Each addend is finite, so the result is never NaN.
fn total(kind: PartKind, cells: &[Cell<'_>], winner: Option<Payload<'_>>) -> Option<Amount> {
    let base = winner.map_or(Some(Amount::default()), |winner| number(kind, winner))?;
    let mut sums: SmallVec<&Cell<'_>, 5> = cells.iter().filter(|cell| cell.sum_name().is_some()).collect();
    sums.sort_unstable_by_key(|cell| cell.sum_name());
    Some(sums.iter().fold(base, |all, sum| all.plus(uncancelled(cells, sum))))
}

fn number(kind: PartKind, payload: Payload<'_>) -> Option<Amount> {
    let float = || parse_f64(payload.bytes).filter(|float| float.is_finite()).map(Amount::from);
    match kind {
        PartKind::SortedSet => payload.score().map(Amount::from),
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
    let is_input = |cell: &&Cell<'_>| cell.reset_sum().is_none() && cell.ttl_payload().is_none();
    cells.iter().filter(is_input).map(hash).fold(0, u64::wrapping_add)
}

/// `None` unless the element has several values that can be joined.
#[inline]
fn union(kind: PartKind, cells: &[Cell<'_>], winner: Payload<'_>) -> Option<Buffer> {
    let payloads = || values(cells).map(|(_, payload)| payload.bytes);
    match kind {
        _ if cells.len() < 2 => None,
        PartKind::Bitmap => Some(bitmap::Generations::join(payloads()).encode()),
        PartKind::Sketch => Some(sketch::join(payloads())),
        PartKind::String => union_of_whole_sketches(cells, winner),
        _ => None,
    }
}

/// `None` unless the winner and another value are HyperLogLogs, and none of those is corrupted.
fn union_of_whole_sketches(cells: &[Cell<'_>], winner: Payload<'_>) -> Option<Buffer> {
    let sketches = || values(cells).map(|(_, it)| it).filter(|it| hyperloglog::is_sketch(it.bytes));
    if !hyperloglog::is_sketch(winner.bytes) || sketches().count() < 2 {
        return None;
    }
    let (mut registers, mut union) = (Registers::default(), hyperloglog::create());
    sketches().try_for_each(|sketch| registers.merge(sketch.bytes)).ok()?;
    hyperloglog::store(&mut union, &registers, true, 0).ok()?;
    hyperloglog::outdate(&mut union);
    Some(union.into())
}

/// The dots of the values that depend on no other.
pub fn anchors(cells: &[Cell<'_>]) -> impl Iterator<Item = Dot> {
    cells.iter().filter(|it| it.id() == CellId::Value(it.dot) && it.anchor().is_none()).map(|it| it.dot)
}

/// Removes the cells whose anchors are gone.
#[inline]
pub fn remove_orphans(cells: &mut Cells<'_>) {
    if cells.iter().any(|cell| cell.anchor().is_some()) {
        let present = Vec::from_iter(anchors(cells));
        cells.retain(|cell| cell.anchor().is_none_or(|dot| present.contains(&dot)));
    }
}
