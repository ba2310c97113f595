//! Decides when the primary of a region deletes an expired key.
//!
//! A peer may have extended the key's TTL in time, and that write may still be on its way. A deletion here would reach
//! that peer and remove the value for all regions. So at first the key is only *hidden*: clients do not see it, but it
//! stays in memory. It is deleted when every peer has been heard from after the expiry, or cannot know the key.
//!
//! A peer may be silent for hours, and subscribers cannot wait that long. So after `region-peer-timeout` they get the
//! notification `expired`, although the key stays.

use seawall_base::sometimes;
use seawall_data::keyspace::Key;

use super::figures::Figures;
use super::state::{Region, RegionState};
use crate::{Class, Engine};

/// Readers step over the expired fields of a hash, so those must not pile up for as long as a peer is silent.
const FIELD_WAIT_MAX_MS: i64 = 3_600_000;

impl Region<'_> {
    /// Whether an expired key has to stay hidden, because a peer may have extended its TTL.
    #[inline]
    pub fn waits_for_peers(&mut self, db: usize, key: &Key<'_>) -> bool {
        let Some(store) = &mut self.state.store else { return false };
        let Some(expiry_ms) = self.keyspace.databases[db].get(key).and_then(|it| it.expiry()) else {
            return false;
        };
        let waits = match &self.state.peers {
            Some(peers) => !peers.may_delete(expiry_ms, || store.earliest_time(db, key)),
            // Without a writer, this server knows nothing about the peers.
            None => true,
        };
        sometimes!("region: expired key is kept", waits);
        waits
    }

    /// Takes the names of hidden keys out of a list of expired ones, and returns them.
    fn extract_hidden(&mut self, db: usize, due: &mut Vec<Vec<u8>>) -> Vec<Vec<u8>> {
        let hasher = *self.keyspace.hasher();
        due.extract_if(.., |name| self.waits_for_peers(db, &hasher.key(name))).collect()
    }
}

/// The time before which expired fields of hashes may be removed. A peer's change of a TTL would lose against that.
pub(crate) fn fields_due_ms(figures: Figures<'_>, now_ms: i64) -> i64 {
    let peers = figures.writer().filter(|_| figures.format() >= 3);
    peers.map_or(now_ms, |peers| peers.heard_until_ms().clamp(now_ms - FIELD_WAIT_MAX_MS, now_ms))
}

/// [`Region::waits_for_peers`]. It is false on a plain server.
#[inline]
pub(crate) fn waits_for_peers(engine: &mut Engine, db: usize, key: &Key<'_>) -> bool {
    Region::of(engine).is_some_and(|mut region| region.waits_for_peers(db, key))
}

/// Takes the expired keys that a step of the expiry cycle has found, and leaves in `due` those that it may delete.
/// `ends_walk` says that the step was the last of a walk through the database.
pub(crate) fn keep_deletable(engine: &mut Engine, db: usize, due: &mut Vec<Vec<u8>>, ends_walk: bool) {
    let may_hide = has_room_for_hidden_keys(engine.config.maxmemory_bytes as usize, || {
        engine.used_memory().saturating_sub(engine.memory_not_evictable())
    });
    let hidden = match Region::of(engine) {
        Some(mut region) if may_hide => region.extract_hidden(db, due),
        _ => Vec::new(),
    };
    announce(engine, db, &hidden);
    let wait_ms = i64::from(engine.config.region.peer_timeout_seconds) * 1000;
    let RegionState { counts, now, .. } = RegionState::of(engine);
    let counted = counts.hidden_keys.entry(db).or_default();
    let last_walk_began_ms = counted.last_walk_began_ms;
    counted.add(hidden.len());
    if ends_walk {
        counted.end_walk(now.wall.millis(), wait_ms);
    }
    if engine.tracking.is_on() {
        hidden.iter().for_each(|name| invalidate(engine, db, name, last_walk_began_ms));
    }
}

/// Publishes the notification for those of these hidden keys that have waited long enough.
fn announce(engine: &mut Engine, db: usize, hidden: &[Vec<u8>]) {
    let is_wanted = engine.config.notify_keyspace_events.has(Class::Expired as u8);
    for name in hidden.iter().filter(|_| is_wanted) {
        let expiry_ms =
            engine.keyspace.databases[db].get(&engine.keyspace.hasher().key(name)).and_then(|it| it.expiry());
        if expiry_ms.is_some_and(|at_ms| {
            RegionState::of(engine).counts.hidden_keys.entry(db).or_default().announces(at_ms)
        }) {
            engine.publish_event(db, "expired", name);
        }
    }
}

/// False from 98 % of `maxmemory` on. Eviction keeps the memory just below the limit, and would take live keys while
/// expired ones stay. So there the expired ones go without waiting for the peers.
fn has_room_for_hidden_keys(limit: usize, used_bytes: impl FnOnce() -> usize) -> bool {
    limit == 0 || used_bytes() < limit - limit / 50
}

/// Tells the clients that cache a hidden key to forget it. No deletion does that, and they would go on serving it.
fn invalidate(engine: &mut Engine, db: usize, name: &[u8], last_walk_began_ms: i64) {
    let entry = engine.keyspace.databases[db].get(&engine.keyspace.hasher().key(name));
    // The last walk has told them already of a key that had expired before it began.
    if entry.and_then(|it| it.expiry()).is_some_and(|expiry_ms| expiry_ms >= last_walk_began_ms) {
        engine.tracked_key_changed(name, None);
    }
}
