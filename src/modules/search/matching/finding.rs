//! Finds and orders the matches: first the ranges of vectors, then the filter of KNN and KNN itself, then the scores.

use std::collections::VecDeque;
use std::mem;

use seawall_search_index::{self as segments, Collect, Found, Hit, Search};
use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::error::Error;
use seawall_search_query::query::Node;
use seawall_search_query::work::Work;
use seawall_search_vectors::VectorSnapshot;

use super::costs::{Activity, Costs};
use super::explanations::Explanations;
use super::matches::{Moment, Origin, Present, vector_queries};
use super::neighbours::Neighbours;
use super::ordering::Sorter;
use super::plan::Plan;
use super::selection::Order;
use crate::index::Index;

#[derive(Debug)]
pub struct Finding {
    pub moment: Moment,
    pub total: usize,
    /// Only for FT.PROFILE.
    pub costs: Option<Box<Costs>>,
    /// Only for EXPLAINSCORE.
    pub explanations: Option<Box<Explanations>>,
    /// For each of the vector queries that have not begun.
    vectors: VecDeque<VectorSnapshot>,
    /// The documents of INKEYS, and later those of KNN.
    within: Option<Vec<DocId>>,
    ranges: Vec<DocSet>,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Beginning,
    Range(Neighbours),
    Filter(Box<Search>),
    Nearest(Neighbours),
    /// Whether its hits come in the wanted order.
    Matching(Box<Search>, bool),
    Sorting(Box<Sorter>),
    /// Scores the hits of the page again.
    Explaining(Box<Search>, Vec<Hit>),
    Done(Vec<Hit>),
}

impl Finding {
    /// The index must have caught up.
    pub fn new(plan: &Plan, index: &Index) -> Finding {
        let vectors = vector_queries(&plan.query).map(|it| index.vectors[&it.field].snapshot()).collect();
        let within = plan.selection.options.in_keys.as_ref().map(|keys| documents_of(keys, index));
        Finding {
            moment: Moment::of(index),
            total: 0,
            costs: plan.selection.profile.map(|detail| Box::new(Costs::new(plan, detail))),
            explanations: plan.selection.explains.then(Box::default),
            vectors,
            within,
            ranges: Vec::new(),
            stage: Stage::Beginning,
        }
    }

    /// The hits in their order, with those that are to be skipped.
    pub fn hits(&self) -> Option<&[Hit]> {
        if let Stage::Done(hits) = &self.stage { Some(hits) } else { None }
    }

    /// Goes on until it has the hits, or the slice is over.
    pub fn step(&mut self, plan: &Plan, present: Present<'_>, work: &mut Work) -> Result<(), Error> {
        while let Some(stage) = self.next_stage_counted(plan, present, work)? {
            self.stage = stage;
            if work.is_spent() {
                break;
            }
        }
        Ok(())
    }

    fn next_stage_counted(
        &mut self,
        plan: &Plan,
        present: Present<'_>,
        work: &mut Work,
    ) -> Result<Option<Stage>, Error> {
        let (activity, before_units) = (self.activity(), work.spent_units());
        let mut next = self.next_stage(plan, present, work)?;
        self.costs.iter_mut().for_each(|it| it.add(activity, work.spent_units() - before_units));
        if let Some(stage) = &mut next {
            self.profile(plan, stage);
        }
        Ok(next)
    }

    fn activity(&self) -> Activity {
        match self.stage {
            Stage::Range(_) | Stage::Nearest(_) => Activity::Vectors(self.ranges.len()),
            Stage::Beginning | Stage::Filter(_) | Stage::Matching(..) => Activity::Search,
            Stage::Sorting(_) | Stage::Done(_) => Activity::Sorting,
            Stage::Explaining(..) => Activity::Explaining,
        }
    }

    /// The stage has not begun, and all earlier ones are counted.
    fn profile(&self, plan: &Plan, stage: &mut Stage) {
        if let (Some(costs), Stage::Filter(search) | Stage::Matching(search, _)) = (&self.costs, stage) {
            search.profile(costs.profiling(plan));
        }
    }

    fn next_stage(
        &mut self,
        plan: &Plan,
        present: Present<'_>,
        work: &mut Work,
    ) -> Result<Option<Stage>, Error> {
        let snapshot = &self.moment.snapshot;
        Ok(match &mut self.stage {
            Stage::Beginning => Some(self.begin(plan)),
            Stage::Range(it) => it.step(snapshot, present, work).map(|near| self.after_range(plan, near)),
            Stage::Filter(it) => it.step(work)?.map(|found| self.after_filter(plan, found)),
            Stage::Nearest(it) => it.step(snapshot, present, work).map(|near| self.after_knn(plan, near)),
            &mut Stage::Matching(ref mut it, is_ordered) => {
                it.step(work)?.map(|found| self.after_matching(plan, found, is_ordered))
            }
            Stage::Sorting(it) => {
                it.step(&self.moment, present, work)?.map(|hits| self.after_sorting(plan, hits))
            }
            Stage::Explaining(it, hits) => it.step(work)?.map(|found| {
                self.explanations.get_or_insert_default().keep(found, it.held_bytes());
                Stage::Done(mem::take(hits))
            }),
            Stage::Done(_) => None,
        })
    }

    fn begin(&mut self, plan: &Plan) -> Stage {
        if self.ranges.len() < plan.query.ranges.len() {
            Stage::Range(self.neighbours(plan, None))
        } else if plan.query.knn.is_none() {
            self.matching(plan)
        } else if plan.query.root == Node::All && self.within.is_none() {
            Stage::Nearest(self.neighbours(plan, None))
        } else {
            Stage::Filter(self.search(plan, Collect::Set, false))
        }
    }

