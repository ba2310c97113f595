//! Applies records. Those of peers, of the primary, of a group's log and of the AOF all come here.
//!
//! A record is a batch of writes, a step of a merge, or the beginning or end of a server's time as a region. It is checked
//! as a whole before anything changes, so that a damaged one leaves the keys and their metadata as they were.

use seawall_base::sometimes;
use seawall_regions::Vector;
use seawall_regions::format::Batch;
use seawall_regions::store::{Record, Store};

use super::definitions;
use super::figures::Figures;
use super::files::{NEEDS_PLAIN_START, can_have_metadata, drop_metadata};
use super::membership::on_new_format;
use super::pending::{tell_clients, update_all, update_key};
use super::state::{Region, RegionState};
use super::writing::propagate;
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::clients::client::Closing;

const NO_METADATA: &str = "the keys have no metadata of a region";

/// Applies a record at a primary, and passes it on to the AOF and the replicas.
#[inline]
pub(super) fn apply_and_propagate(engine: &mut Engine, record: &Record<'_>) -> Result<(), &'static str> {
    // One batch has the record and the entries of the change feed for it.
    let now = RegionState::of(engine).now;
    in_batch(engine, Origin::Node, now, |engine| {
        apply(engine, record).map(|()| propagate(&mut engine.effects, &record.encode()))?;
        if let Record::Commit(..) = record {
            // The definitions of a merge are staged for this key.
            update_key(engine, 0, &engine.keyspace.hasher().key(b""));
        }
        definitions::update(engine, now);
        Ok(())
    })
}

/// Applies a record, and counts it as a change. One that does not fit the metadata fails, and has changed nothing.
pub(super) fn apply(engine: &mut Engine, record: &Record<'_>) -> Result<(), &'static str> {
    let format = Figures::of(engine).format();
    match record {
        Record::Begin(vector) => begin(engine, vector)?,
        Record::End => end(engine),
        Record::Batch(batch) => {
            check(engine, record)?;
            apply_batch(engine, *batch);
        }
        Record::Stage(..) | Record::Commit(..) | Record::Discard => {
            check(engine, record)?;
            apply_to_merge(engine, record);
        }
    }
    engine.changes += 1;
    if Figures::of(engine).format() > format {
        on_new_format(engine);
    }
    if let Some(state) = &engine.regions {
        state.check_invariants();
    }
    Ok(())
}

/// Fails unless this server has metadata, and all of the record can be applied to them.
#[inline]
fn check(engine: &Engine, record: &Record<'_>) -> Result<(), &'static str> {
    match engine.regions.as_deref() {
        Some(RegionState { store: Some(store), limits, .. }) => store.check(record, limits),
        _ if !can_have_metadata(engine) => Err(NEEDS_PLAIN_START),
        _ => Err(NO_METADATA),
    }
}

/// Changes each key that a checked batch names, and then lets the version vector cover the batch.
#[inline]
fn apply_batch(engine: &mut Engine, batch: Batch<'_>) {
    for section in batch.sections() {
        let key = engine.keyspace.hasher().key(section.key);
        // The batch may remove cells that a committed merge has not yet added to this key.
        update_key(engine, section.db, &key);
        let changes = Region::of(engine).and_then(|mut it| {
            it.change_key((section.db, &key), |store, data| store.apply(data, &key, section))
        });
        tell_clients(engine, (section.db, &key), changes.unwrap_or_default());
    }
    let Some(mut region) = Region::of(engine) else { return };
    if let Some(store) = &mut region.state.store {
        store.note_batch(batch);
    }
    region.after_batch();
}

/// Stages a part of a merge, commits all parts, or drops them.
fn apply_to_merge(engine: &mut Engine, record: &Record<'_>) {
    // One table has the staged parts and the rest of the last merge, so that rest must be gone first. The primary had no
    // pending keys when it wrote this record, but a replica or a replay can be slower.
    update_all(engine);
    if let (Record::Stage(_, sections), Some(region)) = (record, Region::of(engine)) {
        region.state.prepare_staging(sections.len(), region.config);
    }
    let Some(store) = RegionState::of(engine).store.as_mut() else { return };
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

/// Lets the rest of the server know that keys have changed, although their values follow only later.
fn after_commit(engine: &mut Engine) {
    sometimes!("region: merge commits");
    let keys = Figures::of(engine).store().map_or(0, |store| store.pending_keys(&engine.keyspace));
    engine.changes += keys as u64;
    // A watched key may be among them, and EXEC does not look it up.
    engine.break_watches(|_| keys > 0);
    let Some(mut region) = Region::of(engine) else { return };
    region.update_lookups();
    region.state.has_news = true;
    if region.state.rules.is_empty() {
        // A server that has started without `region` has no background work for pending keys.
        update_all(engine);
    }
}

/// Makes this server a region. If it has keys, `vector` has the dot by which they are adopted.
#[cold]
fn begin(engine: &mut Engine, vector: &Vector) -> Result<(), &'static str> {
    drop_metadata(engine);
    if !can_have_metadata(engine) {
        return Err(NEEDS_PLAIN_START);
    }
    let store = Store::adopting(&engine.keyspace, vector);
    RegionState::of(engine).has_news = true;
    if let Some(mut region) = Region::of(engine) {
        region.replace_store(Some(store));
    }
    // From here on the stream has records in place of commands. A plain replica would skip them, and miss every write.
    let plain = engine.replication.served().filter(|(_, it)| !it.capabilities.region && !it.only_snapshot);
    for client in Vec::from_iter(plain.map(|(client, _)| client)) {
        engine.close_session(client, Closing::Now);
    }
    Ok(())
}

/// Makes this server a plain one, with the keys that it has.
#[cold]
fn end(engine: &mut Engine) {
    drop_metadata(engine);
    // Only Seawall can read an AOF with records. After a rewrite, any server can.
    engine.aof.scheduled |= engine.config.appendonly && engine.persistence.loading().is_none();
}
