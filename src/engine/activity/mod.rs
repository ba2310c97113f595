//! What may run beside what.
//!
//! An [`Activity`] is work that is no client's request, or that outlasts one. A [`Blocker`] is a state of the node in
//! which some activities must not run. `table.rs` has a cell for each pair, and no other code decides that. Requests
//! pass the gates in `request/gates/` instead.

mod blockers;
pub(crate) mod table;
pub(crate) mod waiters;

pub use table::{Activity, Blocker};
pub use waiters::Waiters;
