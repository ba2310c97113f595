//! The steps and expressions of FT.AGGREGATE. It knows no index: a [`Plan`] says which values it needs of each document,
//! and its [`Pipeline`] asks the caller for rows of them.
//!
//! Groups, sorted rows and distinct values are kept in B-trees. These grow, give their entries in order and are freed
//! one entry at a time, so a slice can end anywhere.

mod expression;
mod grouping;
mod pipeline;
mod plan;
mod row;
mod sorter;
mod step;
mod value;

pub use expression::{EXPRESSION_MAX_BYTES, Expression};
pub use grouping::Reducer;
pub use pipeline::{Pipeline, StepCost};
pub use plan::{Demand, Input, PROPERTIES_MAX, Plan, Source};
pub use row::{Progress, Row};
pub use step::{Arrangement, Step, without_at};
pub use value::{Digits, List, Matches, Text, Value};
