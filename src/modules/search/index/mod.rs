//! An index, and how it follows the keyspace.
//!
//! A changed key goes on the dirty list, and is indexed from the value that it has when its turn comes. A query first
//! [catches up](Index::catch_up). The store then holds exactly the documents of that moment: none that has expired.
//!
//! The vector fields also get the keys and fields that are due, since a graph must not depend on a node's clock.

mod backfill;
mod building;
mod completeness;
mod deleting;
mod expiries;
mod failures;
mod fetching;
mod graphs;
mod key_set;
mod parts;
mod pausing;
mod slots;
mod upkeep;

pub use failures::Failed;
pub use fetching::AHEAD_MAX;
pub use graphs::Mark;
pub use parts::{Handle, Index};
