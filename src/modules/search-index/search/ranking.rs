//! Keeps the best hits, and sorts them.

use std::cmp::Ordering;

use seawall_base::tuned;
use seawall_search_query::document::{ColumnValue, compare_keys};
use seawall_search_query::schema::{FieldId, Kind};
use seawall_search_query::work::Work;

use super::options::{Hit, Order};
use super::scorer::canonical;
use crate::collections::sorter::Sorter;
use crate::collections::strings::head;
use crate::collections::{bytes_of, heap};
use crate::segment::Segment;
use crate::segment::column::{Column, ordered_bits};
use crate::slices::repeat;
use crate::snapshot::{Location, State};

/// If more hits are wanted, all matches are sorted.
const HEAP_HITS_MAX: usize = 16 * 1024;
/// If no more are wanted, the matches of one offer are compared with each other before their keys are read.
const FEW_HITS_MAX: usize = 32;

/// A match of an offer that may be among the best.
#[derive(Clone, Copy, Debug)]
struct Chosen {
    at: usize,
    rank: u64,
    key_head: u64,
}

#[derive(Clone, Copy, Debug)]
struct Candidate {
    /// The lower comes first. Of a text it has only the head, and of a long number only the double.
    rank: u64,

    key_head: u64,
    score: f64,
    location: Location,
}

#[derive(Debug)]
pub struct Ranking {
    order: Order,
    /// Whether different values may have the same rank.
    ranks_are_rough: bool,
    most: usize,
    uses_heap: bool,
    /// The worst is on top.
    heap: Vec<Candidate>,
    sorter: Sorter<Candidate>,
    /// Empty between offers.
    chosen: Vec<Chosen>,
}

impl Ranking {
    pub fn new(state: &State, order: Order, most: usize) -> Ranking {
        let ranks_are_rough = matches!(order, Order::Column { field, .. } if has_rough_ranks(state, field));
        let uses_heap = most <= tuned!(HEAP_HITS_MAX, 1..=8);
        let heap = Vec::with_capacity(most.min(16));
        Ranking {
            order,
            ranks_are_rough,
            most,
            uses_heap,
            heap,
            sorter: Sorter::default(),
            chosen: Vec::with_capacity(4 * FEW_HITS_MAX),
        }
    }

    /// No match with a higher rank is among the best.
    fn rank_bound(&self) -> u64 {
        self.heap.first().filter(|_| self.heap.len() == self.most).map_or(u64::MAX, |worst| worst.rank)
    }

    /// Takes matches of a part. Returns how many, which is at least one.
    pub fn offer(
        &mut self,
        state: &State,
        part: usize,
        (rows, scores): (&[u16], &[f64]),
        work: &mut Work,
    ) -> usize {
        let (segment, order) = (state.segment(part), self.order);
        let column = if let Order::Column { field, .. } = order { segment.column(field) } else { None };
        self.choose(rows.iter().zip(scores).map(|(row, score)| rank(order, column, *row, *score)));
        let mut chosen = std::mem::take(&mut self.chosen);
        // In a loop of its own, the waits for the keys overlap.
        chosen
            .iter_mut()
            .for_each(|it| it.key_head = key_head(segment, rows[it.at], state.common_prefix.len()));
        let last = chosen.drain(..).find(|&Chosen { at, rank, key_head }| {
            self.add(
                state,
                Candidate { rank, key_head, score: scores[at], location: Location::new(part, rows[at]) },
                work,
            );
            work.is_spent()
        });
        self.chosen = chosen;
        last.map_or(rows.len(), |it| it.at + 1)
    }

    /// Notes the matches whose ranks alone do not rule them out.
    #[inline]
    fn choose(&mut self, ranks: impl Iterator<Item = u64>) {
        let (mut bound, mut best) = (self.rank_bound(), [u64::MAX; FEW_HITS_MAX]);
        let best = best.get_mut(..self.most).unwrap_or_default();
        for (at, rank) in ranks.enumerate() {
            if rank <= bound {
                bound = bound.min(keep_lowest(best, rank));
                self.chosen.push(Chosen { at, rank, key_head: 0 });
            }
        }
        self.chosen.retain(|it| it.rank <= bound);
    }

