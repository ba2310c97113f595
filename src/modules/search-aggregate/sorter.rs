//! SORTBY: takes all rows, and keeps the first ones of its order. Equal rows stay in the order in which they came.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seawall_search_query::work::Work;

use crate::row::{self, Progress, Row, lookup_units};
use crate::value::Value;

/// An entry of the tree, whose nodes may be half empty.
const ENTRY_BYTES: usize = 96;

/// The place of one value in the order. Null is less than all values. What is missing is last in both directions.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Rank {
    NullAscending,
    Ascending(Value),
    Descending(Reverse<Value>),
    NullDescending,
    Missing,
}

impl Rank {
    fn of(value: Option<&Value>, ascending: bool) -> Rank {
        match (value.map(Value::plain), ascending) {
            (None, _) => Rank::Missing,
            (Some(Value::Null), true) => Rank::NullAscending,
            (Some(Value::Null), false) => Rank::NullDescending,
            (Some(value), true) => Rank::Ascending(value.clone()),
            (Some(value), false) => Rank::Descending(Reverse(value.clone())),
        }
    }
}

#[derive(Debug)]
pub struct Sorter {
    /// Positions in a row, and whether each is ascending.
    pub by: Vec<(usize, bool)>,
    /// How many rows it keeps: at least one.
    pub most: usize,
    /// By their ranks, and then by when they came.
    rows: BTreeMap<(Box<[Rank]>, u64), Row>,
    added: u64,
    /// Those of the current row. Most rows are refused without an allocation.
    ranks: Vec<Rank>,
    bytes: usize,
}

impl Sorter {
    pub fn new(by: Vec<(usize, bool)>, most: usize) -> Sorter {
        Sorter { by, most, rows: BTreeMap::new(), added: 0, ranks: Vec::new(), bytes: 0 }
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    pub fn add(&mut self, row: &[Option<Value>], work: &mut Work) {
        self.ranks.clear();
        self.ranks.extend(self.by.iter().map(|(at, ascending)| Rank::of(row[*at].as_ref(), *ascending)));
        let bytes = self.entry_bytes(row);
        work.spend(bytes / 32);
        if self.rows.len() < self.most || self.drop_worse_row() {
            work.spend(10 + lookup_units(self.rows.len(), bytes / 4));
            self.rows.insert((self.ranks[..].into(), self.added), row.to_vec());
            self.added += 1;
            self.bytes += bytes;
        }
    }

    /// Removes the first row.
    pub fn take_row(&mut self, row: &mut Row, work: &mut Work) -> Progress {
        let Some((_, first)) = self.rows.pop_first() else { return Progress::End };
        let bytes = self.entry_bytes(&first);
        work.spend(20 + bytes / 32);
        self.bytes -= bytes;
        *row = first;
        Progress::Row
    }

    /// Drops the last row if the current one comes before it.
    fn drop_worse_row(&mut self) -> bool {
        let Some(last) = self.rows.last_entry().filter(|last| self.ranks[..] < *last.key().0) else {
            return false;
        };
        let row = last.remove();
        self.bytes -= self.entry_bytes(&row);
        true
    }

    fn entry_bytes(&self, row: &[Option<Value>]) -> usize {
        ENTRY_BYTES + self.by.len() * size_of::<Rank>() + row::heap_bytes(row)
    }
}
