//! A query across the shards of a cluster.
//!
//! If scores are needed, a first round adds up the statistics of all shards, so that the scores are those of one server.
//! Then each shard sends its first rows, and the asked node sorts them again.

mod gathering;
mod merging;
mod part;
mod question;
mod records;
mod values;

pub use gathering::Gathering;
pub use part::Part;
pub use question::{COMMAND_NAME, Question};
