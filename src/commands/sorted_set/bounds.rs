//! Ranges of a sorted set by rank, score or member, as requests state them.

use std::ops::Range;

use seawall_base::text::float::parse_f64_saturating;
use seawall_data::keyspace::{SortedSetRef, View};
use seawall_data::types::sorted_set::Cut;
use seawall_engine::{Call, Failure};

const NOT_A_SCORE: Failure = Failure::fixed("ERR min or max is not a float");
const NOT_A_BOUND: Failure = Failure::fixed("ERR min or max not valid string range item");

/// How a range is stated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum By {
    Rank,
    Score,
    Member,
}

/// A range of a sorted set.
#[derive(Clone, Copy, Debug)]
pub(super) enum Bounds<'a> {
    /// From one rank to another, both included. Negative ranks count from the end.
    Ranks(i64, i64),
    /// Between two positions in the order of the set.
    Cuts(Cut<'a>, Cut<'a>),
}

impl<'a> Bounds<'a> {
    /// Parses the lower bound at argument `low` and the upper one at `high`.
    pub(super) fn parse(call: &Call<'a>, by: By, low: usize, high: usize) -> Result<Bounds<'a>, Failure> {
        match by {
            // Both are parsed in the order of the request, so that the error is about the first invalid one.
            By::Rank => Ok(Bounds::Ranks(call.integer(low)?, call.integer(high)?)),
            By::Score => {
                let (low, high) = (score_bound(call.arg(low))?, score_bound(call.arg(high))?);
                Ok(Bounds::Cuts(
                    Cut::Score { score: low.0, after: low.1 },
                    Cut::Score { score: high.0, after: !high.1 },
                ))
            }
            By::Member => {
                let (low, high) = (call.arg(low), call.arg(high));
                Ok(Bounds::Cuts(member_bound(low, true)?, member_bound(high, false)?))
            }
        }
    }

    /// The ranks of the elements in the range.
    pub(super) fn ranks(self, set: SortedSetRef<'_>) -> Range<usize> {
        match self {
            Bounds::Ranks(first, last) => ranks(first, last, set.len()),
            Bounds::Cuts(low, high) => {
                let first = set.rank(low);
                first..set.rank(high).max(first)
            }
        }
    }

    /// Whether each server finds the same elements. A range by member is defined only if all scores are equal.
    /// Otherwise it depends on how the set is stored.
    pub(super) fn is_defined(self, set: SortedSetRef<'_>) -> bool {
        let is_by_member = |cut| matches!(cut, Cut::Member { .. });
        let score = |reverse| set.elements(0..set.len(), reverse).next().map(|element| element.score);
        !matches!(self, Bounds::Cuts(low, high) if is_by_member(low) || is_by_member(high))
            || score(false) == score(true)
    }

    /// The ranks of the elements in the range. With `reverse`, ranks in the request are counted from the last
    /// element.
    pub(super) fn ranks_directed(self, set: SortedSetRef<'_>, reverse: bool) -> Range<usize> {
        let range = self.ranks(set);
        match self {
            Bounds::Ranks(..) if reverse => set.len() - range.end..set.len() - range.start,
            _ => range,
        }
    }
}

/// The ranks from `first` to `last` that exist in a set of `len` elements.
fn ranks(first: i64, last: i64, len: usize) -> Range<usize> {
    // The cast is exact: a set has fewer than 2^63 elements.
    let count = len as i64;
    let place = |rank: i64| if rank < 0 { rank.saturating_add(count).max(-1) } else { rank.min(count) };
    let (first, end) = (place(first).max(0), place(last).saturating_add(1).min(count));
    if first >= end { 0..0 } else { first as usize..end as usize }
}

/// Parses a score bound. Returns the score and whether it is excluded.
fn score_bound(text: &[u8]) -> Result<(f64, bool), Failure> {
    let (text, excluded) = match text {
        [b'(', rest @ ..] => (rest, true),
        _ => (text, false),
    };
    parse_f64_saturating(text).map(|score| (score, excluded)).ok_or(NOT_A_SCORE)
}

/// Parses a member bound. `low` says whether it is the lower one.
fn member_bound(text: &[u8], low: bool) -> Result<Cut<'_>, Failure> {
    match text {
        b"-" => Ok(Cut::Start),
        b"+" => Ok(Cut::End),
        [b'(', member @ ..] => Ok(Cut::Member { member, after: low }),
        [b'[', member @ ..] => Ok(Cut::Member { member, after: !low }),
        _ => Err(NOT_A_BOUND),
    }
}
