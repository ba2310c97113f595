//! Seeded properties against brute force.

mod answers;
mod graphs;
mod model;
