//! A primary of a region first only hides an expired key, since a peer may have extended its TTL.

use seawall_base::sometimes;
use seawall_data::keyspace::Key;

use super::state::{HiddenKeys, Regions};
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
    let limit = engine.config.maxmemory_bytes as usize;
    // Eviction keeps the memory just below the limit, and must not take live keys in place of these.
    let has_room =
        limit == 0 || engine.used_memory().saturating_sub(engine.memory_not_evictable()) < limit - limit / 50;
    let kept =
        Vec::from_iter(due.extract_if(.., |name| {
            has_room && waits_for_peers(engine, db, &engine.keyspace.hasher().key(name))
        }));
    let Regions { counts, now, .. } = Regions::of(engine);
    let hidden = counts.hidden_keys.entry(db).or_default();
    let HiddenKeys { count, in_this_walk, began_ms } = *hidden;
    *hidden = match in_this_walk + kept.len() {
        count if ends_walk => {
            HiddenKeys { count, in_this_walk: 0, began_ms: [began_ms[1], now.wall.millis()] }
        }
        in_this_walk => HiddenKeys { count: count.max(in_this_walk), in_this_walk, began_ms },
    };
    kept.iter().for_each(|name| invalidate(engine, db, name, began_ms[0]));
}

/// Clients must not serve a hidden key from their caches. The last walk has told them of those from before it.
fn invalidate(engine: &mut Engine, db: usize, name: &[u8], last_walk_ms: i64) {
    let expiry = || engine.keyspace.databases[db].get(&engine.keyspace.hasher().key(name))?.expiry();
    if engine.tracking.is_on() && expiry() >= Some(last_walk_ms) {
        engine.tracked_key_changed(name, None);
    }
}
