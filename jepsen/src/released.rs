//! Names of earlier versions. Programs that were written against them still compile.

use std::sync::atomic::AtomicBool;
use std::time::Duration;

use seawall_scenario::Strike;

use crate::deployment::Deployment;
use crate::nemesis::Nemesis;
use crate::network::MachineId;

/// Namespaces in which a run leaves nothing behind.
#[deprecated(note = "use `namespaces`")]
pub mod seclusion {
    pub use crate::namespaces::{enter, find, lacking};
}

impl Deployment {
    /// Waits until the deployment has stayed healthy for a while. Returns its primaries.
    #[deprecated(note = "use `wait_until_healthy`")]
    pub fn settle(&self, patience: Duration) -> Result<Vec<MachineId>, String> {
        self.wait_until_healthy(patience)
    }
}

impl Nemesis<'_> {
    /// Applies faults at their times.
    #[deprecated(note = "use `run`")]
    pub fn rage(&self, strikes: &[Strike], is_over: &AtomicBool) {
        self.run(strikes, is_over);
    }
}
