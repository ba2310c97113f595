//! KNN and ranges, in slices. A scan of codes and a walk through the graph find candidates, whose keys are then read.

mod candidates;
mod hits;
mod request;
mod scan;
mod walk;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::work::Work;

use self::candidates::Candidates;
pub use self::request::Documents;
use self::request::Request;
use self::scan::Scan;
use self::walk::{Outcome, Walk};
use crate::index::VectorSnapshot;

/// A search for the documents near a vector. A document is as near as the nearest of its vectors.
#[derive(Debug)]
pub struct VectorSearch {
    request: Request,
    scan: Scan,
    walk: Option<Walk>,
    candidates: Candidates,
    has_all_hits: bool,
}

impl VectorSearch {
    /// Begins a search among the documents of the filter, or among all.
    pub fn new(snapshot: VectorSnapshot, query: &VectorQuery, filter: Option<DocSet>) -> VectorSearch {
        let (request, candidates) = (Request::new(snapshot.0, query, filter), Candidates::new(query.reach));
        let (walk, limit) = (Walk::new(&request, query), candidates.hits.limit());
        let scan =
            if walk.is_some() { Scan::of_waiting(&request, limit) } else { Scan::of_all(&request, limit) };
        VectorSearch { request, scan, walk, candidates, has_all_hits: query.reach == Reach::Nearest(0) }
    }

    /// Runs a slice. The last one returns the hits with their exact distances, ordered by those and then by key.
    pub fn step(&mut self, documents: &mut dyn Documents, work: &mut Work) -> Option<Vec<(DocId, f64)>> {
        loop {
            work.spend(1);
            if !self.has_all_hits {
                self.advance(documents, work);
            } else if let Some(hits) = self.candidates.hits.sort_step(documents, work) {
                return Some(hits);
            }
            if work.is_spent() {
                return None;
            }
        }
    }

    fn advance(&mut self, documents: &mut dyn Documents, work: &mut Work) {
        let (request, candidates) = (&self.request, &mut self.candidates);
        let up_to = self.walk.as_ref().map_or(f64::INFINITY, |walk| walk.lower);
        if self.scan.step(request, candidates, work) || candidates.step(request, up_to, documents, work) {
            return;
        }
        let limit = candidates.hits.limit();
        match self.walk.as_mut().map(|walk| walk.step(request, candidates, documents, work)) {
            Some(Outcome::Walking) => {}
            Some(Outcome::Ended) => self.walk = None,
            Some(Outcome::NeedsScan) => (self.walk, self.scan) = (None, Scan::of_all(request, limit)),
            // Keys that the scan had counted on have changed since the snapshot.
            None if limit > self.scan.limit => self.scan = Scan::of_all(request, limit).with_fixed_limit(),
            None => self.has_all_hits = true,
        }
    }

    /// Bytes that it has allocated, without the snapshot.
    pub fn held_bytes(&self) -> usize {
        let walk = self.walk.as_ref().map_or(0, |walk| walk.memory_bytes(&self.request));
        self.request.memory_bytes() + self.scan.memory_bytes() + walk + self.candidates.memory_bytes()
    }
}
