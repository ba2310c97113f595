//! Connects the rows of queries to the steps of FT.AGGREGATE and FT.HYBRID.

mod feed;
mod fusion;
mod matched_terms;
mod running;

pub use feed::{Feed, Given, KEY, Property, SCORE, column_of};
pub use fusion::{Combination, Fusion, PART_NAMES};
pub use running::{Aggregation, Documents, plan};
