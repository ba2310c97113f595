//! The commands FT.*, and the upkeep of their indexes.

mod aggregation;
mod arguments;
mod catalog;
mod commands;
mod cursors;
mod index;
mod matching;
mod source;
mod state;

pub use commands::COMMANDS;
