//! The state of a module that belongs to no key, such as indexes.
//!
//! Each database has a state of its own, which follows its keys. It hears of each change at once, and does the work for it in steps: in the background,
//! on the connection of a writer if it falls behind, and within its own reads. It is saved and replaced with the keys.
//!
//! What its commands do not say, it says in *notes*. A note is an AUX field in an RDB file, and the argument of a PING in
//! the AOF and the replication stream. Other servers pass over both.

mod calling;
pub(crate) mod cold;
pub(crate) mod contract;
pub(crate) mod data;
pub(crate) mod databases;
mod fetching;
mod files;
pub(crate) mod holder;
mod one_module;
mod room;
mod serial;
mod stepping;

pub use crate::roles::shards::rounds::{Answer, Answers, Rounds};
#[doc(hidden)]
pub use cold::ColdCopy;
pub use contract::{
    Authority, Change, Effect, Figure, ModuleState, NOTE_AUX, Record, Records, StateRead, Status, Turn,
    Urgency,
};
pub use data::{Data, Room};
pub use databases::Databases;
pub use one_module::database_of_note;
