//! Definitions of indexes as commands and as data of RDB files. Nothing here needs a server.

mod create;
mod field;
pub(crate) mod names;
pub mod rdb;
mod requests;
mod saved;
mod vector;

pub(crate) use create::memory_bytes;
pub use create::{add_fields, parse_create};
pub use requests::{Words, dictionary_commands, to_commands};
pub use saved::{Dictionaries, Dictionary, SavedIndex, Skipped};
