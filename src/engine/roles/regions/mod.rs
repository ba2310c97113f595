//! Joins [`seawall_regions`], whose head defines the words, to the engine. Without the parameter `region`, and without
//! files of a region, none of it runs.
//!
//! ```text
//! client ─► handlers.rs ─► the handler ─► reporting.rs ─► writing.rs ─► REGION APPLY, and the backlog for peers
//! peer ─► links.rs ─────┐
//! AOF, primary ─────────┴► applying.rs ─► the values, and the same two
//! ```
//!
//! `state.rs` has all that the engine keeps for a region. Most work is done by methods of its `Region`, which can reach
//! only that state, the keys and the effects. A function takes the whole engine only if it must tell clients, open a
//! batch, or ask for the server's role.
//!
//! What must hold (`invariants.rs` checks what it can):
//!
//! - While there are metadata, each change of a key is part of a record. A plain change drops the metadata.
//! - A writer ends whenever the role or the data are replaced. So no dot is used twice.
//! - A pending key is updated before anything reads or changes it (`pending.rs`).

pub(crate) mod applying;
pub(crate) mod aside;
pub mod commands;
mod conflicted;
mod definitions;
pub(crate) mod event;
pub(crate) mod expiry;
mod explaining;
pub(crate) mod figures;
pub(crate) mod files;
mod flushing;
pub(crate) mod handlers;
mod hidden_keys;
mod holding;
mod incoming;
mod invariants;
pub(crate) mod lifecycle;
mod links;
pub(crate) mod losers;
pub(crate) mod membership;
mod outbox;
mod outgoing;
mod passing;
pub(crate) mod pending;
mod reporting;
pub(crate) mod rules;
mod staging;
pub(crate) mod state;
mod state_file;
mod unique;
mod upkeep;
mod users;
pub(crate) mod writing;

pub use event::{Cause, Event};
pub use explaining::explain;
pub use figures::Figures;
pub use files::{check_loaded, drop_metadata, save_step};
pub use incoming::Incoming;
pub use lifecycle::{check_start, may_link, update};
pub use links::{EXTENDED, Link, Turn, note_failure, sync_request};
pub use membership::set_membership;
pub use outgoing::Outgoing;
pub use seawall_regions::links::{Ended, PeerFigures};
pub use seawall_regions::store::{BitEdit, ListEdit, MergeFile, StreamEdit};
pub use seawall_regions::{Amount, DocumentEdit, DocumentStep, Dot, Role, TextEdit};
pub use state::take_news;
pub use state_file::{LAST_WRITE, missing_line, set_files, state_path};
pub use unique::OwnSequence;
pub use upkeep::step;
