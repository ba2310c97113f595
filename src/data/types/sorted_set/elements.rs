//! Iterating over a sorted set.

use std::ops::Range;

use super::large::Large;
use super::tree::Cells;
use super::{SortedSetRef, small};
use crate::types::View;
use crate::types::listpack::{Item, ListpackRef};

/// An element of a sorted set.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Element<'a> {
    /// The member. If it is an [`Item::Int`], its text is the digits.
    pub member: Item<'a>,
    /// The score.
    pub score: f64,
}

impl Element<'_> {
    /// The member of a large sorted set. It is passed as bytes, without checking whether it is an integer.
    #[inline]
    pub(super) fn bytes(member: &[u8]) -> Item<'_> {
        Item::Bytes(member)
    }
}

/// Iterates over elements in order or in reverse order.
#[derive(Clone, Debug)]
pub struct Elements<'a> {
    walk: Walk<'a>,
    left: usize,
    reverse: bool,
}

#[derive(Clone, Debug)]
enum Walk<'a> {
    Small { pack: ListpackRef<'a>, place: usize },
    Large { large: &'a Large, cells: Cells<'a> },
    LeanBackwards(Backwards<'a>),
    Over,
}

/// A lean listpack can be walked only forwards. So one walk notes the places of several members.
#[derive(Clone, Debug)]
struct Backwards<'a> {
    pack: ListpackRef<'a>,
    /// The members that have not been returned.
    members: usize,
    /// How many of them are in `places`, each at its rank modulo the length.
    noted: usize,
    places: [u32; 16],
}

impl<'a> Backwards<'a> {
    #[inline(never)]
    fn next(&mut self) -> Element<'a> {
        if self.noted == 0 {
            self.note_places();
        }
        (self.members, self.noted) = (self.members - 1, self.noted - 1);
        let place = self.places[self.members % self.places.len()] as usize;
        Element { member: self.pack.get(place), score: small::score_at(self.pack, place) }
    }

    fn note_places(&mut self) {
        let mut place = self.pack.start();
        for rank in 0..self.members {
            self.places[rank % self.places.len()] = place as u32;
            place = self.pack.next(self.pack.next(place));
        }
        self.noted = self.places.len().min(self.members);
    }
}

impl<'a> Elements<'a> {
    #[inline]
    pub(super) fn new(set: SortedSetRef<'a>, ranks: Range<usize>, reverse: bool) -> Elements<'a> {
        let end = ranks.end.min(set.len());
        let left = end.saturating_sub(ranks.start);
        if left == 0 {
            return Elements { walk: Walk::Over, left, reverse };
        }
        let first = if reverse { end - 1 } else { ranks.start };
        let walk = match set {
            SortedSetRef::Small(pack) if reverse && pack.is_lean() => {
                Walk::LeanBackwards(Backwards { pack, members: end, noted: 0, places: [0; _] })
            }
            SortedSetRef::Small(pack) => {
                Walk::Small { pack, place: pack.seek(2 * first as i64).unwrap_or(pack.end()) }
            }
            SortedSetRef::Large(large) => Walk::Large { large, cells: large.cells_from(first, reverse) },
        };
        Elements { walk, left, reverse }
    }
}

impl<'a> Iterator for Elements<'a> {
    type Item = Element<'a>;

    #[inline(always)]
    fn next(&mut self) -> Option<Element<'a>> {
        self.left = self.left.checked_sub(1)?;
        match &mut self.walk {
            Walk::Small { pack, place } => {
                let score_place = pack.next(*place);
                let element =
                    Element { member: pack.get(*place), score: small::score_of(pack.get(score_place)) };
                *place = if self.reverse {
                    // Before the first element there is nothing, but then no element is left to return.
                    pack.prev(*place).and_then(|score| pack.prev(score)).unwrap_or(pack.end())
                } else {
                    pack.next(score_place)
                };
                Some(element)
            }
            Walk::Large { large, cells } => {
                let (member, score) = large.element(cells.next()?);
                Some(Element { member: Element::bytes(member), score })
            }
            Walk::LeanBackwards(walk) => Some(walk.next()),
            Walk::Over => None,
        }
    }

    #[inline]
    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for Elements<'_> {}
