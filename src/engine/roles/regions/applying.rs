//! Applies records. Those of peers, of the primary, of a group's log and of the AOF all come here.

use seawall_base::sometimes;
use seawall_regions::format::Batch;
use seawall_regions::store::{Record, Store};

use super::files::{NEEDS_PLAIN_START, can_have_metadata, drop_metadata, replace_store};
use super::pending::{change, tell_clients, update_all, update_key, update_lookups};
use super::state::{Regions, store, store_mut};
use super::writing::{after_batch, propagate};
use crate::Engine;
use crate::changes::batch::in_own_batch;
use crate::clients::client::Closing;

/// Applies a record at a primary, and passes it on to the AOF and the replicas.
#[inline]
pub(super) fn apply_and_propagate(engine: &mut Engine, record: &Record<'_>) -> Result<(), &'static str> {
    apply(engine, record)?;
    in_own_batch(engine, |engine| propagate(&mut engine.effects, &record.encode()));
    Ok(())
}

/// A record that fails has changed nothing.
pub(super) fn apply(engine: &mut Engine, record: &Record<'_>) -> Result<(), &'static str> {
    match record {
        Record::Begin(_) | Record::End => begin_or_end(engine, record)?,
        Record::Batch(batch) => check(engine, record).map(|()| apply_batch(engine, *batch))?,
        _ => check(engine, record).map(|()| apply_to_merge(engine, record))?,
    }
    engine.changes += 1;
    Ok(())
}

#[inline]
fn check(engine: &Engine, record: &Record<'_>) -> Result<(), &'static str> {
    match engine.regions.as_deref() {
        Some(Regions { store: Some(store), limits, .. }) => store.check(record, limits),
        _ if !can_have_metadata(engine) => Err(NEEDS_PLAIN_START),
        _ => Err("the keys have no metadata of a region"),
    }
}

#[inline]
fn apply_batch(engine: &mut Engine, batch: Batch<'_>) {
    for section in batch.sections() {
        let key = engine.keyspace.hasher().key(section.key);
        update_key(engine, section.db, &key);
        let changes = change(engine, |store, data| store.apply(data, &key, section));
        tell_clients(engine, (section.db, &key), changes.unwrap_or_default());
    }
    store_mut(engine).into_iter().for_each(|store| store.note_batch(batch));
    after_batch(engine);
}

fn apply_to_merge(engine: &mut Engine, record: &Record<'_>) {
    // The primary had no pending keys when it wrote this.
    update_all(engine);
    let Some(store) = store_mut(engine) else { return };
    match record {
        Record::Stage(_, sections) => store.stage(sections),
        Record::Commit(_, vector) => {
            store.commit(vector);
            after_commit(engine);
        }
        _ => {
            sometimes!("region: merge is given up");
            let staged = store.discard_staged();
            engine.discard_later(staged);
        }
    }
}

fn after_commit(engine: &mut Engine) {
    sometimes!("region: merge commits");
    let keys = store(engine).map_or(0, |store| store.pending_keys(&engine.keyspace));
    engine.changes += keys as u64;
    // A watched key may be among them, and EXEC does not look it up.
    engine.break_watches(|_| keys > 0);
    update_lookups(engine);
    let regions = Regions::of(engine);
    regions.has_news = true;
    if regions.rules.is_empty() {
        // A server that has started without `region` has no task for pending keys.
        update_all(engine);
    }
}

#[cold]
fn begin_or_end(engine: &mut Engine, record: &Record<'_>) -> Result<(), &'static str> {
    drop_metadata(engine);
    let Record::Begin(vector) = record else {
        engine.aof.scheduled |= engine.config.appendonly && engine.persistence.loading().is_none();
        return Ok(());
    };
    let store = can_have_metadata(engine)
        .then(|| Store::adopting(&engine.keyspace, vector))
        .ok_or(NEEDS_PLAIN_START)?;
    Regions::of(engine).has_news = true;
    replace_store(engine, Some(store));
    let plain = engine.replication.served().filter(|(_, it)| !it.capabilities.region && !it.only_snapshot);
    for client in Vec::from_iter(plain.map(|(client, _)| client)) {
        engine.close_session(client, Closing::Now);
    }
    Ok(())
}
