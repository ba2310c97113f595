//! Keeps lists and streams that are larger than the memory away from work that needs a whole value.

use seawall_config::MaxmemoryPolicy;
use seawall_data::keyspace::{Database, Key};
use seawall_data::types::{EntryRef, block_bytes};

use crate::{Call, Engine, Failure};

const NO_ROOM_FOR_COPY: Failure =
    Failure::fixed("OOM The file of cold values has no room for the copy. Raise 'flex-max-storage'.");

/// A long stream becomes commands only as one RESTORE, whose payload is in memory twice. This is the limit for such a
/// payload, or `None` if the blocks of all streams together are within it.
pub(crate) fn stream_payload_bytes_max(engine: &Engine) -> Option<usize> {
    let bytes = || engine.keyspace.databases.iter().map(Database::stream_block_bytes).sum::<usize>();
    // A stream that would fit into `maxmemory` moves as it does without cold values, if the process has the room.
    let fitting_bytes =
        super::process::free_bytes(engine).map_or(u64::MAX, |it| it / 2).min(engine.config.maxmemory_bytes);
    let most = (engine.whole_budget_bytes() / 2).max(fitting_bytes as usize);
    (engine.flex.is_some() && bytes() > most).then_some(most)
}

/// Whether the next base of the AOF has the form of an RDB file.
pub fn uses_rdb_preamble(engine: &Engine) -> bool {
    let is_forced = !engine.config.aof_use_rdb_preamble && stream_payload_bytes_max(engine).is_some();
    if is_forced {
        tracing::info!(
            "The base of the AOF gets an RDB preamble, since the streams may not fit into memory as commands."
        );
    }
    is_forced || engine.config.aof_use_rdb_preamble
}

/// A copy shares its blocks with the original. But a load gives each its own, so the file must have room for both.
pub fn check_room_for_copy(call: &Call<'_>, key: &Key<'_>) -> Result<(), Failure> {
    let Some(flex) = call.engine.flex.as_ref().filter(|_| !call.is_applying()) else { return Ok(()) };
    let bytes = call.engine.keyspace.databases[call.db_index()].get(key).map_or(0, block_bytes);
    let fits = bytes as u64 <= flex.tiering.store.room_bytes();
    fits.then_some(()).ok_or(NO_ROOM_FOR_COPY)
}

/// Call it before a command that may replace many blocks of a value, with a function that tells their bytes. A snapshot
/// keeps the old ones, so it is given up if the file has no room for both.
pub fn make_room_for_rewrite(
    call: &mut Call<'_>,
    key: &Key<'_>,
    replaced_bytes: impl FnOnce(EntryRef<'_>) -> usize,
) {
    let Some(flex) = call.engine.flex.as_ref().filter(|_| has_snapshot(call.engine)) else { return };
    let room_bytes = (flex.tiering.store.room_bytes() as usize).max(flex.tiering.store.sizes.block_bytes());
    let entry = call.engine.keyspace.databases[call.db_index()].get(key);
    if entry.is_some_and(|it| block_bytes(it) > room_bytes && replaced_bytes(it) > room_bytes) {
        end_snapshot(call.engine);
    }
}

/// Call it before an eviction. True if a snapshot or garbage fills the file, so that keys would go in vain. It begins to
/// free that room.
pub(crate) fn reclaim_blocks(engine: &mut Engine) -> bool {
    let is_filled =
        |engine: &Engine| engine.flex.as_ref().is_some_and(|it| it.tiering.is_full_without_keys());
    let can_free = || !engine.garbage.is_empty() || has_snapshot(engine);
    if !is_filled(engine) || !can_free() || engine.config.maxmemory_policy == MaxmemoryPolicy::Noeviction {
        return false;
    }
    while is_filled(engine) && engine.free_garbage() {}
    if is_filled(engine) && has_snapshot(engine) {
        end_snapshot(engine);
    }
    true
}

pub(super) fn has_snapshot(engine: &Engine) -> bool {
    engine.keyspace.databases.iter().any(|database| database.snapshot_label().is_some())
}

fn end_snapshot(engine: &mut Engine) {
    tracing::warn!(
        "A snapshot is given up, since the file of cold values has no room for the old blocks of its lists and streams. Raise flex-max-storage."
    );
    engine.give_up_snapshot("The file of cold values has no room beside the snapshot");
}
