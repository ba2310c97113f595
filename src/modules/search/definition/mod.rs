//! Definitions of indexes as commands and as data of RDB files. Nothing here needs a server.

mod create;
mod field;
pub(crate) mod names;
pub mod rdb;
mod requests;
mod saved;
mod vector;

pub use create::parse_create;
pub(crate) use create::{add_fields, memory_bytes};
pub use requests::{Words, dictionary_commands, to_commands};
pub use saved::{Dictionaries, Dictionary, SavedIndex, Skipped};
