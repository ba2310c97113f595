//! What stays the same during a search.

use std::rc::Rc;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::query::{Reach, VectorQuery};
use seawall_search_query::work::Work;

use crate::bounds::{Bounds, Estimator};
use crate::code::{self, Bytes, Code, Floats, Precision};
use crate::contents::{Contents, Posting};
use crate::exact::Origin;
use crate::slab::Id;

/// The documents of the moment at which the snapshot was taken.
pub trait Documents {
    /// The key of a document, even if that is gone.
    fn key(&self, doc: DocId) -> &[u8];

    /// Appends the vectors that the key has now to an empty buffer. False if it is gone.
    fn vectors(&mut self, doc: DocId, out: &mut Vec<u8>, work: &mut Work) -> bool;
    /// A hint that the vectors of these few documents will be read soon.
    fn prefetch(&self, _docs: &[DocId]) {}

    /// Whether the vectors of a document are on disk, and the search has to wait for them.
    #[doc(hidden)]
    fn is_cold(&self, _doc: DocId) -> bool {
        false
    }

    /// Ends the slice. The first document is cold, and can be read in the next. The others are a hint.
    #[doc(hidden)]
    fn fetch(&self, _docs: &[DocId], _work: &mut Work) {}
}

#[derive(Debug)]
pub struct Request {
    pub contents: Rc<Contents>,
    pub filter: Option<DocSet>,
    pub reach: Reach,
    pub origin: Origin,
    pub estimator: Estimator,
    pub waiting_code: Vec<u8>,
    /// `None` if the query's vector is irregular. Then every document has to be read.
    pub settled_code: Option<Vec<u8>>,
}

impl Request {
    pub fn new(contents: Rc<Contents>, query: &VectorQuery, filter: Option<DocSet>) -> Request {
        let waiting_code = code::to_floats(&contents.field, &query.vector);
        let convert = || contents.settled.precision.convert(&waiting_code, &contents.basis);
        let settled_code = code::is_regular(&waiting_code).then(convert);
        let (origin, estimator) =
            (Origin::new(contents.field, &query.vector), Estimator::new(&contents.field));
        Request { contents, filter, reach: query.reach, origin, estimator, waiting_code, settled_code }
    }

    /// The document of a posting, if it may be a hit.
    pub fn matching_doc(&self, posting: &Posting) -> Option<DocId> {
        posting.doc().filter(|doc| self.filter.as_ref().is_none_or(|filter| filter.contains(*doc)))
    }

    /// The bounds of a vector's distance, and its [`Estimator::error`].
    pub fn estimate(&self, vector: Id) -> (Bounds, f64) {
        let (stage, row) = self.contents.vectors[vector].place();
        let table = self.contents.table(stage);
        match (&self.settled_code, table.precision) {
            (None, _) => (Bounds::UNKNOWN, f64::INFINITY),
            (_, Precision::Floats) => {
                self.estimate_with(Floats::of(&self.waiting_code), table.codes.get(row))
            }
            (Some(query), Precision::Bytes) => self.estimate_with(Bytes::of(query), table.codes.get(row)),
        }
    }

    fn estimate_with<'a, C: Code<'a>>(&self, query: C, code: &'a [u8]) -> (Bounds, f64) {
        let code = C::of(code);
        (self.estimator.bounds(&query, &code), self.estimator.error(&query, &code))
    }

    pub fn memory_bytes(&self) -> usize {
        let codes = self.waiting_code.len() + self.settled_code.as_ref().map_or(0, Vec::len);
        let origin = self.contents.field.dimensions * size_of::<f64>();
        codes + origin + self.filter.as_ref().map_or(0, DocSet::memory_bytes)
    }
}
