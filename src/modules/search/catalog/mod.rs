//! All that search keeps beside the keys.

mod contents;
mod edits;
mod indexes;
pub mod note;
mod prefixes;
mod root;
mod versions;

pub use edits::{Edit, Verb, added_fields};
pub use root::Catalog;
pub use versions::{Item, Version};
