//! What a profiled search counts for each operator while it runs. Other searches have no meters.

use seawall_search_query::work::Work;

use super::labels;
use super::plan::OperatorId;
use crate::collections::bytes_of;
use crate::expansion::Entry;
use crate::segment::dictionary::TermKind;
use crate::snapshot::State;

/// How many of the terms that fit patterns a profile names: for one clause, and in all.
const CLAUSE_TERMS_MAX: usize = 100;
const NAMED_TERMS_MAX: usize = 2000;

/// The finding of an operator's terms.
#[derive(Clone, Default, Debug)]
pub struct LookupTally {
    pub units: usize,
    pub term_count: usize,
    /// The first terms, each with the length of its posting lists.
    pub terms: Vec<(String, usize)>,
}

#[derive(Debug)]
pub struct LookupMeter {
    pub tallies: Vec<LookupTally>,
    names_left: usize,
    name_bytes: usize,
}

impl LookupMeter {
    pub fn new(operators: usize, names_terms: bool) -> LookupMeter {
        let names_left = if names_terms { NAMED_TERMS_MAX } else { 0 };
        LookupMeter { tallies: vec![LookupTally::default(); operators], names_left, name_bytes: 0 }
    }

    pub fn add_term(
        &mut self,
        id: OperatorId,
        state: &State,
        (kind, term): (TermKind, &[u8]),
        entries: &[Entry],
    ) {
        let tally = &mut self.tallies[id];
        tally.term_count += 1;
        if self.names_left > 0 && tally.terms.len() < CLAUSE_TERMS_MAX {
            let len =
                |it: &Entry| state.segment(it.part as usize).dictionary(kind).list(it.term as usize).len();
            let name = labels::term(kind, term);
            (self.names_left, self.name_bytes) = (self.names_left - 1, self.name_bytes + name.len());
            tally.terms.push((name, entries.iter().map(len).sum()));
        }
    }

    pub fn held_bytes(&self) -> usize {
        bytes_of(&self.tallies) + self.name_bytes
    }
}

/// The matching of an operator, summed over all segments.
#[derive(Clone, Copy, Default, Debug)]
pub struct MatchTally {
    /// With those of its children.
    pub units: usize,
    pub matches: usize,
    /// The sum of its estimates.
    pub size: usize,
}

/// Has a clock that counts the units of matching across slices.
#[derive(Debug)]
pub struct MatchMeter {
    pub tallies: Vec<MatchTally>,
    paused_at_units: usize,
    /// What the current slice had spent when the clock went on.
    slice_units: usize,
}

impl MatchMeter {
    pub fn new(operators: usize) -> MatchMeter {
        MatchMeter { tallies: vec![MatchTally::default(); operators], paused_at_units: 0, slice_units: 0 }
    }

    pub fn resume(&mut self, work: &Work) {
        self.slice_units = work.spent_units();
    }

    pub fn pause(&mut self, work: &Work) {
        self.paused_at_units = self.now_units(work);
    }

    pub fn now_units(&self, work: &Work) -> usize {
        self.paused_at_units + (work.spent_units() - self.slice_units)
    }

    pub fn add_sizes(&mut self, sizes: impl Iterator<Item = usize>) {
        for (tally, size) in self.tallies.iter_mut().zip(sizes) {
            tally.size = tally.size.saturating_add(size);
        }
    }
}
