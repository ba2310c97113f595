//! Paths into JSON documents: RFC 9535, and the extensions of Redis.
//!
//! [`Path::parse`] reads a path, and [`Path::results`] and its relatives apply it to anything that implements [`Node`].
//! This crate knows neither the engine nor the stored form of a document.

mod error;
mod limits;
mod locate;
mod node;
mod parse;
mod path;
mod pattern;
mod portable;
mod released;
mod search;
mod syntax;
#[cfg(test)]
mod tests;

pub use error::{ParseError, SelectError};
pub use limits::{Budget, NESTING_MAX, PATH_MAX_BYTES, PATTERN_MAX_BYTES};
pub use node::{Located, Node, Step, View};
pub use path::{Last, Path};
pub use portable::portable_path;
pub use released::{DEFAULT_STEPS, Value};
pub use search::{Found, Results};
pub use syntax::Dialect;
