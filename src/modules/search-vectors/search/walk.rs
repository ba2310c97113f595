//! Takes candidates from the graph until the next node is too far away to be a hit.
//!
//! "Too far" is judged by the exact distances of the hits, with a margin for the errors of the codes. So filters, outdated
//! nodes and coarse codes make a walk longer, and its answer no worse. One that costs more than a scan is given up.

use seawall_base::tuned;
use seawall_search_query::document::DocSet;
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::work::Work;
use seawall_vectors::hnsw::{Node, OrderedSearch, Progress, Target};

use super::candidates::{Candidates, Extent};
use super::request::{Documents, Request};
use crate::slab::NONE;
use crate::table::TableSpace;

/// Expanding a node costs about as much as scanning this many vectors.
const VECTORS_PER_EXPANSION: usize = 24;
/// A range has no k that would widen the search for its first hit.
const RANGE_EF_MIN: usize = 32;
/// An error points in any direction, so its part along one line is about 1/√DIM. The margin is this many times that.
const DEVIATIONS: f64 = 3.0;
const PREFETCHED_HITS_MAX: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    Walking,
    Ended,
    NeedsScan,
}

#[derive(Debug)]
pub struct Walk {
    search: OrderedSearch,
    distances_max: usize,
    /// By what share of its radius a range is searched further.
    epsilon: f64,
    error_share: f64,
    /// The largest error of the nodes that were found.
    error: Option<f64>,
    /// The lower bound of the last node. Candidates up to it are read before the walk goes on.
    pub lower: f64,
}

impl Walk {
    /// `None` if a scan is necessary, or is expected to be faster.
    pub fn new(request: &Request, query: &VectorQuery) -> Option<Walk> {
        let (contents, hnsw) = (&request.contents, request.contents.field.hnsw?);
        let (count, epsilon, error_share) = match query.reach {
            Reach::Nearest(count) => {
                (count, 0.0, (DEVIATIONS / (contents.field.dimensions as f64).sqrt()).min(1.0))
            }
            Reach::Within(_) => (RANGE_EF_MIN, query.epsilon.unwrap_or(hnsw.epsilon).max(0.0), 1.0),
        };
        let ef = query.ef_runtime.unwrap_or(hnsw.ef_runtime).max(count);
        let distances_max = budget(request, count, ef)?;
        let space = TableSpace::for_queries(&contents.settled, contents.field.metric);
        let search = OrderedSearch::new(target(request, &space)?, ef)?;
        Some(Walk { search, distances_max, epsilon, error_share, error: None, lower: f64::NEG_INFINITY })
    }

    /// Walks to the next candidate at most.
    pub fn step(
        &mut self,
        request: &Request,
        out: &mut Candidates,
        documents: &dyn Documents,
        work: &mut Work,
    ) -> Outcome {
        let space = TableSpace::for_queries(&request.contents.settled, request.contents.field.metric);
        let Some(target) = target(request, &space) else { return Outcome::NeedsScan };
        let reach = self.reach(request, out.hits.limit());
        loop {
            let progress = self.search.step(target, reach);
            work.spend(8 + space.take_units());
            match progress {
                _ if self.search.distances() > self.distances_max => return Outcome::NeedsScan,
                Progress::Ended if reach == f32::INFINITY => return Outcome::NeedsScan,
                Progress::Ended => return Outcome::Ended,
                Progress::Found(near) => {
                    if self.error.is_none() {
                        self.prefetch_hits(request, near.node(), documents);
                    }
                    self.on_found(request, near.node(), out)
                }
                Progress::Searching if !work.is_spent() => continue,
                Progress::Searching => {}
            }
            return Outcome::Walking;
        }
    }

    /// From a node to its key's value is a chain of cache misses. Those of several nodes overlap if they go link by link.
    fn prefetch_hits(&self, request: &Request, first: Node, documents: &dyn Documents) {
        let (Reach::Nearest(count @ 2..), contents) = (request.reach, &request.contents) else { return };
        let nodes = self.search.upcoming(count.min(PREFETCHED_HITS_MAX) - 1).into_iter().chain([first]);
        let vectors = Vec::from_iter(nodes.map(|node| contents.settled.vector(node)));
        let postings = Vec::from_iter(vectors.into_iter().map(|it| contents.vectors[it].first_posting));
        let docs = postings
            .into_iter()
            .filter(|it| *it != NONE)
            .filter_map(|it| request.matching_doc(&contents.postings[it]));
        documents.prefetch(&Vec::from_iter(docs));
    }

    fn reach(&self, request: &Request, limit: f64) -> f32 {
        let limit = if limit.is_finite() { limit + limit.abs() * self.epsilon } else { limit };
        self.error.map_or(f32::INFINITY, |error| request.estimator.reach(limit, error, self.error_share))
    }

    fn on_found(&mut self, request: &Request, node: Node, out: &mut Candidates) {
        let vector = request.contents.settled.vector(node);
        let (bounds, error) = request.estimate(vector);
        (self.lower, self.error) = (bounds.lower, Some(error.max(self.error.unwrap_or(0.0))));
        let first = request.contents.vectors[vector].first_posting;
        if first != NONE {
            out.push(bounds.lower, first, Extent::Vector);
        }
    }

    pub fn memory_bytes(&self, request: &Request) -> usize {
        self.search.memory_bytes(&request.contents.graph)
    }
}

fn target<'a>(request: &'a Request, space: &'a TableSpace<'_>) -> Option<Target<'a>> {
    Some(Target { graph: &request.contents.graph, space, vector: request.settled_code.as_ref()? })
}

/// How many distances a walk may compute. `None` if it is expected to cost more than a scan.
fn budget(request: &Request, count: usize, ef: usize) -> Option<usize> {
    let (nodes, waiting) = (request.contents.graph.len(), request.contents.waiting.len());
    let matches = request.filter.as_ref().map_or(usize::MAX, DocSet::len).min(nodes + waiting);
    let expansions = ef.max(count.saturating_mul(nodes).checked_div(matches)?);
    let saved = matches.checked_sub(waiting)?;
    (expansions.saturating_mul(tuned!(VECTORS_PER_EXPANSION, 0..=1)) < saved).then_some(saved / 2 + 512)
}
