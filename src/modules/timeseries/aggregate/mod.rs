//! Buckets of time, and the aggregation of their samples.

mod accumulator;
mod aggregator;
mod area;
mod grid;
mod moments;

pub use accumulator::Accumulator;
pub use aggregator::Aggregator;
pub use area::interpolate;
pub use grid::Grid;
