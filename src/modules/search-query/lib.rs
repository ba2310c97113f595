//! What all crates of search share: schemas, documents, words and the query language. It knows no keyspace.

pub mod document;
pub mod error;
pub mod explain;
pub mod geo;
pub mod highlight;
pub mod language;
pub mod number;
pub mod parse;
pub mod pattern;
pub mod query;
pub mod schema;
pub mod sorting;
pub mod synonyms;
pub mod words;

pub use seawall_base::work;
