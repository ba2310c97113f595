//! The values of FT.SUGADD: texts with scores, which are found by their beginning. They belong to no index.

mod completion;
mod encoding;
mod entry;
mod list;
mod prefix;
#[cfg(test)]
mod tests;

pub use completion::{Completion, Options};
pub use encoding::LOADER;
pub use entry::Entry;
pub use list::Suggestions;
pub use prefix::character_count;
