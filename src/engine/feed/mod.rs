//! The change feed (`change-feed`): a stream beside the keys, with an entry for each change of the keys that its rules name.
//!
//! The feed is no key, so nothing evicts, flushes, swaps or migrates it. The commands of streams reach it by the name
//! [`NAME`]. An entry with a key tells of a change of that key. A *marker* is an entry without a key: it tells of a
//! flush, or that the entries may not be the whole story.
//!
//! Only the primary adds and drops entries. It writes *records*, applies them itself, and propagates them as a note.
//! Commands of consumer groups are propagated as for any stream.
//!
//! What must hold:
//!
//! - An entry is in the atomic batch of its write. So nodes at the same offset have the same feed.
//! - A reader that comes to dropped entries, or from a position that this feed has never had, gets the marker `gap`.
//! - No reader loses an entry because a consumer group has passed it for a reader with other rights.
//! - The target of a slot migration has the unacknowledged entries of the slots before it serves them.
//! - The rules are part of the data. So a promoted replica goes on with them, even if it lacks the parameter.
//! - No server that cannot keep the feed follows one that has it.
//!
//! | file | what it does |
//! |---|---|
//! | `entry` | the fields and IDs of entries |
//! | `record` | the form of records in notes |
//! | `contents` | the stored feed, and what each record does to it |
//! | `queue` | the events of the open batch |
//! | `state` | all that the engine keeps |
//! | `writing` | makes the records at a primary |
//! | `hooks` | what the rest of the engine calls |
//! | `view` | what one reader sees |
//! | `calls` | what the commands of streams call |
//! | `groups` | what the commands of consumer groups call |
//! | `owners` | which user may use a consumer group |
//! | `waking` | which blocked readers are served |
//! | `saving` | the feed in snapshots |
//! | `moving` | entries that move with their slots |
//! | `outgoing` | which of them the source sends |
//! | `guards` | what a full feed refuses, and what a feed excludes |

mod calls;
mod contents;
mod entry;
mod groups;
pub(crate) mod guards;
pub(crate) mod hooks;
pub(crate) mod moving;
pub(crate) mod outgoing;
mod owners;
mod queue;
mod record;
mod saving;
mod state;
#[cfg(test)]
mod tests;
mod view;
mod waking;
mod writing;

pub use entry::NAME;
pub use owners::GroupUse;
pub use record::is_note;
pub use state::{Feed, Figures};
pub use view::View;
