//! Definitions of indexes as commands and as data of RDB files. Nothing here needs a server.

mod create;
mod field;
pub(crate) mod names;
pub mod rdb;
mod requests;
mod saved;
mod serving;
mod vector;

pub use create::{add_fields, parse_create};
pub(crate) use create::{memory_bytes, split_word_rules};
pub use requests::{Words, dictionary_commands, to_commands, to_commands_with_rules};
pub use saved::{Dictionaries, Dictionary, SavedIndex, Skipped};
pub(crate) use serving::{unserved, warn_of_unserved};
