//! The first stage of a search: finds the posting lists of all terms, and the rows of the documents that were given.

use std::collections::BTreeMap;

use seawall_base::injected;
use seawall_search_query::document::DocId;
use seawall_search_query::work::Work;

use super::meters::LookupMeter;
use super::options::{Collect, Options};
use super::plan::{Operator, Plan, TermSet};
use super::scorer::Formula;
use crate::collections::bitmap::Bitmap;
use crate::collections::bytes_of;
use crate::collections::paged::Paged;
use crate::collections::table::TREE_ENTRY_BYTES;
use crate::expansion::{Expansion, Selector};
use crate::slices::{copy_units, repeat};
use crate::snapshot::State;

/// A term of the query that a part has.
#[derive(Clone, Copy, Default, Debug)]
pub struct List {
    pub operator: u32,
    pub term: u32,
    /// Its weight times its IDF.
    pub factor: f64,
}

/// What has been found in one part.
#[derive(Default, Debug)]
pub struct Inputs {
    /// By operator, and then in the byte order of the terms.
    pub lists: Paged<List>,
    pub within: Bitmap,
    pub ranges: BTreeMap<usize, Bitmap>,
}

#[derive(Default, Debug)]
pub struct Lookup {
    /// One for each part.
    pub inputs: Vec<Inputs>,
    /// For `Collect::Statistics`.
    pub counts: BTreeMap<Vec<u8>, u64>,
    pub meter: Option<Box<LookupMeter>>,
    expansion: Expansion,
    next_operator: usize,
    next_within: usize,
    next_range: usize,
    next_in_range: DocId,
    found_bytes: usize,
}

/// What stays the same throughout a search.
#[derive(Debug)]
pub struct Request {
    pub plan: Plan,
    pub options: Options,
    pub formula: Option<Formula>,
}

impl Lookup {
    pub fn new(state: &State) -> Lookup {
        Lookup { inputs: state.parts.iter().map(|_| Inputs::default()).collect(), ..Lookup::default() }
    }

    pub fn step(&mut self, state: &State, request: &Request, work: &mut Work) -> bool {
        repeat(work, |work| {
            let is_done = match request.plan.operators.get(self.next_operator) {
                Some(Operator::Terms(set)) if injected!("pattern-at-once") => {
                    (0..).any(|_: u64| self.expand(state, request, set, work))
                }
                Some(Operator::Terms(set)) => self.expand_metered(state, request, set, work),
                Some(_) => true,
                None => return self.place_next(state, &request.options, work),
            };
            self.next_operator += usize::from(is_done);
            false
        })
    }

    fn expand_metered(&mut self, state: &State, request: &Request, set: &TermSet, work: &mut Work) -> bool {
        let before_units = work.spent_units();
        let is_done = self.expand(state, request, set, work);
        if let Some(meter) = &mut self.meter {
            meter.tallies[self.next_operator].units += work.spent_units() - before_units;
        }
        is_done
    }

    fn expand(&mut self, state: &State, request: &Request, set: &TermSet, work: &mut Work) -> bool {
        self.expansion.step(state, (&set.selector, set.needs_idf), work, |term, entries, documents, work| {
            if let (Some(meter), Selector::Fitting(..)) = (&mut self.meter, &set.selector) {
                meter.add_term(self.next_operator, state, (set.selector.kind(), term), entries);
            }
            let name = |work: &mut Work| {
                work.spend(30 + copy_units(term.len()));
                [&[set.selector.kind() as u8], term].concat()
            };
            if request.options.collect != Collect::Statistics {
                let in_all_shards =
                    request.options.statistics.as_ref().and_then(|it| it.terms.get(&name(work)));
                let formula = request.formula.filter(|_| set.needs_idf);
                let factor =
                    set.weight * formula.map_or(1.0, |it| it.idf(*in_all_shards.unwrap_or(&documents)));
                for entry in entries {
                    let list = List { operator: self.next_operator as u32, term: entry.term, factor };
                    self.inputs[entry.part as usize].lists.push(list);
                }
                self.found_bytes += entries.len() * size_of::<List>();
                work.spend(3 + entries.len());
            } else if documents > 0 && self.counts.insert(name(work), documents).is_none() {
                self.found_bytes += term.len() + TREE_ENTRY_BYTES;
            }
        })
    }

    /// Finds the row of one given document. Returns whether none was left.
    fn place_next(&mut self, state: &State, options: &Options, work: &mut Work) -> bool {
        if let Some(doc) = options.within.as_ref().and_then(|docs| docs.get(self.next_within)) {
            self.next_within += 1;
            self.place(state, *doc, None, work);
            return false;
        }
        let Some(range) = options.ranges.get(self.next_range) else { return true };
        if let Some(doc) = range.first_from(self.next_in_range) {
            self.next_in_range = doc + 1;
            self.place(state, doc, Some(self.next_range), work);
        } else {
            work.spend(copy_units(range.memory_bytes()));
            (self.next_range, self.next_in_range) = (self.next_range + 1, 0);
        }
        false
    }

    fn place(&mut self, state: &State, doc: DocId, range: Option<usize>, work: &mut Work) {
        let Some(location) = state.locate(doc) else { return };
        let inputs = &mut self.inputs[location.part()];
        let rows = range.map_or(&mut inputs.within, |range| inputs.ranges.entry(range).or_default());
        let before_bytes = rows.memory_bytes();
        rows.insert(location.row);
        self.found_bytes += rows.memory_bytes() - before_bytes;
        work.spend(1 + copy_units(rows.memory_bytes() - before_bytes));
    }

    pub fn held_bytes(&self) -> usize {
        bytes_of(&self.inputs)
            + self.found_bytes
            + self.expansion.held_bytes()
            + self.meter.as_ref().map_or(0, |it| it.held_bytes())
    }
}
