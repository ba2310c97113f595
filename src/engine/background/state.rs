//! The state of the background work.

use super::scheduler::Scheduler;
use crate::keys::compression::Compression;
use crate::keys::expiry::state::ExpiryCycle;
use crate::keys::names::state::NameSweep;

/// The scheduler, and the progress of the work that belongs to no other part of the engine.
#[derive(Debug, Default)]
pub struct Background {
    /// Shares the time between clients and background work.
    pub scheduler: Scheduler,
    /// The state of `value-compression`.
    pub compression: Compression,
    pub(crate) expiry: ExpiryCycle,
    pub(crate) names: NameSweep,
}
