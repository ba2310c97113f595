//! The commands FT.*, and the upkeep of their indexes.

mod aggregation;
mod arguments;
mod catalog;
mod commands;
mod cursors;
#[doc(hidden)]
pub mod definition;
mod index;
#[doc(hidden)]
pub mod inspect;
mod matching;
mod source;
mod state;
mod suggestions;
mod vocabulary;
mod wire;

#[doc(hidden)]
pub use catalog::Catalog;
#[doc(hidden)]
pub use catalog::note::{is_definition_note, is_graph_note};
pub use commands::COMMANDS;
#[doc(hidden)]
pub use commands::INTERNAL_COMMANDS;
