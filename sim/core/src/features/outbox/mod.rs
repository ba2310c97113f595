//! Triggers fill outboxes, and each server's data must show that no event was lost or doubled.
//!
//! An *order* is a few keys with one prefix and one hash tag. Its lists keep a trace of each write, so the data alone
//! tell which entries its outbox must have, whichever writes a failover or a restart has lost.

mod client;
mod invariant;
mod order;

use seawall_engine::Engine;

pub(super) use client::work;
pub(crate) use client::write_above_maxmemory;
pub(super) use invariant::{after_command, watch};
pub(crate) use order::is_own_key;

/// Tells by the library, so a server that has it and runs none of its triggers is not excused.
pub(crate) fn has_library(engine: &Engine) -> bool {
    engine.scripts.libraries().iter().any(|(name, _)| name.starts_with(b"outbox"))
}
