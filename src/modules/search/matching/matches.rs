//! The matches of one moment, and where the values of their fields are.

use seawall_engine::state::{ColdCopy, Data};
use seawall_jsonpath::Budget;
use seawall_search_aggregate::Value;
use seawall_search_index::Snapshot;
use seawall_search_query::document::DocId;
use seawall_search_query::query::{Query, VectorQuery};
use seawall_search_query::schema::{Definition, Field, FieldId, KeyType, Kind};
use seawall_search_query::work::Work;

use super::selection::Wanted;
use crate::index::Index;
use crate::source::{Loader, Property, Stored};

/// What the paths of a request may do in one document: about 10 ms.
const ROW_STEPS_MAX: u64 = 400_000;
const ITEM_UNITS: usize = 8;

/// The ranges of a query, and then its KNN clause.
pub fn vector_queries(query: &Query) -> impl Iterator<Item = &VectorQuery> {
    query.ranges.iter().chain(&query.knn)
}

/// The documents of one moment.
#[derive(Debug)]
pub struct Moment {
    pub snapshot: Snapshot,
    /// [`Index::version`] then.
    pub version: u64,
    /// For each of [`vector_queries`], sorted by document.
    pub distances: Vec<Vec<(DocId, f64)>>,
}

impl Moment {
    pub fn of(index: &Index) -> Moment {
        Moment { snapshot: index.store.snapshot(), version: index.version(), distances: Vec::new() }
    }

    pub fn distance(&self, vector_query: usize, doc: DocId) -> Option<f64> {
        let all = self.distances.get(vector_query)?;
        all.binary_search_by_key(&doc, |it| it.0).ok().map(|at| all[at].1)
    }

    #[inline]
    pub fn column(&self, field: FieldId, doc: DocId) -> Option<Value> {
        self.snapshot.column(doc, field).map(Value::of_column)
    }

    #[inline]
    pub fn column_items(&self, field: FieldId, doc: DocId, work: &mut Work) -> Option<Value> {
        let mut count = 0;
        let all = self.snapshot.column_values(doc, field)?.inspect(|_| count += 1);
        Value::items(all.map(Value::of_column)).inspect(|_| work.spend(ITEM_UNITS * (count - 1)))
    }

    pub fn held_bytes(&self) -> usize {
        self.distances.iter().map(|it| size_of_val(&it[..])).sum()
    }
}

/// Where a wanted value is.
#[derive(Debug)]
pub enum Origin {
    /// A position in [`vector_queries`].
    Distance(usize),
    Column(FieldId),
    ColumnItems(FieldId),
    /// A tag of a hash. The index may have a copy.
    Tag(FieldId, Property),
    FirstMatch(Property),
    AllMatches(Property),
    Items(Property),
}

impl Origin {
    pub fn of(wanted: &Wanted, query: &Query, definition: &Definition) -> Origin {
        if let Some(at) = vector_queries(query).position(|it| it.distance_name.as_ref() == Some(&wanted.name))
        {
            return Origin::Distance(at);
        }
        match definition.field(&wanted.name) {
            Some((id, field)) if wanted.is_column_enough && field.has_column() => {
                if wanted.is_items {
                    Origin::ColumnItems(id)
                } else {
                    Origin::Column(id)
                }
            }
            Some((id, field)) if is_tag_of_hash(field, definition) => {
                Origin::Tag(id, Property::named(&wanted.name, definition))
            }
            _ if wanted.is_items => Origin::Items(Property::named(&wanted.name, definition)),
            _ if wanted.is_array => Origin::AllMatches(Property::named(&wanted.name, definition)),
            _ => Origin::FirstMatch(Property::named(&wanted.name, definition)),
        }
    }

    pub fn is_keyspace(&self) -> bool {
        !matches!(self, Origin::Distance(_) | Origin::Column(_) | Origin::ColumnItems(_))
    }
}

/// Loading `__key` gives the key, even if a field has that name.
fn is_tag_of_hash(field: &Field, definition: &Definition) -> bool {
    matches!(field.kind, Kind::Tag(_))
        && definition.rule.key_type == KeyType::Hash
        && field.identifier != b"__key"
}

/// The keyspace as it is now.
#[derive(Clone, Copy)]
pub struct Present<'a> {
    pub index: &'a Index,
    pub data: Data<'a>,
    /// The most memory of one row.
    pub row_bytes_max: usize,
}

impl<'a> Present<'a> {
    /// [`Index::waits_for`] the keys of documents.
    #[inline]
    pub fn waits_for(self, snapshot: &Snapshot, docs: impl Iterator<Item = DocId>, work: &mut Work) -> bool {
        self.index.waits_for(docs.map(|doc| snapshot.key(doc)), self.data, work)
    }

    pub fn stored(self, key: &[u8], copy: &'a mut ColdCopy) -> Option<Stored<'a>> {
        self.index.stored(self.data.get(key)?, self.data, copy)
    }

    pub fn loader(self, key: &'a [u8], copy: &'a mut ColdCopy) -> Option<Loader<'a>> {
        Some(Loader::new(
            key,
            self.stored(key, copy)?,
            Budget::new(ROW_STEPS_MAX).with_bytes(self.row_bytes_max),
        ))
    }
}
