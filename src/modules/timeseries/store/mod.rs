//! A series as the keyspace holds it.

mod chunk;
mod gorilla;
mod labels;
mod loading;
mod pages;
mod policy;
mod rule;
mod samples;
mod saving;
mod series;
mod source;

pub use chunk::Chunk;
pub use gorilla::Position;
pub use labels::{Labels, term};
pub use loading::LOADER;
pub use policy::Policy;
pub use rule::{Change, Rule};
pub use samples::Samples;
pub use series::{Added, Effect, Refusal, Series, Settings};
