//! Evaluates a query on a snapshot, in slices.
//!
//! `plan` flattens the query, and `lookup` finds its terms. Then each segment in turn goes through `matching`, `scoring`
//! and `ranking`. Only matches are scored, and only rows that have all words are tested for `proximity`.

mod context;
mod leaves;
mod lookup;
mod matching;
mod occurrences;
pub mod options;
mod plan;
mod proximity;
mod ranking;
pub mod scorer;
mod scoring;
mod values;

use std::mem;
use std::rc::Rc;

use seawall_search_query::document::DocSet;
use seawall_search_query::error::Error;
use seawall_search_query::query::Query;
use seawall_search_query::work::Work;

use self::context::{Context, Note};
use self::lookup::{Inputs, Lookup, Request};
use self::matching::Matching;
use self::options::{Collect, Found, Hit, Options, Order, Statistics};
use self::plan::Plan;
use self::ranking::Ranking;
use self::scorer::{Formula, Scorer};
use self::scoring::Scoring;
use crate::collections::bitmap::Bitmap;
use crate::collections::bytes_of;
use crate::slices::{repeat, take_chunk};
use crate::snapshot::{Snapshot, State};

/// A search in progress.
#[derive(Debug)]
pub struct Search {
    state: Rc<State>,
    request: Request,
    stage: Stage,
    lookup: Lookup,
    /// The part that is being searched.
    part: usize,
    inputs: Inputs,
    notes: Vec<Note>,
    matching: Matching,
    scoring: Scoring,
    /// `None` if no hits need sorting.
    ranking: Option<Ranking>,
    found: Found,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Lookup,
    NextPart,
    Estimating,
    Matching,
    Scoring,
    /// With the number of the next match.
    Collecting(usize),
    Sorting,
    Done,
}

impl Search {
    /// Evaluates [`Query::root`].
    pub fn new(snapshot: Snapshot, query: Rc<Query>, options: Options) -> Search {
        let state = snapshot.0;
        let request = request(&state, &query, options);
        let ranking = match request.options.collect {
            Collect::Best(Order::Any, _) if !is_normalized(&request) => None,
            Collect::Best(order, most @ 1..) => Some(Ranking::new(&state, order, most)),
            _ => None,
        };
        let (lookup, notes) = (Lookup::new(&state), Vec::with_capacity(request.plan.operators.len()));
        let (inputs, matching, scoring, found) = Default::default();
        Search {
            state,
            request,
            stage: Stage::Lookup,
            lookup,
            part: 0,
            inputs,
            notes,
            matching,
            scoring,
            ranking,
            found,
        }
    }

    /// Goes on, and returns the result at the end.
    pub fn step(&mut self, work: &mut Work) -> Result<Option<Found>, Error> {
        let is_done = repeat(work, |work| {
            self.stage = self.advance(work).unwrap_or(self.stage);
            self.stage == Stage::Done
        });
        Ok(is_done.then(|| mem::take(&mut self.found)))
    }

    /// Returns the next stage, if the current one is done.
    fn advance(&mut self, work: &mut Work) -> Option<Stage> {
        match self.stage {
            Stage::Lookup => self.lookup.step(&self.state, &self.request, work).then(|| self.after_lookup()),
            Stage::NextPart => self.next_part(),
            Stage::Estimating | Stage::Matching | Stage::Scoring => self.evaluate(work),
            Stage::Collecting(next) => Some(self.collect(next, work)),
            Stage::Sorting => self.sort(work).then_some(Stage::Done),
            Stage::Done => None,
        }
    }

    fn after_lookup(&mut self) -> Stage {
        if self.request.options.collect != Collect::Statistics {
            return Stage::NextPart;
        }
        let terms = mem::take(&mut self.lookup.counts);
        self.found.statistics =
            Statistics { documents: self.state.len as u64, length: self.state.length, terms };
        Stage::Done
    }

    fn next_part(&mut self) -> Option<Stage> {
        let Some(inputs) = self.lookup.inputs.pop() else { return Some(Stage::Sorting) };
        (self.part, self.inputs) = (self.lookup.inputs.len(), inputs);
        let within = match self.request.options.within {
            Some(_) if self.inputs.within.is_empty() => return None,
            Some(_) => Rc::new(mem::take(&mut self.inputs.within)),
            None => Rc::clone(&self.state.live_part(self.part)?.live),
        };
        self.notes.clear();
        self.matching.start(self.request.plan.root(), within);
        Some(Stage::Estimating)
    }

