//! What a query or a save reads: the distinct vectors, the documents that have them, and the graph. Clones share pages.

use std::rc::Rc;

use seawall_search_query::document::DocId;
use seawall_search_query::schema::{Hnsw, Vector};
use seawall_search_query::work::Work;
use seawall_vectors::hnsw::{Graph, Node};
use seawall_vectors::rows::Rows;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::basis::Basis;
use crate::code::Precision;
use crate::order::{Hash, Hashed};
use crate::slab::{Count, Id, NONE, Slab};
use crate::table::{Table, TableSpace};

const DOCS_PER_ROW: usize = 32;

/// Which table has the code of a vector.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    /// In floats, and compared by every query. Irregular vectors stay here.
    Waiting,
    /// With HNSW its row is a node of the graph.
    Settled,
}

/// A distinct vector. Without a posting it is *outdated*, and only kept as a node of the graph.
#[derive(Clone, Copy, Default, Debug)]
pub struct Distinct {
    pub hash: Hash,
    pub first_posting: Id,
    /// The row, and the stage in the lowest bit.
    place: u32,
}

impl Distinct {
    pub fn place(&self) -> (Stage, u32) {
        (if self.place & 1 == 0 { Stage::Waiting } else { Stage::Settled }, self.place >> 1)
    }

    fn move_to(&mut self, stage: Stage, row: u32) {
        self.place = row << 1 | stage as u32;
    }
}

impl Hashed for Distinct {
    fn hash(&self) -> Hash {
        self.hash
    }
}

/// One vector of one key. It is in a list of its vector, in no order, and in a list of its key.
#[derive(Clone, Copy, Default, Debug)]
pub struct Posting {
    key: Hash,
    doc: DocId,
    pub vector: Id,
    previous: Id,
    pub next: Id,
    pub next_of_key: Id,
}

impl Posting {
    /// `None` while queries must not find the key.
    pub fn doc(&self) -> Option<DocId> {
        (self.doc != NONE).then_some(self.doc)
    }
}

impl Hashed for Posting {
    fn hash(&self) -> Hash {
        self.key
    }
}

#[derive(Clone, Debug)]
pub struct Contents {
    pub field: Vector,
    pub vectors: Slab<Distinct>,
    pub postings: Slab<Posting>,
    /// The first posting of each document.
    docs: Rows<Id>,
    pub waiting: Table,
    pub settled: Table,
    /// It changes only while no vector is settled.
    pub basis: Rc<Basis>,
    /// Empty with FLAT.
    pub graph: Graph,
    /// A hash of all changes since the graph was empty.
    pub fingerprint: u64,
}

impl Contents {
    pub fn new(field: Vector) -> Contents {
        Contents {
            field,
            vectors: Slab::new(),
            postings: Slab::new(),
            docs: Rows::new(DOCS_PER_ROW),
            waiting: Table::new(Precision::Floats, field.dimensions),
            settled: Table::new(Precision::of(&field), field.dimensions),
            basis: Rc::default(),
            graph: Graph::new(field.hnsw.map_or(0, |hnsw| bounded(hnsw, field.dimensions).m)),
            fingerprint: 0,
        }
    }

    pub fn table(&self, stage: Stage) -> &Table {
        if stage == Stage::Waiting { &self.waiting } else { &self.settled }
    }

    fn table_mut(&mut self, stage: Stage) -> &mut Table {
        if stage == Stage::Waiting { &mut self.waiting } else { &mut self.settled }
    }

    pub fn code(&self, vector: Id) -> &[u8] {
        let (stage, row) = self.vectors[vector].place();
        self.table(stage).codes.get(row)
    }

    /// Adds a vector without postings, and leaves the graph as it is.
    pub fn add_vector(&mut self, hash: Hash, stage: Stage, code: &[u8]) -> Id {
        let vector = self.vectors.insert(Distinct { hash, first_posting: NONE, place: 0 });
        self.add_row(vector, stage, code);
        vector
    }

    fn add_row(&mut self, vector: Id, stage: Stage, code: &[u8]) -> u32 {
        let row = self.table_mut(stage).push(code, vector);
        self.vectors[vector].move_to(stage, row);
        row
    }

    /// Removes a vector that has no postings and no node.
    pub fn remove_vector(&mut self, vector: Id) {
        self.remove_row(vector);
        self.vectors.remove(vector);
    }

    fn remove_row(&mut self, vector: Id) {
        let (stage, row) = self.vectors[vector].place();
        if let Some(moved) = self.table_mut(stage).swap_remove(row) {
            self.vectors[moved].move_to(stage, row);
        }
    }

