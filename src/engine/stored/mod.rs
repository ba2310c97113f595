//! The kinds of data that a server stores: all that its snapshots hold, and that a full resync replaces.
//!
//! Code that deals with all of the data never lists the kinds itself. The server calls the functions of `table.rs`, which
//! go through one row for each kind. The tools, which work on files and connections, `match` on [`Kind`] without a
//! wildcard. So a new kind does not compile until saving, loading, groups, backup, restore and copy have decided about it.
//!
//! A load takes one of two ways:
//!
//! - *In place*: `clear`, `begin_load`, the parts of the file, `end_load`. After a failure the server has no data.
//! - *Beside* the data: `begin_beside`, `begin_load`, the parts of the file, and then `clear` and `adopt` together, or
//!   `give_up`. After a failure the server still has its old data. `end_load` follows in both cases.
//!
//! What must hold:
//!
//! - A snapshot shows all kinds at the same moment.
//! - No client sees one kind from before a load together with another from after it.
//!
//! The role of a node is no stored data, though a snapshot has fields for it: the position in the replication stream,
//! the slot imports under way, and the state of a shard.

mod functions;
mod keys;
mod kind;
mod table;

pub use kind::Kind;
pub use table::load_field;
pub(crate) use table::{
    Incoming, adopt, begin_beside, begin_load, begin_save, checksum, clear, end_load, give_up, is_empty,
    is_worth_a_failover, take_from_twin,
};

pub use crate::clients::access::shared::notes::UserNotes;
