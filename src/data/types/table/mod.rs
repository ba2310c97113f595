//! The hash table of the keyspace, also used within large hashes and sets. It never pauses to rehash, and is
//! designed for few bytes and few cache misses. It is our own because no library has all of this together
//! with a cursor for SCAN.
//!
//! **Linear hashing** (Litwin 1980). The table grows by splitting one bucket when an insertion makes it too
//! full; below 256 buckets it doubles at once. It shrinks by merging one bucket when a removal leaves it too
//! empty. So there is never a second table, and the work of each operation is bounded. In every state, the
//! buckets form a prefix tree over the low bits of the hash. Splits and merges therefore do not disturb walks
//! in the order of the *reversed* hash ([`Table::scan`], [`Table::sweep`]). That gives SCAN its guarantee.
//!
//! **Lookup** touches the directory, one bucket (a cache line) and one entry. Six keys in seven need no
//! overflow bucket. The fingerprint and the tag are compared before an entry is read.
//!
//! **Entries** are one packed allocation each, which includes expiry and access clock. The table counts every
//! byte that it allocates, by its size class. A key of 10 bytes with a value of 32 takes 48 bytes,
//! and about 15 more in the buckets.
//!
//! The modules, from the bottom up:
//!
//! - `heap`: strings with an allocation of their own
//! - `layout`: the bytes of an entry
//! - `places`, `slabs`: the memory of a keyspace's entries
//! - `decompressor`: what compressed values have in common
//! - `entry`: raw entries
//! - `handle`: safe views of entries, for other modules
//! - `bucket`: one cache line of a table
//! - `chain`: a bucket and its overflow buckets
//! - `soonest`: the index of expiries
//! - `directory`: where the buckets are
//! - `store`: the table itself
//! - `lookup`: reading and changing an entry with one lookup
//! - `compressing`: the safe methods for compressed values
//! - `walk`: SCAN, sweeps and samples
//! - `due`: the search for expired entries
//! - `defrag`: moving entries to new allocations
//! - `ranked`: the ordered set for the expiries of fields and members
//! - `walked`: a table that can be shown as it was at one moment

mod bucket;
mod chain;
mod compressing;
mod decompressor;
mod defrag;
mod directory;
mod due;
mod entry;
mod expiring;
mod handle;
mod heap;
mod layout;
mod lookup;
mod places;
mod ranked;
mod slabs;
mod soonest;
mod store;
#[cfg(test)]
mod tests;
mod walk;
mod walked;

#[doc(hidden)]
pub use decompressor::Usage;
pub(crate) use decompressor::{Compressed, Decompressor, Totals};
pub use due::DueSearch;
pub use handle::{EntryRef, OwnedEntry};
pub use lookup::{Entry, Occupied, Vacant};
#[doc(hidden)]
pub use slabs::Slabs;
pub use store::{Table, prefetch_value};
pub use walk::{ExpireLimits, ExpireStep, below};
pub use walked::Walked;
