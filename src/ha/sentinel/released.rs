//! Names of earlier versions. Programs that were written against them still compile.
#![allow(non_upper_case_globals, reason = "constants stand in for renamed variants, also in patterns")]

use seawall_base::time::Monotonic;

use super::server::Progress;
use super::stage::Stage;
use super::state::Sentinel;

/// What all groups of a sentinel share.
#[doc(hidden)]
pub mod common {
    /// Another sentinel.
    #[deprecated(note = "use `sentinel::Peer`")]
    pub type Peer = crate::sentinel::context::Peer;
}

impl Sentinel {
    /// Handles a hello message.
    #[deprecated(note = "use `on_hello`")]
    pub fn take_hello(&mut self, message: &[u8], now: Monotonic) {
        self.on_hello(message, now);
    }
}

impl Stage {
    /// The other replicas are told to follow the new primary.
    #[deprecated(note = "use `Stage::Reconfiguring`")]
    pub const Turning: Stage = Stage::Reconfiguring;
}

impl Progress {
    /// The replica names the new primary, and has no link to it yet.
    #[deprecated(note = "use `Progress::Syncing`")]
    pub const InProgress: Progress = Progress::Syncing;
}
