//! The data structures behind all types of values. They do not use the protocol, clocks or random number
//! generators: times and random numbers arrive as arguments.
//!
//! [`table`] is the hash table that databases, large sets and large hashes are made of. These types belong to
//! its interface:
//!
//! - [`Value`]: a view of a stored value
//! - [`NewValue`]: a value to be stored
//! - [`Object`]: a value that is not a string
//! - [`HashKey`]: the secret of a hash function
//! - [`size_class`]: what an allocation costs
//!
//! Small values of most types are a [`listpack`]. [`lzf`] compresses the inner nodes of lists. Each type has
//! its own module.

pub mod bitmap;
pub(crate) mod block;
mod defrag;
mod expiring;
mod frozen;
pub mod hash;
mod hash_key;
pub mod hyperloglog;
pub mod intset;
pub mod list;
pub mod listpack;
pub mod lzf;
pub mod module;
mod moves;
mod object;
mod payload;
mod prefetch;
mod reallocation;
mod released;
pub mod set;
mod shared;
mod size_class;
pub mod sorted_set;
mod stored;
pub mod stream;
pub mod table;
mod value;
pub(crate) mod with_blocks;

#[doc(hidden)]
pub use block::BlockRules;
#[doc(hidden)]
pub use expiring::Expiring;
pub use frozen::{Frozen, Head, Part};
pub use hash::{Field, Growth, Hash, HashRef};
pub use hash_key::HashKey;
pub use intset::{Intset, IntsetRef};
pub use list::{List, ListRef};
pub use listpack::{Item, Listpack, ListpackRef};
#[doc(hidden)]
pub use moves::{Movable, Moves};
pub use object::{Kind, Object, ObjectRef};
pub use payload::{Never, Payload, View};
#[doc(hidden)]
pub use reallocation::Reallocations;
pub use set::{Set, SetRef};
pub use size_class::size_class;
pub use sorted_set::{SortedSet, SortedSetRef};
pub use stored::{EntryRef, NewValue, OwnedEntry, Table, Value};
pub use stream::Stream;
pub use value::Expiry;
#[doc(hidden)]
pub use with_blocks::block_bytes;
