//! A query on an index, in slices.
//!
//! Matches, scores, order and columns are those of one moment. Other contents come from the keyspace when their row is
//! made. If the document has changed by then it is tested again, and left out if it no longer matches.

mod finding;
mod loading;
mod local;
mod matches;
mod neighbours;
mod options;
mod ordering;
mod plan;
mod rows;
mod selection;
pub mod shards;
mod sort_values;

pub use options::QueryOptions;
pub use plan::distance_names;
pub use rows::Rows;
pub use selection::{Order, Row, Selection, Step, Wanted};
