//! The arrays of Redis 8.8: texts at indexes from 0 to 2^64 - 2, with holes that cost nothing.
//!
//! From the top layer down:
//!
//! - `commands`: the AR* commands
//! - `filter`: the predicates of ARGREP
//! - `posix`, `automaton`: its regular expressions, and the search with one
//! - `rdb`: arrays as values of the keyspace, and their form in RDB files
//! - `number`: elements as numbers
//! - `store`: the data structure
//! - `work`: the size of a slice

mod automaton;
mod commands;
mod filter;
mod number;
mod posix;
mod rdb;
mod store;
#[cfg(test)]
mod tests;
mod work;

pub use commands::COMMANDS;
pub use store::Array;
