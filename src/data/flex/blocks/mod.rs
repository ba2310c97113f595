//! Keeps the [blocks](crate::types::block) of long lists and streams.
//!
//! A new block is hot. The oldest are spilled first, and become cold when their write has ended. A cold block never becomes
//! hot again: a read only leaves a copy in a cache. Its record has the block's ID in place of a key, so nothing here
//! depends on a database. A record is live for as long as any value, snapshot or load has its block.
//!
//! Blocks have segments of their own. Those of a queue die in the order of their writes, so they need no compaction.
//!
//! | file | what it has |
//! |---|---|
//! | `table`, `cache` | where each block is; the blocks that were read last |
//! | `lifetime` | what values ask of the file |
//! | `writing`, `reading` | spills and compaction; reads |

mod cache;
mod lifetime;
mod reading;
pub(super) mod table;
mod writing;

pub(crate) use writing::block_owner;
