//! Runs a KNN clause or a VECTOR_RANGE.

use seawall_data::keyspace::EntryRef;
use seawall_data::types::listpack::Item;
use seawall_engine::state::ColdCopy;
use seawall_search_index::Snapshot;
use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::query::VectorQuery;
use seawall_search_query::schema::{FieldId, KeyType, Kind};
use seawall_search_query::sorting::Sorting;
use seawall_search_query::work::Work;
use seawall_search_vectors::{Documents, VectorSearch, VectorSnapshot, distance, prefetch};

use super::matches::Present;
use crate::source::Stored;

const LOOKUP_UNITS: usize = 20;

#[derive(Debug)]
pub enum Neighbours {
    Searching(Box<VectorSearch>, FieldId),
    Sorting(Sorting<(DocId, f64)>),
}

impl Neighbours {
    pub fn new(vectors: VectorSnapshot, query: &VectorQuery, filter: Option<DocSet>) -> Neighbours {
        Neighbours::Searching(Box::new(VectorSearch::new(vectors, query, filter)), query.field)
    }

    /// The neighbours with their distances, sorted by document.
    pub fn step(
        &mut self,
        snapshot: &Snapshot,
        present: Present<'_>,
        work: &mut Work,
    ) -> Option<Vec<(DocId, f64)>> {
        if let Neighbours::Searching(search, field) = self {
            let found = search.step(&mut Vectors { snapshot, present, field: *field }, work)?;
            *self = Neighbours::Sorting(Sorting::new(found));
        }
        let Neighbours::Sorting(sorting) = self else { return None };
        sorting.step(|one, other| one.0.cmp(&other.0), work)
    }

    pub fn held_bytes(&self) -> usize {
        match self {
            Neighbours::Searching(search, _) => search.held_bytes(),
            Neighbours::Sorting(sorting) => sorting.held_bytes(),
        }
    }
}

struct Vectors<'a> {
    snapshot: &'a Snapshot,
    present: Present<'a>,
    field: FieldId,
}

impl<'a> Documents for Vectors<'a> {
    fn key(&self, doc: DocId) -> &[u8] {
        self.snapshot.key(doc)
    }

    fn vectors(&mut self, doc: DocId, out: &mut Vec<u8>, work: &mut Work) -> bool {
        read_vectors(self.snapshot.key(doc), self.field, self.present, out, work)
    }

    fn is_cold(&self, doc: DocId) -> bool {
        self.present.data.may_fetch() && self.present.index.is_cold(self.snapshot.key(doc), self.present.data)
    }

    fn fetch(&self, docs: &[DocId], work: &mut Work) {
        self.present.waits_for(self.snapshot, docs.iter().copied(), work);
    }

    /// Each pass is short, so that the processor waits for the memory of several keys at once.
    fn prefetch(&self, docs: &[DocId]) {
        let Present { index, data, .. } = self.present;
        let keys = Vec::from_iter(docs.iter().map(|doc| self.snapshot.key(*doc)));
        if data.may_fetch() && keys.iter().any(|key| index.is_cold(key, data)) {
            return index.fetch_ahead(keys.into_iter(), data);
        }
        keys.iter().for_each(|key| prefetch(key));
        let entries = Vec::from_iter(keys.into_iter().filter_map(|key| data.get(key)));
        let name = &index.definition().fields[self.field].identifier;
        let hot = |entry: EntryRef<'a>| Stored::of(entry.plain_value()?, KeyType::Hash, data.now_ms());
        for stored in Vec::from_iter(entries.into_iter().filter_map(hot)) {
            if let Stored::Hash(hash, now_ms) = stored
                && let Some(Item::Bytes(vector)) = hash.get(name, now_ms)
            {
                prefetch(vector);
            }
        }
    }
}

fn read_vectors(
    key: &[u8],
    field: FieldId,
    present: Present<'_>,
    out: &mut Vec<u8>,
    work: &mut Work,
) -> bool {
    work.spend(LOOKUP_UNITS);
    present
        .stored(key, &mut ColdCopy::default())
        .is_some_and(|stored| present.index.extractor.vectors(field, stored, out, work))
}

/// The distance that a key has now: that of its nearest vector.
pub fn present_distance(
    key: &[u8],
    query: &VectorQuery,
    present: Present<'_>,
    work: &mut Work,
) -> Option<f64> {
    let Kind::Vector(field) = &present.index.definition().fields[query.field].kind else { return None };
    let mut bytes = Vec::new();
    read_vectors(key, query.field, present, &mut bytes, work);
    work.spend(bytes.len() / 32);
    bytes.chunks_exact(field.size_bytes()).map(|it| distance(field, &query.vector, it)).min_by(f64::total_cmp)
}
