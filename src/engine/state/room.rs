//! Whether a module's state may grow by work that can wait, such as the backfill of an index.

use super::data::Room;
use crate::Engine;
use crate::keys::memory::is_full_above;

/// Such work ends this part of `maxmemory` below the limit, so that clients can still write.
const MARGIN_DIVISOR: usize = 128;
/// No key is evicted for the surplus of a build. With an eviction policy it may exceed `maxmemory` by this part.
const EXCESS_DIVISOR: usize = 4;
/// With cold values the whole process has to fit into 1.15 times `maxmemory` plus 50 MB.
const FLEX_EXCESS_DIVISOR: usize = 16;
/// The open segment of an index fits into this, however low the limit is.
const EXCESS_BYTES_MIN: usize = 8 << 20;

pub(super) fn room(engine: &Engine) -> Room {
    let limit = engine.config.maxmemory_bytes as usize;
    if limit == 0 {
        Room::Free
    } else if engine.waits_for_spills() {
        Room::Spilling
    } else if engine.leaves_memory_to_primary() || !is_above(engine, limit - limit / MARGIN_DIVISOR) {
        Room::Free
    } else if engine.evictable_bytes() > 0 && !has_too_much_surplus(engine, limit) {
        Room::Tight
    } else {
        Room::Full
    }
}

/// Whether the memory that counts for `maxmemory`, together with the surplus of builds, exceeds a limit.
fn is_above(engine: &Engine, limit: usize) -> bool {
    is_full_above(engine, limit.saturating_sub(engine.states.status().surplus_bytes).max(1))
}

fn has_too_much_surplus(engine: &Engine, limit: usize) -> bool {
    let divisor = if engine.flex.is_some() { FLEX_EXCESS_DIVISOR } else { EXCESS_DIVISOR };
    let excess_bytes = (limit / divisor).max(EXCESS_BYTES_MIN);
    engine.states.status().surplus_bytes > excess_bytes
        && is_above(engine, limit.saturating_add(excess_bytes))
}
