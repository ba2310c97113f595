//! The databases of a node: keys, values, expiry and access clocks.
//!
//! A [`Database`] is one hash table, or, in a cluster, one table for each of the 16384 hash slots. It changes
//! only through its own methods. They report every change to a point-in-time iteration ([`snapshot`]) before
//! it happens, and keep the counts for each hash slot right.
//!
//! Nothing here expires or evicts keys by itself. [`Database::expire_step`] and [`eviction`] only find keys
//! that should go. The engine removes them, because it must also replicate the DEL.
//!
//! The code here is pure: the time and random numbers arrive as arguments. It knows nothing of commands or
//! the protocol.

pub mod access;
mod blessed;
#[cfg(test)]
mod block_tests;
mod cleared;
mod cold_copies;
mod cold_snapshot;
mod compressed;
pub mod database;
mod database_list;
mod databases;
pub mod digest;
pub mod entry;
pub mod eviction;
mod field_expiries;
mod file_size;
pub mod key;
mod ledger;
mod slots;
pub mod snapshot;
#[cfg(test)]
mod snapshot_tests;
mod terms;
#[cfg(test)]
mod tests;
mod tier;
#[doc(hidden)]
pub mod tiering;
mod timed_hashes;
mod trimmed;

#[doc(hidden)]
pub use crate::types::Expiring;
pub use crate::types::table::{DueSearch, ExpireLimits, ExpireStep};
pub use crate::types::{
    EntryRef, Expiry, Field, Growth, Hash, HashKey, HashRef, Head, Item, Kind, List, ListRef, NewValue,
    Object, ObjectRef, Part, Payload, Set, SetRef, SortedSet, SortedSetRef, Stream, Value, View, bitmap,
    hyperloglog, set,
};
pub use access::Access;
pub use cleared::{Cleared, FREED_AT_ONCE_MAX, Removed, is_large, is_large_object};
#[doc(hidden)]
pub use database::DefragCursor;
pub use database::{Database, DueFields, StillSearching};
pub use database_list::Databases;
pub use databases::Keyspace;
pub use entry::{Entry, Occupied, Vacant};
pub use eviction::{Policy, Victim};
pub use key::{Hasher, Key, Place, SLOT_COUNT, Unhashed, hash_slot};
pub use snapshot::{Begun, Shown, SnapshotStep};
pub use trimmed::Trimmed;
