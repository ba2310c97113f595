//! A primary of a region first only hides an expired key, since a peer may have extended its TTL.

use seawall_base::sometimes;
use seawall_data::keyspace::Key;

use super::state::Regions;
use crate::Engine;

/// Whether an expired key has to wait for the peers.
#[inline]
pub(crate) fn waits_for_peers(engine: &mut Engine, db: usize, key: &Key<'_>) -> bool {
    let Some(Regions { store: Some(store), peers, .. }) = engine.regions.as_deref_mut() else { return false };
    let Some(expiry_ms) = engine.keyspace.databases[db].get(key).and_then(|it| it.expiry()) else {
        return false;
    };
    let waits =
        !peers.as_ref().is_some_and(|peers| peers.may_delete(expiry_ms, || store.earliest_time(db, key)));
    sometimes!("region: expired key is kept", waits);
    waits
}

/// Leaves the keys that a step of the expiry cycle may delete. At `maxmemory` it may delete all.
pub(crate) fn keep_deletable(engine: &mut Engine, db: usize, due: &mut Vec<Vec<u8>>, ends_walk: bool) {
    let (found, limit) = (due.len(), engine.config.maxmemory_bytes as usize);
    // Eviction keeps the memory just below the limit, and must not take live keys in place of these.
    if limit == 0 || engine.used_memory() - engine.memory_not_evictable() < limit - limit / 50 {
        due.retain(|name| !waits_for_peers(engine, db, &engine.keyspace.hasher().key(name)));
    }
    let (last, counted) = Regions::of(engine).counts.hidden_keys.entry(db).or_default();
    *counted += found - due.len();
    *last = if ends_walk { std::mem::take(counted) } else { (*last).max(*counted) };
}
