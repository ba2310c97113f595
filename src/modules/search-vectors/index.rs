//! Changes of the data, and how the graph follows them.
//!
//! A *difference* is a regular vector that is in the data but not in the graph, or the reverse. Differences are settled in
//! the order of their hashes, and nothing else changes the graph. So it depends only on which distinct vectors the data had
//! at each [`VectorIndex::settle_one`]. Duplicates share a node, and cannot crowd out the other neighbours of a search.

use std::rc::Rc;

use seawall_search_query::document::DocId;
use seawall_search_query::schema::Vector;
use seawall_search_query::work::Work;

use crate::basis::Basis;
use crate::code::{self, Code, Floats, Precision};
use crate::contents::{Contents, Stage};
use crate::order::{Hash, Order};
use crate::slab::{Count, Id, NONE};

/// The highest DIM.
pub const DIMENSIONS_MAX: usize = 32_768;
/// The work of looking up a hash and changing a record.
const RECORD_UNITS: usize = 50;
const FREED_PAGES: usize = 16;

/// The index of one VECTOR field.
#[derive(Debug)]
pub struct VectorIndex {
    contents: Rc<Contents>,
    /// The first posting of each key.
    keys: Order,
    vectors: Order,
    differences: Order,
}

/// An index at one moment.
#[derive(Clone, Debug)]
pub struct VectorSnapshot(pub(crate) Rc<Contents>);

impl VectorIndex {
    /// An empty index. The field has from 1 to [`DIMENSIONS_MAX`] dimensions.
    pub fn new(field: Vector) -> VectorIndex {
        let (keys, vectors, differences) = Default::default();
        VectorIndex { contents: Rc::new(Contents::new(field)), keys, vectors, differences }
    }

    pub(crate) fn contents_mut(&mut self) -> &mut Contents {
        Rc::make_mut(&mut self.contents)
    }

    /// Replaces the vectors of a key. Without a document they count for the graph, but no query finds the key.
    pub fn set(&mut self, key: &[u8], vectors: &[u8], doc: Option<DocId>, work: &mut Work) {
        work.spend(RECORD_UNITS + (key.len() + vectors.len()) / 64);
        let (key, vectors) = (Hash::of(key), vectors.chunks_exact(self.contents.field.size_bytes()));
        let new: Vec<_> = vectors.map(|vector| (Hash::of(vector), vector)).collect();
        let is_unchanged = |first: &Id| self.contents.hashes_from(*first).eq(new.iter().map(|it| it.0));
        let kept = self.keys.find(&self.contents.postings, key).filter(is_unchanged);
        let first = kept.unwrap_or_else(|| self.replace(key, &new, work));
        if first != NONE && self.contents.postings[first].doc() != doc {
            self.contents_mut().set_doc(first, doc);
        }
    }

    /// Returns the first posting. The old ones go last, so that a vector which stays is not encoded again.
    fn replace(&mut self, key: Hash, new: &[(Hash, &[u8])], work: &mut Work) -> Id {
        let first = new.iter().rfold(NONE, |next, (hash, vector)| {
            let vector = self.find_or_add(*hash, vector, work);
            self.contents_mut().add_posting(key, vector, next)
        });
        self.remove_postings(key);
        if first != NONE {
            self.keys.insert(&self.contents.postings, first);
        }
        self.settle_flat(new.len(), work);
        first
    }

    fn find_or_add(&mut self, hash: Hash, vector: &[u8], work: &mut Work) -> Id {
        work.spend(2 * RECORD_UNITS);
        let Some(id) = self.vectors.find(&self.contents.vectors, hash) else {
            work.spend(self.contents.field.dimensions / 4);
            return self.add(hash, Stage::Waiting, &code::to_floats(&self.contents.field, vector));
        };
        if self.contents.vectors[id].first_posting == NONE {
            self.differences.remove(&self.contents.vectors, hash);
        }
        id
    }

    fn add(&mut self, hash: Hash, stage: Stage, code: &[u8]) -> Id {
        let id = self.contents_mut().add_vector(hash, stage, code);
        self.vectors.insert(&self.contents.vectors, id);
        if stage == Stage::Settled || code::is_regular(code) {
            self.differences.insert(&self.contents.vectors, id);
        }
        id
    }

    /// Adds the vector of the next node of a saved graph. False if an earlier node has it.
    pub(crate) fn add_outdated(&mut self, hash: Hash, code: &[u8]) -> bool {
        self.add(hash, Stage::Settled, code);
        self.vectors.len() == self.contents.settled.len()
    }

    /// Removes the vectors of a key, if it has any.
    pub fn remove(&mut self, key: &[u8]) {
        self.remove_postings(Hash::of(key));
    }

