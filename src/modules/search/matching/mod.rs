//! A query on an index, in slices.
//!
//! Matches, scores, order and columns are those of one moment. Other contents come from the keyspace when their row is
//! made. If the document has changed by then it is tested again, and left out if it no longer matches.

mod costs;
mod explanations;
mod finding;
mod loading;
mod local;
mod matches;
mod neighbours;
mod options;
mod ordering;
mod plan;
mod report;
mod rows;
mod selection;
pub mod shards;
mod sort_values;

pub use costs::steps_entry;
pub use explanations::unexplained;
pub use options::QueryOptions;
pub use plan::distance_names;
pub use report::{Entries, Report, ReportWriter};
pub use rows::Rows;
pub use selection::{Detail, Order, Row, Selection, Step, Wanted};
