//! Evaluates a query on a snapshot, in slices.
//!
//! `plan` flattens the query, and `lookup` finds its terms. Then each segment in turn goes through `matching`, `scoring`
//! and `ranking`. Only matches are scored, and only rows that have all words are tested for `proximity`.
//!
//! On request `meters` count for a `profile`, and `explaining` follows the scoring.

mod context;
mod explaining;
pub mod explanation;
mod labels;
mod leaves;
mod lookup;
mod matching;
mod meters;
mod occurrences;
pub mod options;
mod plan;
pub mod profile;
mod proximity;
mod ranking;
pub mod scorer;
mod scoring;
mod shapes;
mod values;

use std::mem;
use std::rc::Rc;

use seawall_search_query::document::DocSet;
use seawall_search_query::error::Error;
use seawall_search_query::query::Query;
use seawall_search_query::work::Work;

use self::context::{Context, Note};
use self::explaining::Explaining;
use self::lookup::{Inputs, Lookup, Request};
use self::matching::Matching;
use self::meters::{LookupMeter, MatchMeter};
use self::options::{Collect, Found, Hit, Options, Order, Statistics};
use self::plan::Plan;
use self::profile::{Describer, Profile, Profiling};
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
    profiling: Option<Box<Profiling>>,
    explaining: Option<Box<Explaining>>,
    found: Found,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Lookup,
    NextPart,
    Estimating,
    Matching,
    Scoring,
    Explaining,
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
            profiling: None,
            explaining: None,
            found,
        }
    }

    /// Asks for [`Found::profile`], before the first step.
    pub fn profile(&mut self, profiling: Profiling) {
        let operators = self.request.plan.operators.len();
        self.lookup.meter = Some(Box::new(LookupMeter::new(operators, profiling.names_terms)));
        self.matching.meter = Some(Box::new(MatchMeter::new(operators)));
        (self.profiling, self.found.profile) = (Some(Box::new(profiling)), Some(Box::default()));
    }

    /// Asks for [`Found::explanations`], before the first step. [`Options::within`] should name the wanted documents.
    pub fn explain(&mut self) {
        self.explaining = Some(Box::new(Explaining::new(Rc::clone(&self.state.definition))));
    }

    /// Goes on, and returns the result at the end.
    pub fn step(&mut self, work: &mut Work) -> Result<Option<Found>, Error> {
        let is_done = repeat(work, |work| {
            let (stage, before_units) = (self.stage, work.spent_units());
            self.stage = self.advance(work).unwrap_or(stage);
            self.found.profile.iter_mut().for_each(|it| count(it, stage, work.spent_units() - before_units));
            self.stage == Stage::Done
        });
        Ok(is_done.then(|| self.take_result()))
    }

    fn take_result(&mut self) -> Found {
        let mut found = mem::take(&mut self.found);
        if let (Some(profile), Some(profiling), Some(lookup), Some(matching)) =
            (&mut found.profile, &self.profiling, &self.lookup.meter, &self.matching.meter)
        {
            let (plan, definition) = (&self.request.plan, &*self.state.definition);
            let (lookups, matchings) = (&lookup.tallies[..], &matching.tallies[..]);
            profile.root = Describer { plan, definition, profiling, lookups, matchings }.root();
        }
        self.explaining.iter_mut().for_each(|it| found.explanations = mem::take(&mut it.explanations));
        found
    }

    /// Returns the next stage, if the current one is done.
    fn advance(&mut self, work: &mut Work) -> Option<Stage> {
        match self.stage {
            Stage::Lookup => self.lookup.step(&self.state, &self.request, work).then(|| self.after_lookup()),
            Stage::NextPart => self.next_part(),
            Stage::Estimating | Stage::Matching | Stage::Scoring | Stage::Explaining => self.evaluate(work),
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
            (Stage::Explaining, Some(formula)) if let Some(explaining) = &mut self.explaining => {
                explaining.step(&context, formula, &self.scoring, work).then_some(Stage::Collecting(0))
            }
            (_, Some(formula)) => {
                let next = if self.explaining.is_some() { Stage::Explaining } else { Stage::Collecting(0) };
                self.scoring.step(&context, formula, work).then_some(next)
            }
            (_, None) => Some(Stage::Collecting(0)),
        }
    }

    fn after_matching(&mut self, matches: Bitmap, work: &mut Work) -> Stage {
        self.found.total += matches.len();
        self.matching
            .meter
            .iter_mut()
            .for_each(|it| it.add_sizes(self.notes.iter().map(|note| note.estimate)));
        let has_enough =
            matches!(self.request.options.collect, Collect::Best(_, most) if most == self.found.hits.len());
        if matches.is_empty() || has_enough {
            return Stage::NextPart;
        }
        let (Request { plan, formula, .. }, matches) = (&self.request, Rc::new(matches));
        self.explaining
            .iter_mut()
            .for_each(|it| it.start(plan, formula.map(|it| it.scorer), Rc::clone(&matches)));
        self.scoring.start(plan, formula.as_ref(), matches, work);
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
        let line_bytes = self.explaining.as_ref().map_or(0, |it| it.held_bytes());
        line_bytes
            + request_bytes
            + self.lookup.held_bytes()
            + part_bytes
            + hit_bytes
            + self.found.set.memory_bytes()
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

/// The clauses have the units of the earlier stages.
fn count(profile: &mut Profile, stage: Stage, units: usize) {
    match stage {
        Stage::Scoring => profile.scoring_units += units,
        Stage::Collecting(_) | Stage::Sorting => profile.ranking_units += units,
        _ => {}
    }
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
