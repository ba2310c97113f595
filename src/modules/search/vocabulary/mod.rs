//! The tags and words of an index, on all shards, with their numbers of documents.

mod counts;
mod gathering;
mod listing;
mod question;

pub use counts::{Counts, Record, Usage};
pub use gathering::Gathering;
pub use listing::Listing;
pub use question::{COMMAND_NAME, DISTANCE_MAX, Question};
