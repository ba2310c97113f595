//! All that search keeps beside the keys.

mod contents;
mod edits;
mod indexes;
mod prefixes;
mod root;
mod versions;

pub use edits::{Edit, INDEX_EXISTS, Verb};
pub use root::Catalog;
pub use versions::{Item, Version};