    /// Moves a waiting vector to the settled ones, and into the graph.
    pub fn settle(&mut self, vector: Id, work: &mut Work) {
        let code = self.settled.precision.convert(self.code(vector), &self.basis);
        self.remove_row(vector);
        let node = self.add_row(vector, Stage::Settled, &code);
        let Some(hnsw) = self.field.hnsw else { return };
        let space = TableSpace::for_links(&self.settled, self.field.metric);
        let level = self.graph.level_for(&self.vectors[vector].hash.to_bytes());
        self.graph.insert(&space, level, bounded(hnsw, self.field.dimensions).ef_construction);
        work.spend(space.take_units());
        self.record_change(node);
    }

    /// [`Contents::remove_vector`] must follow.
    pub fn remove_node(&mut self, node: Node, work: &mut Work) {
        self.record_change(node);
        let space = TableSpace::for_links(&self.settled, self.field.metric);
        self.graph.remove(&space, node);
        work.spend(space.take_units());
        if self.graph.is_empty() {
            self.fingerprint = 0;
        }
    }

    fn record_change(&mut self, node: Node) {
        let links: Vec<_> = self.graph.links(node, 0).iter().map(|it| it.to_le_bytes()).collect();
        for bytes in [self.settled.codes.get(node), links.as_flattened()] {
            self.fingerprint = xxh3_64_with_seed(bytes, self.fingerprint);
        }
    }

    /// Adds a posting without a document, at the front of both its lists.
    pub fn add_posting(&mut self, key: Hash, vector: Id, next_of_key: Id) -> Id {
        let next = self.vectors[vector].first_posting;
        let id = self.postings.insert(Posting { key, doc: NONE, vector, previous: NONE, next, next_of_key });
        if next != NONE {
            self.postings[next].previous = id;
        }
        self.vectors[vector].first_posting = id;
        id
    }

    pub fn remove_posting(&mut self, id: Id) -> Posting {
        let posting = self.postings[id];
        match posting.previous {
            NONE => self.vectors[posting.vector].first_posting = posting.next,
            previous => self.postings[previous].next = posting.next,
        }
        if posting.next != NONE {
            self.postings[posting.next].previous = posting.previous;
        }
        self.postings.remove(id);
        posting
    }

    /// The hashes of a key's vectors.
    pub fn hashes_from(&self, first: Id) -> impl Iterator<Item = Hash> {
        let next = |id: &Id| Some(self.postings[*id].next_of_key).filter(|next| *next != NONE);
        std::iter::successors(Some(first), next).map(|id| self.vectors[self.postings[id].vector].hash)
    }

    /// [`NONE`] if the document has no vector.
    pub fn first_posting_of(&self, doc: DocId) -> Id {
        let (row, at) = (doc as usize / DOCS_PER_ROW, doc as usize % DOCS_PER_ROW);
        if row < self.docs.len() { self.docs.get(row as u32)[at] } else { NONE }
    }

    /// Gives all postings of a key their document. Its former number may belong to another key already.
    pub fn set_doc(&mut self, first: Id, doc: Option<DocId>) {
        if let Some(old) = self.postings[first].doc().filter(|old| self.first_posting_of(*old) == first) {
            self.set_first_posting(old, NONE);
        }
        if let Some(doc) = doc {
            self.set_first_posting(doc, first);
        }
        let mut id = first;
        while id != NONE {
            self.postings[id].doc = doc.unwrap_or(NONE);
            id = self.postings[id].next_of_key;
        }
    }

    fn set_first_posting(&mut self, doc: DocId, first: Id) {
        let (row, at) = (doc as usize / DOCS_PER_ROW, doc as usize % DOCS_PER_ROW);
        (self.docs.len()..=row).for_each(|_| self.docs.push(&[NONE; DOCS_PER_ROW]));
        self.docs.get_mut(row as u32)[at] = first;
    }

    pub fn bytes(&self, count: Count) -> usize {
        let records = self.vectors.bytes(count) + self.postings.bytes(count) + count.bytes(&self.docs.pages);
        let codes = self.waiting.bytes(count) + self.settled.bytes(count) + self.basis.memory_bytes();
        size_of::<Contents>() + records + codes + self.graph.memory_bytes()
    }

    pub fn free_step(&mut self, pages: &mut usize) -> bool {
        self.vectors.free_step(pages)
            && self.postings.free_step(pages)
            && self.docs.pages.free_step(pages)
            && self.waiting.free_step(pages)
            && self.settled.free_step(pages)
            && self.graph.free_step(pages)
    }
}

/// The options that the graph is built with. A change is not divided, so they keep it to some milliseconds: the search
/// computes up to about EF_CONSTRUCTION × M distances, and choosing the links a few times M².
fn bounded(hnsw: Hnsw, dimensions: usize) -> Hnsw {
    let distances = (40 << 20) / (dimensions + 512);
    let m = hnsw.m.min((distances / 4).isqrt()).clamp(4, 64);
    Hnsw { m, ef_construction: hnsw.ef_construction.min(distances / m).min(2000).max(m), ..hnsw }
}
