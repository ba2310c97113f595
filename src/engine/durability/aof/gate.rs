//! The gate that delays writes while the syncs of `appendfsync everysec` are late.

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use crate::Engine;
use crate::command::Flag;
use crate::request::gates::{Admission, Candidate, Place, Verdict};

/// Messages are not in the AOF, and sentinels must hear each other.
#[inline(always)]
pub(crate) fn disk_is_late(admission: &Admission<'_>) -> bool {
    let &Admission { engine, row, intent, now, .. } = admission;
    intent.may_replicate()
        && engine.aof.policy.delays_writes(now.mono)
        && !row.has(Flag::PubSub)
        && !admission.is_queued()
        && !injected!("write-runs-before-a-late-sync")
}

/// Delays a write until the disk has caught up.
#[cold]
pub(crate) fn wait_for_disk(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    sometimes!("aof: write waits for a late sync before it runs");
    engine.aof.has_waiting_writers = true;
    engine.wait_until_woken(candidate.now.mono)
}

impl Engine {
    /// Wakes the writes that wait for the disk, if they may run. Call it after a sync, and with each tick.
    pub fn wake_writers_of_aof(&mut self, now: Monotonic) {
        if self.aof.has_waiting_writers && !self.aof.policy.delays_writes(now) {
            self.aof.has_waiting_writers = false;
            self.wake_held_back();
        }
    }
}
