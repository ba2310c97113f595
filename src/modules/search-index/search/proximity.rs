//! Phrases, SLOP and INORDER, and the distances that divide some scores. Each reads the occurrences once.

use std::mem;

use seawall_search_query::work::Work;

use super::context::{Context, Rows};
use super::occurrences::{Occurrence, Occurrences, Sequence};
use super::plan::{Nearness, Spread};
use crate::collections::bisection::bisect;
use crate::collections::bitmap::Bitmap;
use crate::collections::bytes_of;
use crate::collections::paged::Paged;

/// Finds the rows in which the children of an intersection stand as asked.
#[derive(Debug)]
pub struct NearnessTest {
    occurrences: Occurrences,
    window: Window,
}

/// Its *places* order all positions of a segment. Those of different rows, and 0, are further apart than any width.
#[derive(Debug)]
struct Window {
    /// In order: for each child, the latest start of a chain that ends with it.
    /// Otherwise: a tree of minimums, whose root is at 1 and whose leaves are the latest place of each child.
    places: Vec<u64>,
    current: u64,
    /// The latest place below `current`.
    previous: u64,
}

impl NearnessTest {
    pub fn new(nearness: &Nearness, rows: Rows) -> NearnessTest {
        let window = Window { places: vec![0; 2 * nearness.children.len()], current: 0, previous: 0 };
        NearnessTest { occurrences: Occurrences::new(Sequence::ByPosition, rows), window }
    }

    pub fn step(
        &mut self,
        context: &Context,
        nearness: &Nearness,
        matches: &mut Bitmap,
        work: &mut Work,
    ) -> bool {
        self.occurrences.step(context, &nearness.children, work, |it| {
            let (place, child) = ((u64::from(it.row) + 1) << 33 | u64::from(it.position), it.child as usize);
            let window = &mut self.window;
            let start =
                if nearness.in_order { window.add_in_order(place, child) } else { window.add(place, child) };
            if place - start <= nearness.width.into() {
                matches.insert(it.row);
            }
        })
    }

    pub fn held_bytes(&self) -> usize {
        self.occurrences.held_bytes() + bytes_of(&self.window.places)
    }
}

impl Window {
    /// Returns the latest place from which on all children have occurred in order.
    fn add_in_order(&mut self, place: u64, child: usize) -> u64 {
        self.places[child] = if child == 0 { place } else { self.places[child - 1] };
        self.places[self.places.len() / 2 - 1]
    }

    /// Returns the latest place from which on all children have occurred, and not all at one place.
    fn add(&mut self, place: u64, child: usize) -> u64 {
        if place != self.current {
            self.previous = mem::replace(&mut self.current, place);
        }
        let mut at = self.places.len() / 2 + child;
        self.places[at] = place;
        while at > 1 {
            self.places[at / 2] = self.places[at].min(self.places[at ^ 1]);
            at /= 2;
        }
        self.places[1].min(self.previous)
    }
}

/// Finds the least distance between each two neighbours among the children that a row has.
#[derive(Debug)]
pub struct Distances {
    occurrences: Occurrences,
    pair: Pair,
}

/// The positions of a child, and of the one before it in the same row.
#[derive(Default, Debug)]
struct Pair {
    row: u16,
    child: u32,
    earlier: Paged<u32>,
    current: Paged<u32>,
    least: Option<u32>,
}

impl Distances {
    pub fn new(rows: Rows) -> Distances {
        Distances { occurrences: Occurrences::new(Sequence::ByChild, rows), pair: Pair::default() }
    }

    /// Visits each distance with its row.
    pub fn step(
        &mut self,
        context: &Context,
        spread: &Spread,
        work: &mut Work,
        mut visit: impl FnMut(u16, u32),
    ) -> bool {
        let is_done =
            self.occurrences.step(context, &spread.children, work, |it| self.pair.add(it, &mut visit));
        if is_done {
            self.pair.finish(&mut visit);
        }
        is_done
    }

    pub fn held_bytes(&self) -> usize {
        self.occurrences.held_bytes() + self.pair.earlier.memory_bytes() + self.pair.current.memory_bytes()
    }
}

impl Pair {
    fn add(&mut self, Occurrence { row, position, child }: Occurrence, visit: &mut impl FnMut(u16, u32)) {
        if (row, child) != (self.row, self.child) {
            self.finish(visit);
            if row != self.row {
                self.earlier.clear();
            }
            (self.row, self.child) = (row, child);
        }
        self.current.push(position);
        let above = bisect(0..self.earlier.len(), |at| self.earlier[at] < position);
        let nearest = [above.saturating_sub(1), above].into_iter().filter_map(|at| self.earlier.get(at));
        self.least = nearest.map(|other| other.abs_diff(position)).chain(self.least).min();
    }

    fn finish(&mut self, visit: &mut impl FnMut(u16, u32)) {
        if let Some(distance) = self.least.take() {
            visit(self.row, distance);
        }
        mem::swap(&mut self.earlier, &mut self.current);
        self.current.clear();
    }
}
