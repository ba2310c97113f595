//! GROUPBY: takes all rows, and then gives one for each group, in the order of their values.

mod accumulator;
mod reducer;
mod sum;

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use self::accumulator::Accumulator;
use self::reducer::Kind;
pub use self::reducer::Reducer;
use crate::row::{self, Progress, Row, lookup_units};
use crate::value::{List, Value};

/// The most groups that a row may join through several lists. A single list may be longer.
const COMBINATIONS_MAX: usize = 65_536;
/// An entry of the tree of groups, whose nodes may be half empty.
const ENTRY_BYTES: usize = 64;
/// A list of this size is freed in slices.
const LARGE_LIST_BYTES: usize = 256 * 1024;

/// A reducer, with the positions of its properties in a row.
#[derive(Debug)]
pub(crate) struct Reduction {
    pub kind: Kind,
    pub value: Option<usize>,
    pub by: Option<usize>,
}

#[derive(Default, Debug)]
pub(crate) struct Grouper {
    positions: Vec<usize>,
    reductions: Vec<Reduction>,
    groups: BTreeMap<Box<[Value]>, Box<[Accumulator]>>,
    count: usize,
    /// Of groups and large lists.
    bytes: usize,
    /// The values of the group that is looked up.
    key: Vec<Value>,
    /// How many groups the current row has joined.
    joined: usize,
    /// The results that the first group has given.
    results: Row,
    /// Results that are shared with rows, so that dropping a row is quick.
    large_lists: Vec<Rc<List>>,
}

impl Grouper {
    pub fn new(positions: Vec<usize>, reductions: Vec<Reduction>) -> Grouper {
        Grouper { positions, reductions, ..Grouper::default() }
    }

    pub fn depends_on_order(&self) -> bool {
        self.reductions.iter().any(|it| matches!(it.kind, Kind::First { .. } | Kind::Sample(_)))
    }

    /// The number of groups that there have been.
    pub fn count(&self) -> usize {
        self.count
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes + row::heap_bytes(&self.results)
    }

    /// Adds the row to one group, and says whether that was its last. A list puts it into a group for each item.
    #[inline]
    pub fn add(&mut self, row: &[Option<Value>], work: &mut Work) -> Result<bool, Error> {
        let combinations = self.choose_key(row)?;
        work.spend(lookup_units(self.count, key_bytes(&self.key)) + 3 * self.reductions.len());
        let accumulators = match self.groups.get_mut(&self.key[..]) {
            Some(accumulators) => accumulators,
            None => {
                let new: Box<[_]> = self.reductions.iter().map(|it| Accumulator::new(it.kind)).collect();
                self.bytes += group_bytes(&self.key, &new);
                self.count += 1;
                self.groups.entry(self.key[..].into()).or_insert(new)
            }
        };
        for (accumulator, reduction) in accumulators.iter_mut().zip(&self.reductions) {
            let read = |position: Option<usize>| row[position?].as_ref();
            self.bytes -= accumulator.heap_bytes();
            accumulator.add(reduction.kind, read(reduction.value), read(reduction.by), work);
            self.bytes += accumulator.heap_bytes();
        }
        self.joined = if self.joined + 1 == combinations { 0 } else { self.joined + 1 };
        Ok(self.joined == 0)
    }

    /// Sets the key to the row's next combination of values, and returns how many there are.
    #[inline]
    fn choose_key(&mut self, row: &[Option<Value>]) -> Result<usize, Error> {
        let (mut combinations, mut most) = (1_usize, COMBINATIONS_MAX);
        self.key.clear();
        for position in &self.positions {
            self.key.push(match &row[*position] {
                Some(Value::List(items)) if !items.is_empty() => {
                    let item = &items[self.joined / combinations % items.len()];
                    (combinations, most) = (combinations.saturating_mul(items.len()), most.max(items.len()));
                    item.canonical()
                }
                Some(Value::List(_)) | None => Value::Null,
                Some(value) => value.canonical(),
            });
        }
        if combinations > most {
            return Err(format!("GROUPBY puts one row into more than {COMBINATIONS_MAX} groups").into());
        }
        Ok(combinations)
    }

    /// Removes the first group, and makes it the row.
    pub fn take_row(&mut self, row: &mut Row, work: &mut Work) -> Progress {
        if !self.finish_first(work) {
            return Progress::Pending;
        }
        let Some((key, accumulators)) = self.groups.pop_first() else { return Progress::End };
        self.bytes -= group_bytes(&key, &accumulators);
        work.spend(20 + key_bytes(&key) / 16);
        row.clear();
        row.extend(key.into_iter().map(Some).chain(self.results.drain(..)));
        Progress::Row
    }

    /// Computes the results of the first group, and says whether all are there.
    fn finish_first(&mut self, work: &mut Work) -> bool {
        let Some(accumulators) = self.groups.values_mut().next() else { return true };
        for (accumulator, reduction) in accumulators.iter_mut().zip(&self.reductions).skip(self.results.len())
        {
            self.bytes -= accumulator.heap_bytes();
            let result = accumulator.finish(reduction.kind, work);
            self.bytes += accumulator.heap_bytes();
            match &result {
                None => return false,
                Some(Value::List(list)) if list.heap_bytes() >= LARGE_LIST_BYTES => {
                    self.bytes += list.heap_bytes();
                    self.large_lists.push(list.clone());
                }
                Some(_) => {}
            }
            self.results.push(result);
        }
        true
    }

    /// Frees a group or an item of a list, and says whether there was one. Later steps must have been freed.
    pub fn free_one(&mut self, work: &mut Work) -> bool {
        if self.take_row(&mut Row::new(), work) != Progress::End {
            return true;
        }
        let Some(list) = self.large_lists.last_mut() else { return false };
        self.bytes -= match Rc::get_mut(list).and_then(List::pop) {
            Some(item) => {
                work.spend(4 + item.heap_bytes() / 16);
                item.heap_bytes()
            }
            None => self.large_lists.pop().map_or(0, |list| list.heap_bytes()),
        };
        true
    }
}

#[inline]
fn key_bytes(key: &[Value]) -> usize {
    size_of_val(key) + key.iter().map(Value::heap_bytes).sum::<usize>()
}

fn group_bytes(key: &[Value], accumulators: &[Accumulator]) -> usize {
    let heap_bytes: usize = accumulators.iter().map(Accumulator::heap_bytes).sum();
    ENTRY_BYTES + key_bytes(key) + size_of_val(accumulators) + heap_bytes
}
