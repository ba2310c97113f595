//! The way of a request: preparation, gates, the handler, the reply. Also pipelines, transactions and pauses.

pub(crate) mod admit;
pub(crate) mod apply;
pub(crate) mod budget;
pub mod burst;
pub(crate) mod execute;
pub(crate) mod executed;
pub(crate) mod filtered;
pub(crate) mod gaps;
pub(crate) mod gates;
pub(crate) mod given;
mod in_steps;
pub(crate) mod intent;
pub(crate) mod laps;
pub(crate) mod long_read;
pub(crate) mod lookup;
pub(crate) mod nested;
pub(crate) mod pause;
pub(crate) mod pipeline;
pub(crate) mod prefetch;
pub(crate) mod prefetch_elements;
pub(crate) mod prepared;
pub(crate) mod run;
pub(crate) mod running;
pub(crate) mod transaction;
