//! Gives up a full resync before its snapshot uses up the memory of the process.
//!
//! A snapshot keeps the old state of all that changes before it is sent, so on a slow link it can grow to the size of
//! the data. Writers never wait for that memory. If it runs out, the replicas start again, and the primary lives on.

use tracing::warn;

use crate::Engine;
use crate::durability::persistence::Purpose;

/// Memory is scarce when less than this part of the usable memory is free.
const FREE_DIVISOR: u64 = 8;

pub(super) fn abort_if_scarce(engine: &mut Engine) {
    let is_running =
        engine.persistence.saving_for() == Some(Purpose::Sync) && !engine.persistence.is_aborted();
    // With cold values, a snapshot gets its room by spilling.
    if !is_running || engine.flex.is_some() {
        return;
    }
    let (usable_bytes, held_bytes) = (engine.usable_memory_bytes(), engine.save_figures().held_bytes as u64);
    // Data that exceed the memory by themselves are in swap. No resync could succeed if that were a reason to abort.
    let Some(room_bytes) = usable_bytes.checked_sub(engine.used_memory() as u64) else { return };
    let free_bytes = room_bytes.saturating_sub(held_bytes);
    if free_bytes < usable_bytes / FREE_DIVISOR && free_bytes < held_bytes {
        warn!(
            "Giving up a full resync: its snapshot holds {held_bytes} bytes of changed data, and only {free_bytes} of \
             {usable_bytes} bytes of memory are free. Use a faster link, or give the server more memory."
        );
        engine.abort_save();
    }
}
