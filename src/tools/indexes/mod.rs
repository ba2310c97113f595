//! What search keeps beside the keys: the definitions of indexes with their synonyms, aliases and dictionaries.
//!
//! | file, from the top layer down | what it does |
//! |---|---|
//! | `asking`, `files` | get them from a server; read and write them as parts of an RDB file |
//! | `info` | makes a definition from the reply of FT.INFO |
//! | `catalog` | holds and compares them, and gives the commands that remove a difference |

pub mod asking;
mod catalog;
pub mod files;
pub mod info;

pub use catalog::{Catalog, Kind, Name};
pub use seawall_search::definition::Words;

#[cfg(test)]
mod tests;
