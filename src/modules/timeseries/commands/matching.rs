//! The series that a filter finds in the database's index.
//!
//! A reply shows one moment, so the *candidates* are cloned at once: the series of the narrowest condition. They are
//! tested and sorted in slices.

use std::task::Poll;

use seawall_base::work::Work;
use seawall_engine::{Call, Failure};

use super::base;
use super::filter::{Condition, Filter};
use super::links::OpenBuckets;
use super::matches::{Answer, Finder, Forbidden, Found, LabelQuery, Matches};
use super::range_options::ReplySize;
use super::slices::Sliced;
use crate::read::{Input, Query, SERIES_UNITS, View, dismantle_each, slice, vec_bytes};
use crate::store::Series;

/// About how many entries of the index are counted to find the narrowest condition.
const COUNTED_MAX: usize = 1 << 18;
/// Up to this many candidates can be dropped at once, so the handler itself can refuse their query.
const DROPPED_MAX: usize = 1000;

#[derive(Debug)]
struct Candidate {
    found: Found,
    is_readable: bool,
    is_destination: bool,
}

/// A search among the series of this node.
#[derive(Debug)]
pub struct Search {
    filter: Filter,
    forbidden: Forbidden,
    candidates: Vec<Candidate>,
    key_bytes: usize,
    /// How many conditions the last candidate has met.
    met: usize,
    /// The range that is read of each match, and the reply for those so far.
    range: Option<(Query, ReplySize)>,
}

impl Search {
    pub fn begin(call: &Call<'_>, filter: Filter, forbidden: Forbidden) -> Result<Search, Failure> {
        // The asking node could not tell that its answer lacks keys.
        let forbidden = if call.is_asked_by_shard() { Forbidden::Refused } else { forbidden };
        let (candidates, range) = (Vec::new(), None);
        let mut search =
            Search { filter: Filter::default(), forbidden, candidates, key_bytes: 0, met: 0, range };
        match narrowest(call, filter.indexed().collect()) {
            Some(condition) => condition.terms().try_for_each(|term| search.add_candidates(call, &term))?,
            None => search.add_candidates(call, b"")?,
        }
        Ok(Search { filter, ..search })
    }

    fn add_candidates(&mut self, call: &Call<'_>, term: &[u8]) -> Result<(), Failure> {
        let budget_bytes = call.budget_bytes();
        call.each_with_term(term, |key, series: &Series| {
            if call.serves(key) {
                let found = Found {
                    key: key.into(),
                    labels: series.labels.clone(),
                    input: Input::Local(View::of(series)),
                };
                let (is_readable, is_destination) = (call.may_read_key(key), series.source().is_some());
                self.candidates.push(Candidate { found, is_readable, is_destination });
                self.key_bytes += key.len();
            }
            self.held_bytes() <= budget_bytes
        });
        base::check_budget(call, self.held_bytes())
    }

    /// LATEST.
    pub fn add_open_buckets(&mut self, call: &mut Call<'_>) {
        let mut buckets = OpenBuckets::default();
        for Candidate { found, .. } in self.candidates.iter_mut().filter(|it| it.is_destination) {
            if let Input::Local(view) = &mut found.input {
                view.show_open(buckets.of(call, &found.key));
            }
        }
    }

    /// Makes it fail if reading this range of the matches would give too much.
    pub fn limit(&mut self, query: Query, size: ReplySize) {
        self.range = Some((query, size));
    }

    pub fn answer(self, call: &mut Call<'_>, answer: Box<dyn Answer>) -> Result<(), Failure> {
        let (is_small, mut query) = (self.candidates.len() <= DROPPED_MAX, LabelQuery::new(self, answer));
        if is_small {
            _ = query.find(&mut slice())?;
        }
        call.read_in_slices(Sliced(query));
        Ok(())
    }

    fn add_match(&mut self, found: Found, matches: &mut Matches, work: &mut Work) -> Result<(), Failure> {
        let rows = match (&self.range, &found.input) {
            (Some((query, _)), Input::Local(view)) => query.row_counts(view),
            _ => Default::default(),
        };
        match (matches.insert(found, work), &mut self.range) {
            (true, Some((query, size))) => size.add(rows, query.width()),
            _ => Ok(()),
        }
    }
}

impl Finder for Search {
    fn advance(&mut self, matches: &mut Matches, work: &mut Work) -> Result<bool, Failure> {
        let Some(last) = self.candidates.last() else { return Ok(false) };
        let Poll::Ready(is_match) = self.filter.matches(&last.found.labels, &mut self.met, work) else {
            return Ok(true);
        };
        let is_admitted = is_match && self.forbidden.admits(last.is_readable)?;
        let Some(Candidate { found, .. }) = self.candidates.pop() else { return Ok(false) };
        (self.met, self.key_bytes) = (0, self.key_bytes - found.key.len());
        work.spend(SERIES_UNITS);
        match is_admitted {
            true => self.add_match(found, matches, work)?,
            false => matches.discard(found.input),
        }
        Ok(true)
    }

    fn held_bytes(&self) -> usize {
        vec_bytes(&self.candidates) + self.key_bytes + self.filter.held_bytes()
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        dismantle_each(&mut self.candidates, work, |it, work| it.found.input.dismantle(work))
    }
}

/// The condition that the fewest series meet. The limit on counting rises, so a large set is never counted in full.
fn narrowest<'f>(call: &Call<'_>, conditions: Vec<&'f Condition>) -> Option<&'f Condition> {
    let (mut most, limit) = (16, COUNTED_MAX / conditions.len().max(1));
    if conditions.len() < 2 {
        return conditions.first().copied();
    }
    loop {
        let count =
            |it: &&Condition| it.terms().fold(0, |sum, term| sum + call.count_with_term(&term, most - sum));
        let (count, index) = conditions.iter().map(count).zip(0..).min()?;
        if count < most || most >= limit {
            return Some(conditions[index]);
        }
        most = limit.min(most * 8);
    }
}