    fn remove_postings(&mut self, key: Hash) {
        let Some(mut id) = self.keys.remove(&self.contents.postings, key) else { return };
        self.contents_mut().set_doc(id, None);
        while id != NONE {
            let posting = self.contents_mut().remove_posting(id);
            if self.contents.vectors[posting.vector].first_posting == NONE {
                self.on_unused(posting.vector);
            }
            id = posting.next_of_key;
        }
    }

    fn on_unused(&mut self, vector: Id) {
        if self.has_graph() && self.contents.vectors[vector].place().0 == Stage::Settled {
            self.differences.insert(&self.contents.vectors, vector);
        } else {
            self.remove_vector(vector);
        }
    }

    fn remove_vector(&mut self, vector: Id) {
        let hash = self.contents.vectors[vector].hash;
        self.differences.remove(&self.contents.vectors, hash);
        self.vectors.remove(&self.contents.vectors, hash);
        self.contents_mut().remove_vector(vector);
        if self.contents.vectors.is_empty() {
            // Slabs do not shrink.
            *self = VectorIndex::new(self.contents.field);
        }
    }

    fn has_graph(&self) -> bool {
        self.contents.field.hnsw.is_some()
    }

    /// How many vectors the graph has to gain or to lose. With FLAT there are none.
    pub fn differences(&self) -> usize {
        if self.has_graph() { self.differences.len() } else { 0 }
    }

    /// Adds or removes the node of the first difference, if there is one.
    pub fn settle_one(&mut self, work: &mut Work) {
        let Some(vector) = self.differences.iter().next() else { return };
        work.spend(RECORD_UNITS + self.contents.field.dimensions / 2);
        if let (Stage::Settled, node) = self.contents.vectors[vector].place() {
            self.contents_mut().remove_node(node, work);
            return self.remove_vector(vector);
        }
        if self.contents.settled.len() == 0 && self.contents.settled.precision == Precision::Bytes {
            self.choose_basis(work);
        }
        self.differences.remove(&self.contents.vectors, self.contents.vectors[vector].hash);
        self.contents_mut().settle(vector, work);
    }

    /// No answer of FLAT depends on its codes, so its vectors wait only until they suffice for a basis.
    /// Those of the sample then go one with each write.
    fn settle_flat(&mut self, added: usize, work: &mut Work) {
        let has_sample = self.differences.len() >= Basis::sample_len(self.contents.field.dimensions);
        if !self.has_graph() && (has_sample || self.contents.settled.len() > 0) {
            (0..self.differences.len().min(added + 1)).for_each(|_| self.settle_one(work));
        }
    }

    fn choose_basis(&mut self, work: &mut Work) {
        let dimensions = self.contents.field.dimensions;
        let first = self.differences.iter().take(Basis::sample_len(dimensions));
        let sample: Vec<_> = first.map(|vector| Floats::of(self.contents.code(vector)).numbers()).collect();
        work.spend(sample.len() * dimensions);
        self.contents_mut().basis = Rc::new(Basis::of_sample(sample));
    }

    /// Equal for graphs that have gone through the same changes, and 0 for an empty one. It takes constant time.
    pub fn graph_fingerprint(&self) -> u64 {
        self.contents.fingerprint
    }

    /// While a snapshot lives, the next change copies the tables of pages, and each change the pages that it writes.
    pub fn snapshot(&self) -> VectorSnapshot {
        VectorSnapshot(Rc::clone(&self.contents))
    }

    /// Bytes that it has allocated, in constant time.
    pub fn memory_bytes(&self) -> usize {
        self.bytes(Count::Kept)
    }

    /// What the vectors that wait in floats take beyond their later codes.
    #[doc(hidden)]
    pub fn surplus_bytes(&self) -> usize {
        let Contents { waiting, settled, field, .. } = &*self.contents;
        let [now, later] = [waiting, settled].map(|table| table.precision.code_bytes(field.dimensions));
        waiting.len().min(self.differences.len()) * now.saturating_sub(later)
    }

    /// What [`VectorIndex::memory_bytes`] must be.
    pub fn recount_bytes(&self) -> usize {
        self.bytes(Count::Again)
    }

    fn bytes(&self, count: Count) -> usize {
        let orders = [&self.keys, &self.vectors, &self.differences].map(|it| count.bytes(&it.pages));
        self.contents.bytes(count) + orders.iter().sum::<usize>()
    }

    /// Frees a part of an index that is no longer needed. True if the rest can be dropped at once.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        loop {
            let mut pages = FREED_PAGES;
            let mut orders = [&mut self.keys, &mut self.vectors, &mut self.differences].into_iter();
            let is_done = orders.all(|it| it.pages.free_step(&mut pages))
                && Rc::get_mut(&mut self.contents).is_none_or(|it| it.free_step(&mut pages));
            work.spend((FREED_PAGES - pages) * RECORD_UNITS);
            if is_done || work.is_spent() {
                return is_done;
            }
        }
    }
}
