//! Whether a module's state may grow by work that can wait, such as the backfill of an index.

use super::data::Room;
use crate::Engine;
use crate::keys::memory::is_full_above;

/// Such work ends this part of `maxmemory` below the limit, so that clients can still write.
const MARGIN_DIVISOR: usize = 128;

pub(super) fn room(engine: &Engine) -> Room {
    let limit = engine.config.maxmemory_bytes as usize;
    if limit == 0 {
        Room::Free
    } else if engine.waits_for_spills() {
        Room::Spilling
    } else if engine.leaves_memory_to_primary() || !is_full_above(engine, limit - limit / MARGIN_DIVISOR) {
        Room::Free
    } else if engine.evictable_bytes() > 0 {
        Room::Tight
    } else {
        Room::Full
    }
}