    fn evaluate(&mut self, work: &mut Work) -> Option<Stage> {
        let (plan, segment) = (&self.request.plan, self.state.segment(self.part));
        let mut context = Context { plan, segment, inputs: &self.inputs, notes: &mut self.notes };
        match (self.stage, &self.request.formula) {
            (Stage::Estimating, _) => context.estimate(work).then_some(Stage::Matching),
            (Stage::Matching, _) => {
                self.matching.step(&mut context, work).map(|it| self.after_matching(it, work))
            }
            (_, formula) => formula
                .is_none_or(|it| self.scoring.step(&context, &it, work))
                .then_some(Stage::Collecting(0)),
        }
    }

    fn after_matching(&mut self, matches: Bitmap, work: &mut Work) -> Stage {
        self.found.total += matches.len();
        let has_enough =
            matches!(self.request.options.collect, Collect::Best(_, most) if most == self.found.hits.len());
        if matches.is_empty() || has_enough {
            return Stage::NextPart;
        }
        self.scoring.start(&self.request.plan, self.request.formula.as_ref(), Rc::new(matches), work);
        Stage::Scoring
    }

    fn collect(&mut self, next: usize, work: &mut Work) -> Stage {
        let (all_rows, scores) = self.scoring.results();
        let chunk = take_chunk(&mut (next..all_rows.len()), 4, work);
        let (rows, scores) = (&all_rows[chunk.clone()], &scores[chunk]);
        if is_normalized(&self.request) {
            self.found.highest_score = scores.iter().copied().fold(self.found.highest_score, f64::max);
        }
        let (segment, mut taken) = (self.state.segment(self.part), rows.len());
        let hits =
            rows.iter().zip(scores).map(|(row, score)| Hit { doc: segment.row(*row).doc, score: *score });
        match (&mut self.ranking, self.request.options.collect) {
            (Some(ranking), _) => taken = ranking.offer(&self.state, self.part, (rows, scores), work),
            (None, Collect::Best(_, most)) => {
                extend_hits(&mut self.found.hits, hits, most.min(self.state.len))
            }
            (None, _) => hits.for_each(|hit| self.found.set.insert(hit.doc)),
        }
        if next + taken == all_rows.len() { Stage::NextPart } else { Stage::Collecting(next + taken) }
    }

    fn sort(&mut self, work: &mut Work) -> bool {
        let (Some(ranking), Collect::Best(_, most)) = (&mut self.ranking, self.request.options.collect)
        else {
            return true;
        };
        let Found { hits, total, highest_score, .. } = &mut self.found;
        hits.reserve_exact(most.min(*total) - hits.len());
        ranking.finish(&self.state, if *highest_score > 0.0 { *highest_score } else { 1.0 }, hits, work)
    }

    /// Bytes that it has allocated, without the snapshot.
    pub fn held_bytes(&self) -> usize {
        let Request { plan, options, .. } = &self.request;
        let range_bytes: usize = options.ranges.iter().map(DocSet::memory_bytes).sum();
        let request_bytes =
            bytes_of(&plan.operators) + options.within.as_ref().map_or(0, bytes_of) + range_bytes;
        let part_bytes = bytes_of(&self.notes) + self.matching.held_bytes() + self.scoring.held_bytes();
        let hit_bytes = self.ranking.as_ref().map_or(0, Ranking::held_bytes) + bytes_of(&self.found.hits);
        request_bytes + self.lookup.held_bytes() + part_bytes + hit_bytes + self.found.set.memory_bytes()
    }
}

fn request(state: &State, query: &Query, options: Options) -> Request {
    let scorer = match options.collect {
        Collect::Best(_, 0) | Collect::Set => None,
        Collect::Best(..) => options.scorer,
        Collect::Statistics => Some(Scorer::default()),
    };
    let of_shards = options.statistics.as_ref().map(|it| (it.documents, it.length));
    let (documents, length) = of_shards.unwrap_or((state.len as u64, state.length));
    let formula = scorer.map(|scorer| Formula::new(scorer, documents, length));
    Request { plan: Plan::new(&query.root, &state.definition, scorer), options, formula }
}

fn is_normalized(request: &Request) -> bool {
    request.formula.is_some_and(|it| it.scorer == Scorer::Bm25StdNorm)
}

/// Appends hits until there are `most`. A long list grows to that size at once, since moving it would take long.
fn extend_hits(hits: &mut Vec<Hit>, more: impl Iterator<Item = Hit>, most: usize) {
    const MOVED_HITS_MAX: usize = 1 << 16;
    if hits.len() >= MOVED_HITS_MAX {
        hits.reserve_exact(most - hits.len());
    }
    hits.extend(more.take(most - hits.len()));
}
