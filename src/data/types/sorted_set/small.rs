//! The small form of a sorted set: a listpack of member, score, member, score, in order. The bytes are those
//! that Redis has in memory and writes to RDB files. Scores without a fraction are integers, others are
//! texts.

use std::cmp::Ordering;

use seawall_base::text::float::{DoubleText, parse_f64, whole};

use super::tree::Cut;
use crate::types::listpack::{Item, Listpack, ListpackRef};

/// Reads a score from an element of a listpack.
#[inline]
pub(super) fn score_of(item: Item<'_>) -> f64 {
    match item {
        Item::Int(number) => number as f64,
        // Code that accepts a listpack from outside has checked that its scores are numbers.
        Item::Bytes(text) => parse_f64(text).unwrap_or_default(),
    }
}

/// The number of members.
#[inline]
pub(super) fn len(pack: ListpackRef<'_>) -> usize {
    pack.len() / 2
}

/// The place of a member.
#[inline]
pub(super) fn find(pack: ListpackRef<'_>, member: &[u8]) -> Option<usize> {
    pack.find(pack.start(), member, 1)
}

/// The score of the member at a place.
#[inline]
pub(super) fn score_at(pack: ListpackRef<'_>, place: usize) -> f64 {
    score_of(pack.get(pack.next(place)))
}

/// The place and the rank of the first element after a cut.
pub(super) fn behind(pack: ListpackRef<'_>, cut: Cut<'_>) -> (usize, usize) {
    let (mut place, mut rank) = (pack.start(), 0);
    while place < pack.end() {
        let score_place = pack.next(place);
        if !is_after(cut, pack.get(place), score_of(pack.get(score_place))) {
            break;
        }
        place = pack.next(score_place);
        rank += 1;
    }
    (place, rank)
}

/// Whether an element is before a cut. It reads the member only if the score does not decide.
#[inline]
fn is_after(cut: Cut<'_>, member: Item<'_>, score: f64) -> bool {
    match cut {
        Cut::Score { .. } | Cut::Start | Cut::End => cut.is_after(score, b""),
        Cut::Element { score: bound, .. } if score != bound => score < bound,
        _ => cut.is_after(score, member.text(&mut itoa::Buffer::new())),
    }
}

/// Adds an element whose member does not exist yet.
pub(super) fn insert(pack: &mut Listpack, member: &[u8], score: f64) {
    let (place, _) = behind(pack.view(), Cut::Element { score, member, after: false });
    let item = Item::of(member);
    pack.insert(place, item);
    let behind = pack.view().next(place);
    match if score == 0.0 { Some(0) } else { whole(score) } {
        Some(number) => pack.insert(behind, Item::Int(number)),
        None => pack.insert(behind, Item::Bytes(&DoubleText::of(score))),
    }
}

/// Calls `decide` with the score of a member. If the member exists, it gets the score that `decide` returns.
/// Returns the old and the new score. The caller must add a member that does not exist.
pub(super) fn update(
    pack: &mut Listpack,
    member: &[u8],
    decide: impl FnOnce(Option<f64>) -> Option<f64>,
) -> (Option<f64>, Option<f64>) {
    let place = find(pack.view(), member);
    let old = place.map(|place| score_at(pack.view(), place));
    let new = decide(old);
    if let (Some(place), Some(new)) = (place, new)
        && old.and_then(|old| old.partial_cmp(&new)) != Some(Ordering::Equal)
    {
        pack.remove_many(place, 2);
        insert(pack, member, new);
    }
    (old, new)
}
