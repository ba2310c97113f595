//! What a search is asked for, and what it returns.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_search_query::document::{DocId, DocSet};
use seawall_search_query::schema::FieldId;

use super::explanation::Explanation;
use super::profile::Profile;
use super::scorer::Scorer;

/// How a query is evaluated.
#[derive(Clone, Default, Debug)]
pub struct Options {
    /// Without one all scores are 0.
    pub scorer: Option<Scorer>,
    /// What is returned.
    pub collect: Collect,
    /// Only these documents can match. They may repeat, and need not exist. Scores do not depend on them.
    pub within: Option<Vec<DocId>>,
    /// The documents of each `Node::VectorRange`.
    pub ranges: Vec<DocSet>,
    /// Those of all shards, to be used instead of the snapshot's own.
    pub statistics: Option<Rc<Statistics>>,
}

/// Which parts of [`Found`] are wanted.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Collect {
    /// The total, and at most this many hits.
    Best(Order, usize),
    /// The total and the set.
    #[default]
    Set,
    /// Only the statistics.
    Statistics,
}

/// The order of hits. Ties are ordered by ascending key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// The highest score first.
    Score,
    /// By ascending key.
    Key,
    /// Documents without a value come last, in both directions.
    Column {
        /// A field that has a column.
        field: FieldId,
        /// Whether the lowest value comes first.
        ascending: bool,
    },
    /// The order of the segments, which differs between nodes. No answer may depend on it.
    Any,
}

/// The result of a search.
#[derive(Clone, Default, Debug)]
pub struct Found {
    /// The number of documents that match.
    pub total: usize,
    /// For [`Collect::Best`].
    pub hits: Vec<Hit>,
    /// For [`Collect::Set`].
    pub set: DocSet,
    /// For [`Collect::Statistics`].
    pub statistics: Statistics,
    /// With BM25STD.NORM, what the scores were divided by, unless it is 0.
    pub highest_score: f64,
    /// After [`Search::profile`](super::Search::profile).
    pub profile: Option<Box<Profile>>,
    /// After [`Search::explain`](super::Search::explain), one for each match that was scored.
    pub explanations: BTreeMap<DocId, Explanation>,
}

/// A document that matches.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Hit {
    /// Its number in the snapshot.
    pub doc: DocId,
    /// Never NaN.
    pub score: f64,
}

/// What the scores of a query depend on, beside the document. Sums over shards are those of one server.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Statistics {
    /// The number of documents.
    pub documents: u64,
    /// The sum of their lengths.
    pub length: u64,
    /// The number of documents of each term. The keys are equal on all nodes, and otherwise opaque.
    pub terms: BTreeMap<Vec<u8>, u64>,
}