    #[inline]
    fn add(&mut self, state: &State, candidate: Candidate, work: &mut Work) {
        let order = self.comparison(state);
        work.spend(1);
        if !self.uses_heap {
            self.sorter.push(candidate, order, work);
        } else if self.heap.len() < self.most {
            work.spend(heap::change_units(self.heap.len()));
            heap::push(&mut self.heap, candidate, |a, b| order(a, b).is_gt());
        } else if order(&candidate, &self.heap[0]).is_lt() {
            work.spend(heap::change_units(self.most));
            self.heap[0] = candidate;
            heap::sift_down(&mut self.heap, |a, b| order(a, b).is_gt());
        }
    }

    #[inline]
    fn comparison<'a>(
        &self,
        state: &'a State,
    ) -> impl Fn(&Candidate, &Candidate) -> Ordering + Copy + use<'a> {
        let (order, ranks_are_rough) = (self.order, self.ranks_are_rough);
        move |a, b| match a.rank.cmp(&b.rank) {
            Ordering::Equal if ranks_are_rough || a.key_head == b.key_head => {
                compare_fully(state, order, a, b)
            }
            by_rank => by_rank.then(a.key_head.cmp(&b.key_head)),
        }
    }

    /// Appends the hits in order, with their scores divided.
    pub fn finish(&mut self, state: &State, divisor: f64, hits: &mut Vec<Hit>, work: &mut Work) -> bool {
        let order = self.comparison(state);
        repeat(work, |work| {
            if let Some(candidate) = self.heap.pop() {
                self.sorter.push(candidate, order, work);
                return false;
            }
            let Some(Candidate { location, score, .. }) = self.sorter.pop(order, work) else { return true };
            let doc = state.segment(location.part()).row(location.row).doc;
            hits.push(Hit { doc, score: canonical(score / divisor) });
            hits.len() == self.most
        })
    }

    pub fn held_bytes(&self) -> usize {
        bytes_of(&self.heap) + bytes_of(&self.chosen) + self.sorter.memory_bytes()
    }
}

/// Puts a rank into a sorted list, whose highest drops out. Returns the highest that stays.
#[inline]
fn keep_lowest(best: &mut [u64], mut rank: u64) -> u64 {
    if best.last().is_some_and(|highest| rank < *highest) {
        best.iter_mut().for_each(|it| (*it, rank) = (rank.min(*it), rank.max(*it)));
    }
    best.last().copied().unwrap_or(u64::MAX)
}

fn has_rough_ranks(state: &State, field: FieldId) -> bool {
    let mut columns = state.parts.iter().flatten().filter_map(|part| part.segment.column(field));
    state.definition.fields.get(field).is_some_and(|it| it.kind != Kind::Numeric)
        || columns.any(|it| !it.long_numbers.is_empty())
}

#[inline]
fn rank(order: Order, column: Option<&Column>, row: u16, score: f64) -> u64 {
    let Order::Column { ascending, .. } = order else {
        return if order == Order::Score { !ordered_bits(score) } else { 0 };
    };
    let bits = match column.and_then(|column| column.rounded_value(row)) {
        Some(ColumnValue::Number(number) | ColumnValue::Long(number, _)) => ordered_bits(number),
        Some(ColumnValue::Text(text)) => head(text),
        None => return u64::MAX,
    };
    if ascending { bits } else { !bits }
}

/// The length of a key, and its first bytes after the prefix that all have. Heads that differ have the order of the keys.
#[inline]
fn key_head(segment: &Segment, row: u16, prefix_bytes: usize) -> u64 {
    match (segment.key(row).len() - prefix_bytes) as u64 {
        len @ ..0xff => len << 56 | segment.keys.head(row.into(), prefix_bytes) >> 8,
        len => 0xff << 56 | len,
    }
}

/// Compares candidates of equal rank.
#[inline(never)]
fn compare_fully(state: &State, order: Order, a: &Candidate, b: &Candidate) -> Ordering {
    let key = |it: &Candidate| state.segment(it.location.part()).key(it.location.row);
    let by_value = match order {
        Order::Column { field, ascending } => match [a, b].map(|it| state.value(it.location, field)) {
            [Some(a), Some(b)] if ascending => a.partial_cmp(&b).unwrap_or(Ordering::Equal),
            [Some(a), Some(b)] => b.partial_cmp(&a).unwrap_or(Ordering::Equal),
            [a, b] => a.is_none().cmp(&b.is_none()),
        },
        _ => Ordering::Equal,
    };
    by_value.then(a.key_head.cmp(&b.key_head)).then_with(|| compare_keys(key(a), key(b)))
}
