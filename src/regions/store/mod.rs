//! The cells of all keys. They stand beside the values, which stay as on a plain server, so reads do not look at them.
//!
//! `recording.rs` follows a command that has changed a value here. `applying.rs` changes the value for an operation from
//! elsewhere. Both must leave the same cells.
//!
//! The crate's head defines dots, elements and cells. These words are used here too:
//!
//! - A cell is a *value*, a *sum* with the increments of one writer, or a *reset*, which cancels a sum that a SET or DEL
//!   has seen.
//! - The *real value* of a key is the one in the keyspace. A *shown* cell has no payload of its own, because that is the
//!   real value's. An *elided* payload has only its bytes there.
//! - The *head* of a key has the cells of its TTL, and a *part* for each type that the key has cells of.
//! - An *implied* cell is not stored at all. It is the only cell of its element, is shown, and has the dot that its part
//!   or its position gives.
//!
//! What must hold (`invariants.rs` checks what it can):
//!
//! - The real value of a key is the one that its cells give, unless the key is pending.
//! - The version vector covers each cell, once the batch that has made it has ended.

mod applying;
mod chunks;
mod counting;
mod definitions;
mod element;
mod files;
mod finishing;
mod head;
mod invariants;
mod lists;
mod losers;
mod packed;
mod packed_head;
mod pending;
mod record;
mod recording;
mod sizes;
mod spool;
mod state;
mod stored;
mod streams;
mod tables;
mod tombstones;
mod updating;
mod values;
mod view;
pub(crate) mod walk;

pub use applying::{Changes, Data};
pub use definitions::{Definition, Definitions};
pub use element::Positions;
pub use files::{CELLS_AUX, Loading, STATE_AUX, Saving};
pub use lists::ListEdit;
pub use record::Record;
pub use recording::Recorder;
pub use state::Store;
pub use tombstones::Tombstone;
#[doc(hidden)]
pub use {chunks::BitEdit, files::STAGED_AUX, spool::MergeFile, streams::StreamEdit};
