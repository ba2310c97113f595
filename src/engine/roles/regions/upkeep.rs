//! The background work of a region: pending keys, parts of merges that were given up, and tombstones.

use seawall_base::time::Now;
use seawall_regions::Kind;
use seawall_regions::store::{Record, Tombstone};

use super::applying::apply_and_propagate;
use super::event::{Cause, Event};
use super::holding::retry_readers;
use super::lifecycle::{check_adoption, update};
use super::pending::{has_pending, update_some};
use super::state::{Region, RegionState, is_primary, observe};
use super::{definitions, users};
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;

/// Does a slice of the work. True if there is more at once.
pub fn step(engine: &mut Engine, now: Now) -> bool {
    // During a load or a suspended script, keys and metadata are incomplete.
    if !engine.observation.has_started
        || engine.persistence.loading().is_some()
        || !engine.may_run(Activity::KeyWalk, now.mono)
    {
        return false;
    }
    update(engine, now);
    check_adoption(engine);
    retry_readers(engine, true, now);
    if let Some(mut region) = Region::of(engine) {
        // The backlog may have kept batches for a peer that has read them since, or has gone.
        region.after_batch();
        region.send_used_keys();
        region.state.check_invariants();
    }
    if engine.may_run(Activity::Import, now.mono) {
        definitions::update(engine, now);
        users::update(engine, now);
    }
    if has_pending(engine) {
        update_some(engine);
        engine.serve_waiting(now);
        return true;
    }
    // Cleaning writes records, so only a primary does it, and only while it may write.
    is_primary(engine) && engine.may_run(Activity::Import, now.mono) && clean(engine)
}

/// Drops the parts of a merge whose link has ended, or else collects some tombstones. False if there was nothing to do.
fn clean(engine: &mut Engine) -> bool {
    let Some(RegionState { store: Some(store), peers: Some(peers), .. }) = engine.regions.as_deref_mut()
    else {
        return false;
    };
    if store.has_staged_parts() && !peers.is_merging() {
        return apply_and_propagate(engine, &Record::Discard).is_ok();
    }
    let tombstones = store.collectable(|writer, vector| peers.is_complete(writer, vector));
    for tombstone in &tombstones {
        in_own_batch(engine, |engine| collect(engine, tombstone));
    }
    !tombstones.is_empty()
}

/// Removes a tombstone by an ordinary write, so that all servers of all regions remove it.
fn collect(engine: &mut Engine, tombstone: &Tombstone) {
    let (db, key) = (tombstone.db, engine.keyspace.hasher().key(&tombstone.key));
    if tombstone.kind == Kind::Ttl {
        observe(engine, Event::Deleted { db, key: key.bytes, cause: Cause::OnlyTtl });
    }
    if let Some(recorder) = Region::of(engine).and_then(|region| region.recorder(db, &key)) {
        recorder.collected(tombstone);
    }
}
