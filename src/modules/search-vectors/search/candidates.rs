//! Reads the documents of candidates, in the order of their lower bounds, until no further one can be a hit.
//!
//! A document with several vectors may turn out nearer than the candidate that led to it. So whether it is read must not
//! depend on numbers of records: candidates with equal bounds are read all or not at all, with all such documents.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::query::Reach;
use seawall_search_query::work::Work;
use seawall_vectors::hnsw::Near;

use super::hits::Hits;
use super::request::{Documents, Request};
use crate::order::Hash;
use crate::slab::{Id, NONE};

/// How many further candidates are fetched with a cold one.
const FETCHED_MAX: usize = 16;

/// Which documents a candidate stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Extent {
    /// That of its posting.
    Posting,
    /// All that have the vector. Its posting is the first.
    Vector,
}

#[derive(Debug)]
pub struct Candidates {
    pub hits: Hits,
    /// Postings with their lower bounds.
    queue: BinaryHeap<Reverse<(Near, Extent)>>,
    /// The next posting of the current candidate.
    posting: Id,
    extent: Extent,
    lower: f32,
    /// The distance of the current candidate, once it is known. It saves reading most duplicates.
    distance: Option<f64>,
    read: DocSet,
    buffer: Vec<u8>,
}

impl Candidates {
    pub fn new(reach: Reach) -> Candidates {
        Candidates {
            hits: Hits::new(reach),
            queue: BinaryHeap::with_capacity(128),
            posting: NONE,
            extent: Extent::Posting,
            lower: f32::NEG_INFINITY,
            distance: None,
            read: DocSet::default(),
            buffer: Vec::new(),
        }
    }

    pub fn push(&mut self, lower: f64, posting: Id, extent: Extent) {
        self.queue.push(Reverse((Near::new((lower as f32).next_down(), posting), extent)));
    }

    /// Looks at one posting. False if no candidate is left whose lower bound is at most `up_to`.
    pub fn step(
        &mut self,
        request: &Request,
        up_to: f64,
        documents: &mut dyn Documents,
        work: &mut Work,
    ) -> bool {
        if self.posting == NONE && !self.take_next(up_to) {
            return false;
        }
        work.spend(8);
        let posting = &request.contents.postings[self.posting];
        if let Some(doc) = request.matching_doc(posting).filter(|doc| !self.read.contains(*doc)) {
            let is_only_one =
                || posting.next_of_key == NONE && request.contents.first_posting_of(doc) == self.posting;
            let known = self.distance.filter(|_| is_only_one());
            if known.is_none_or(|distance| self.hits.would_keep((doc, distance), documents, work)) {
                if documents.is_cold(doc) {
                    documents.fetch(&self.upcoming(request, doc), work);
                    return true;
                }
                self.read(request, doc, documents, work);
            }
        }
        self.posting = if self.extent == Extent::Vector { posting.next } else { NONE };
        true
    }

    /// A document, and some that are likely to be read after it. The front of a heap has most of its first elements.
    #[cold]
    fn upcoming(&self, request: &Request, first: DocId) -> Vec<DocId> {
        let mut front = Vec::from_iter(self.queue.iter().take(16 * FETCHED_MAX).map(|it| it.0.0));
        front.sort_unstable();
        let near = front.iter().take(FETCHED_MAX).filter(|it| f64::from(it.distance()) <= self.hits.limit());
        let docs = near.filter_map(|it| request.matching_doc(&request.contents.postings[it.node()]));
        [first].into_iter().chain(docs.filter(|doc| !self.read.contains(*doc))).collect()
    }

    fn take_next(&mut self, up_to: f64) -> bool {
        let Some(&Reverse((next, extent))) = self.queue.peek() else { return false };
        let is_wanted =
            next.distance() == self.lower || f64::from(next.distance()) <= up_to.min(self.hits.limit());
        if is_wanted {
            self.queue.pop();
            (self.posting, self.extent, self.lower, self.distance) =
                (next.node(), extent, next.distance(), None);
        }
        is_wanted
    }

    fn read(&mut self, request: &Request, doc: DocId, documents: &mut dyn Documents, work: &mut Work) {
        self.read.insert(doc);
        self.buffer.clear();
        documents.vectors(doc, &mut self.buffer, work);
        let vectors = self.buffer.chunks_exact(request.contents.field.size_bytes());
        work.spend(vectors.len() * (8 + request.contents.field.dimensions / 8));
        let distance = vectors.map(|it| request.origin.distance(it)).min_by(f64::total_cmp);
        if self.has_left_range(request, distance) {
            self.hits.offer((doc, self.lower.into()), documents, work);
        } else if let Some(distance) = distance {
            self.hits.offer((doc, distance), documents, work);
            self.distance = self.distance.or_else(|| self.has_read_duplicate(request).then_some(distance));
        }
    }

    /// Whether the key has lost the candidate's vector, and is outside the radius now. It stays a hit, since the other
    /// clauses of its query see the old document too. The caller tests changed documents again.
    fn has_left_range(&self, request: &Request, distance: Option<f64>) -> bool {
        let (Reach::Within(radius), contents) = (request.reach, &request.contents) else { return false };
        let is_candidate = |it| Hash::of(it) == contents.vectors[contents.postings[self.posting].vector].hash;
        !distance.is_some_and(|it| it <= radius)
            && !self.buffer.chunks_exact(contents.field.size_bytes()).any(is_candidate)
    }

    /// Whether the buffer has just the candidate's vector, and further keys have it too. The key may have changed.
    fn has_read_duplicate(&self, request: &Request) -> bool {
        let posting = &request.contents.postings[self.posting];
        posting.next != NONE && Hash::of(&self.buffer) == request.contents.vectors[posting.vector].hash
    }

    pub fn memory_bytes(&self) -> usize {
        let queue = self.queue.capacity() * size_of::<(Near, Extent)>();
        queue + self.hits.memory_bytes() + self.read.memory_bytes() + self.buffer.capacity()
    }
}
