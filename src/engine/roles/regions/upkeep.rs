//! The background work of a region: pending keys, parts of merges that were given up, and tombstones.

use seawall_base::time::Now;
use seawall_regions::Kind;
use seawall_regions::store::Record;

use super::applying::apply_and_propagate;
use super::event::{Cause, Event};
use super::lifecycle::{check_adoption, update};
use super::pending::{has_pending, update_some};
use super::state::{Regions, is_primary, observe};
use super::writing::{after_batch, recorder};
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;

/// Does a slice. True if there is more at once.
pub fn step(engine: &mut Engine, now: Now) -> bool {
    if !engine.observation.has_started
        || engine.persistence.loading().is_some()
        || !engine.may_run(Activity::KeyWalk, now.mono)
    {
        return false;
    }
    update(engine, now);
    check_adoption(engine);
    after_batch(engine);
    if has_pending(engine) {
        update_some(engine);
        engine.serve_waiting(now);
        return true;
    }
    is_primary(engine) && engine.may_run(Activity::Import, now.mono) && clean(engine)
}

fn clean(engine: &mut Engine) -> bool {
    let Some(Regions { store: Some(store), peers: Some(peers), .. }) = engine.regions.as_deref_mut() else {
        return false;
    };
    if store.has_staged_parts() && !peers.is_merging() {
        return apply_and_propagate(engine, &Record::Discard).is_ok();
    }
    let tombstones = store.collectable(|writer, vector| peers.is_complete(writer, vector));
    for tombstone in &tombstones {
        let (db, key) = (tombstone.db, engine.keyspace.hasher().key(&tombstone.key));
        in_own_batch(engine, |engine| {
            if tombstone.kind == Kind::Ttl {
                observe(engine, Event::Deleted { db, key: key.bytes, cause: Cause::OnlyTtl });
            }
            recorder(engine, db, &key).into_iter().for_each(|it| it.collected(tombstone));
        });
    }
    !tombstones.is_empty()
}

/// In a region: the keys that a merge has yet to reach.
pub(crate) fn keys_to_merge(engine: &Engine) -> Option<usize> {
    let store = engine.regions.as_ref()?.store.as_ref()?;
    Some(if store.has_pending_keys() { store.pending_keys(&engine.keyspace) } else { 0 })
}