    /// Begins the next vector query.
    fn neighbours(&mut self, plan: &Plan, filter: Option<DocSet>) -> Neighbours {
        let next = self.vectors.pop_front().zip(vector_queries(&plan.query).nth(self.ranges.len()));
        let (vectors, query) = next.expect("each vector query has a snapshot, and begins once");
        Neighbours::new(vectors, query, filter)
    }

    fn after_range(&mut self, plan: &Plan, near: Vec<(DocId, f64)>) -> Stage {
        self.ranges.push(set_of(&near));
        self.moment.distances.push(near);
        self.begin(plan)
    }

    fn after_filter(&mut self, plan: &Plan, mut found: Found) -> Stage {
        self.note(&mut found);
        Stage::Nearest(self.neighbours(plan, Some(found.set)))
    }

    /// Keeps what a profile or an explanation needs of a search.
    fn note(&mut self, found: &mut Found) {
        if let (Some(costs), Some(profile)) = (&mut self.costs, found.profile.take()) {
            costs.add_search(*profile);
        }
        self.explanations.iter_mut().for_each(|it| it.highest_score = found.highest_score);
    }

    /// Without a filter all scores are 0, so that the distances decide.
    fn after_knn(&mut self, plan: &Plan, near: Vec<(DocId, f64)>) -> Stage {
        self.total = near.len();
        let stage = if plan.selection.needs_scores() && plan.query.root != Node::All {
            self.within = Some(near.iter().map(|it| it.0).collect());
            self.matching(plan)
        } else {
            sorting(plan, near.iter().map(|it| Hit { doc: it.0, score: 0.0 }).collect())
        };
        self.moment.distances.push(near);
        stage
    }

    fn matching(&mut self, plan: &Plan) -> Stage {
        let ordered = order_of_segments(plan).map(|order| Collect::Best(order, plan.selection.end()));
        let is_ordered = ordered.is_some();
        let collect = ordered.unwrap_or(Collect::Best(segments::Order::Any, usize::MAX));
        Stage::Matching(self.search(plan, collect, plan.selection.needs_scores()), is_ordered)
    }

    fn after_matching(&mut self, plan: &Plan, mut found: Found, is_ordered: bool) -> Stage {
        self.note(&mut found);
        self.total = found.total;
        if is_ordered { self.after_sorting(plan, found.hits) } else { sorting(plan, found.hits) }
    }

    fn after_sorting(&mut self, plan: &Plan, hits: Vec<Hit>) -> Stage {
        let page = hits.get(plan.selection.skip..).unwrap_or_default();
        if !plan.selection.explains
            || page.is_empty()
            || plan.query.knn.is_some() && plan.query.root == Node::All
        {
            return Stage::Done(hits);
        }
        self.within = Some(page.iter().map(|it| it.doc).collect());
        let mut search = self.search(plan, Collect::Best(segments::Order::Any, usize::MAX), true);
        search.explain();
        Stage::Explaining(search, hits)
    }

    fn search(&mut self, plan: &Plan, collect: Collect, is_scored: bool) -> Box<Search> {
        let options = segments::Options {
            scorer: is_scored.then_some(plan.selection.options.scorer),
            collect,
            within: self.within.take(),
            ranges: self.ranges.clone(),
            statistics: plan.statistics.clone(),
        };
        Box::new(Search::new(self.moment.snapshot.clone(), plan.query.clone(), options))
    }

    pub fn held_bytes(&self) -> usize {
        let of_stage = match &self.stage {
            Stage::Beginning => 0,
            Stage::Range(it) | Stage::Nearest(it) => it.held_bytes(),
            Stage::Filter(it) | Stage::Matching(it, _) => it.held_bytes(),
            Stage::Sorting(it) => it.held_bytes(),
            Stage::Explaining(it, hits) => it.held_bytes() + hits.capacity() * size_of::<Hit>(),
            Stage::Done(hits) => hits.capacity() * size_of::<Hit>(),
        };
        let of_reports = self.costs.as_ref().map_or(0, |it| it.held_bytes)
            + self.explanations.as_ref().map_or(0, |it| it.held_bytes);
        of_stage
            + of_reports
            + self.moment.held_bytes()
            + self.ranges.iter().map(DocSet::memory_bytes).sum::<usize>()
    }
}

fn documents_of(keys: &[Vec<u8>], index: &Index) -> Vec<DocId> {
    let mut all: Vec<_> = keys.iter().filter_map(|key| index.store.find(key)).collect();
    all.sort_unstable();
    all.dedup();
    all
}

pub fn set_of(near: &[(DocId, f64)]) -> DocSet {
    let mut set = DocSet::default();
    near.iter().rev().for_each(|it| set.insert(it.0));
    set
}

/// `None` if the segments cannot give the wanted order.
fn order_of_segments(plan: &Plan) -> Option<segments::Order> {
    match &plan.selection.order {
        _ if plan.selection.most == 0 => Some(segments::Order::Any),
        Order::Score => plan.query.knn.is_none().then_some(segments::Order::Score),
        Order::Key => Some(segments::Order::Key),
        Order::Any => Some(segments::Order::Any),
        Order::By { name, is_ascending } => {
            let (field, _) = plan.definition.field(name).filter(|it| it.1.has_column())?;
            Some(segments::Order::Column { field, ascending: *is_ascending })
        }
    }
}

fn sorting(plan: &Plan, hits: Vec<Hit>) -> Stage {
    let origin = plan.sort_key().map(|it| Origin::of(&it, &plan.query, &plan.definition));
    Stage::Sorting(Box::new(Sorter::new(hits, origin, plan.direction(), plan.selection.end())))
}
