//! Joins [`seawall_regions`] to the engine. Without `region`, and without files of a region, none of it runs.
//!
//! ```text
//! client ─► handlers.rs ─► the handler ─► reporting.rs ─► writing.rs ─► REGION APPLY, and the backlog for peers
//! peer ─► links.rs ─────┐
//! AOF, primary ─────────┴► applying.rs ─► the values, and the same two
//! ```
//!
//! What must hold:
//!
//! - While there are metadata, each change of a key is part of a record. A plain change drops the metadata.
//! - A writer ends whenever the role or the data are replaced. So no dot is used twice.
//! - A pending key is updated before anything reads or changes it (`pending.rs`).

pub(crate) mod applying;
pub(crate) mod aside;
pub mod commands;
pub(crate) mod event;
pub(crate) mod expiry;
pub(crate) mod figures;
pub(crate) mod files;
mod flushing;
pub(crate) mod handlers;
pub(crate) mod lifecycle;
mod links;
pub(crate) mod pending;
mod reporting;
pub(crate) mod rules;
pub(crate) mod state;
mod upkeep;
pub(crate) mod writing;

pub use event::{Cause, Event};
pub use figures::{fingerprint, has_pending_keys, is_streaming, merges, peers, tombstones, vector};
pub use files::{check_loaded, drop_metadata, load_field, save_step};
pub use lifecycle::{may_link, update};
pub use links::{Incoming, Link, Outgoing, Turn, note_failure, sync_request};
pub use seawall_regions::links::{Ended, PeerFigures};
pub use seawall_regions::store::ListEdit;
pub use seawall_regions::{Amount, Dot};
pub use state::take_news;
pub(crate) use upkeep::keys_to_merge;
pub use upkeep::step;
