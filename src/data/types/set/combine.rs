//! Operations on several sets: intersection and difference.

use std::ops::ControlFlow;

use super::change::copy;
use super::{Live, Set, SetRef};
use crate::types::intset::Intset;
use crate::types::listpack::{Item, Listpack};
use crate::types::payload::{Payload, View};

/// Looking up a member is this many times cheaper than removing it from a copy.
const LOOKUP_GAIN: usize = 2;

impl SetRef<'_> {
    /// A copy that can be changed.
    pub fn to_set(self) -> Set {
        match self {
            SetRef::Ints(ints) => Set::Ints(Intset::from_bytes(ints.bytes().to_vec())),
            SetRef::Small(pack) => Set::Small(Listpack::from_bytes(pack.bytes().to_vec())),
            SetRef::Large(table) => Set::Large(copy(table)),
        }
    }
}

/// Calls `each` for the members that all sets have in common, until it returns `Break`. Reorders `sets` by
/// size. Takes O(N*M), where N is the size of the smallest set and M the number of sets.
pub fn intersection(sets: &mut [SetRef<'_>], each: impl FnMut(Item<'_>) -> ControlFlow<()>) {
    sets.sort_by_key(View::len);
    live_intersection(&mut all_of(sets), each);
}

/// [`intersection`] without expired members.
#[doc(hidden)]
pub fn live_intersection(sets: &mut [Live<'_>], mut each: impl FnMut(Item<'_>) -> ControlFlow<()>) {
    sets.sort_by_key(|set| set.stored_len());
    let Some((smallest, others)) = sets.split_first() else { return };
    let _ = smallest.try_for_each(|member| {
        if others.iter().all(|other| other.contains_item(member)) {
            each(member)
        } else {
            ControlFlow::Continue(())
        }
    });
}

fn all_of<'a>(sets: &[SetRef<'a>]) -> Vec<Live<'a>> {
    sets.iter().copied().map(Live::from).collect()
}

/// Calls `each` for the members of the first set that none of the others has. Takes O(N*M), where N is the
/// size of the first set and M the number of sets, or O(N) with the size of all sets together. It chooses the
/// cheaper way. May reorder `others`.
pub fn difference(first: SetRef<'_>, others: &mut [SetRef<'_>], each: impl FnMut(Item<'_>)) {
    live_difference(first.into(), &mut all_of(others), each);
}

/// [`difference`] without expired members.
#[doc(hidden)]
pub fn live_difference(first: Live<'_>, others: &mut [Live<'_>], mut each: impl FnMut(Item<'_>)) {
    let first_len = first.stored_len();
    let all_len = others.iter().map(|other| other.stored_len()).sum::<usize>().saturating_add(first_len);
    if let Some(first) =
        first.whole().filter(|_| first_len.saturating_mul(others.len() + 1) / LOOKUP_GAIN > all_len)
    {
        let mut rest = first.to_set();
        for other in others {
            other.for_each(|member| {
                rest.remove_item(member);
            });
        }
        return rest.view().for_each(each);
    }
    // The largest set comes first, because it is the most likely to have a member.
    others.sort_by_key(|other| std::cmp::Reverse(other.stored_len()));
    first.for_each(|member| {
        if !others.iter().any(|other| other.contains_item(member)) {
            each(member);
        }
    });
}
