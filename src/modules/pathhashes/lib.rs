//! The path hashes of Valkey 9.2: a map of fields at each of many paths, which can be found by their prefixes.
//!
//! From the top layer down:
//!
//! - `commands`: the PH* commands
//! - `rdb`: path hashes as values of the keyspace, and their form in RDB files
//! - `paths`: the data structure
//! - `fields`: the fields at one path

#![doc(hidden)]

mod commands;
mod fields;
mod paths;
mod rdb;
#[cfg(test)]
mod tests;

pub use commands::COMMANDS;
