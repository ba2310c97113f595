//! Joins the rows of several series by their timestamps, for GROUPBY and TS.NRANGE.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::task::{Poll, ready};

use seawall_base::work::Work;

use super::rows::{Rows, SERIES_UNITS, dismantle_each, vec_bytes};
use crate::aggregate::{Accumulator, Aggregator};
use crate::sample::Sample;

/// The work of passing a row through one level of the heap.
const LEVEL_UNITS: usize = 2;

#[derive(Debug)]
struct Member {
    rows: Box<dyn Rows>,
    width: usize,
    /// The values of its next row.
    values: Vec<f64>,
}

/// What becomes of the rows with one timestamp, as far as they have been taken.
#[derive(Debug)]
enum Combination {
    /// One value.
    Reduced(Accumulator),
    /// The values of this many members. They are NaN where a member has no row.
    Columns(usize, Vec<f64>),
}

/// One row for each timestamp that any member has.
#[derive(Debug)]
pub struct Merging {
    members: Vec<Member>,
    /// What the members hold.
    member_bytes: usize,
    combination: Combination,
    /// All ones backwards. Timestamps xor this rise, and are called ranks.
    direction: u64,
    /// The rank of each member's next row, and the member.
    heap: BinaryHeap<Reverse<(u64, usize)>>,
    /// The members whose next rows have not been read.
    used: Vec<usize>,
    /// The rank of the row that is being combined.
    rank: Option<u64>,
}

impl Merging {
    /// Without a reducer, the values of the members stand side by side.
    pub fn new(reducer: Option<Aggregator>, is_reverse: bool) -> Merging {
        let reduced = reducer.map(Accumulator::new).map(Combination::Reduced);
        Merging {
            members: Vec::new(),
            member_bytes: 0,
            combination: reduced.unwrap_or(Combination::Columns(0, Vec::new())),
            direction: if is_reverse { u64::MAX } else { 0 },
            heap: BinaryHeap::new(),
            used: Vec::new(),
            rank: None,
        }
    }

    /// Adds a member whose rows have this many values. All are added before a row is read.
    pub fn push(&mut self, rows: Box<dyn Rows>, width: usize, work: &mut Work) {
        let values = Vec::with_capacity(width);
        self.member_bytes += rows.held_bytes() + vec_bytes(&values);
        self.used.push(self.members.len());
        self.members.push(Member { rows, width, values });
        work.spend(SERIES_UNITS);
    }

    fn refill(&mut self, work: &mut Work) -> Poll<()> {
        while let Some(&index) = self.used.last() {
            ready!(work.check());
            let Member { rows, values, .. } = &mut self.members[index];
            values.clear();
            self.member_bytes -= rows.held_bytes();
            let next = rows.next(work, values);
            self.member_bytes += rows.held_bytes();
            self.heap.extend(ready!(next).map(|time| Reverse((time ^ self.direction, index))));
            self.used.pop();
            work.spend(self.heap_units());
        }
        Poll::Ready(())
    }

    fn heap_units(&self) -> usize {
        (self.members.len() + 1).ilog2() as usize * LEVEL_UNITS
    }

    /// Takes the rows of a rank, in the order of their members.
    fn combine(&mut self, rank: u64, work: &mut Work) -> Poll<()> {
        while let Some(&Reverse((_, index))) = self.heap.peek().filter(|next| next.0.0 == rank) {
            ready!(self.combination.skip(&self.members[..index], work));
            ready!(work.check());
            self.combination.add(&self.members[index].values);
            self.used.push(index);
            self.heap.pop();
            work.spend(self.heap_units() + self.members[index].width);
        }
        self.combination.skip(&self.members, work)
    }
}

impl Combination {
    fn add(&mut self, values: &[f64]) {
        match self {
            Combination::Reduced(reduced) => {
                values.iter().for_each(|&value| reduced.add(Sample { time: 0, value }))
            }
            Combination::Columns(count, row) => {
                row.extend(values);
                *count += 1;
            }
        }
    }

    /// Those of the first members that have not been added have no row.
    fn skip(&mut self, members: &[Member], work: &mut Work) -> Poll<()> {
        let Combination::Columns(count, row) = self else { return Poll::Ready(()) };
        while let Some(member) = members.get(*count) {
            ready!(work.check());
            row.extend(std::iter::repeat_n(f64::NAN, member.width));
            *count += 1;
            work.spend(member.width);
        }
        Poll::Ready(())
    }

    /// Gives up the row, and begins the next.
    fn finish(&mut self, values: &mut Vec<f64>) {
        match self {
            Combination::Reduced(reduced) => {
                let reducer = reduced.aggregator();
                values.push(reduced.value().unwrap_or(if reducer.is_count() { 0.0 } else { f64::NAN }));
                *reduced = Accumulator::new(reducer);
            }
            Combination::Columns(count, row) => {
                if values.is_empty() {
                    std::mem::swap(values, row)
                } else {
                    values.append(row)
                }
                *count = 0;
            }
        }
    }
}

impl Rows for Merging {
    fn next(&mut self, work: &mut Work, values: &mut Vec<f64>) -> Poll<Option<u64>> {
        if self.rank.is_none() {
            ready!(self.refill(work));
            self.rank = self.heap.peek().map(|next| next.0.0);
        }
        let Some(rank) = self.rank else { return Poll::Ready(None) };
        ready!(self.combine(rank, work));
        self.combination.finish(values);
        self.rank = None;
        Poll::Ready(Some(rank ^ self.direction))
    }

    fn held_bytes(&self) -> usize {
        let row = if let Combination::Columns(_, row) = &self.combination { vec_bytes(row) } else { 0 };
        let heap = self.heap.capacity() * size_of::<(u64, usize)>();
        self.member_bytes + vec_bytes(&self.members) + vec_bytes(&self.used) + heap + row
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        dismantle_each(&mut self.members, work, |member, work| member.rows.dismantle(work))
    }
}
