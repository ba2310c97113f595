//! Executors that can host a world. Each implements [`crate::world::Host`], and has one function that runs a
//! world from its start to its end.

pub mod madsim;
