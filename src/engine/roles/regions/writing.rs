//! This server's own batches. Each takes the place of the effects on keys, as one REGION APPLY.

use seawall_base::injected;
use seawall_base::time::Now;
use seawall_data::keyspace::Key;
use seawall_regions::Dot;
use seawall_regions::links::Peers;
use seawall_regions::store::Recorder;

use super::event::{Cause, Event};
use super::state::{Regions, discard_garbage, is_primary, observe, peers, store};
use crate::Engine;
use crate::durability::effects::{Audience, Effects};

/// A longer record takes several arguments. This is the least `proto-max-bulk-len`.
const ARGUMENT_BYTES_MAX: usize = 1 << 20;
/// How much of the backlog a slow peer may hold if replicas have no limit.
const HELD_BYTES_MAX: usize = 256 << 20;

/// Begins a writer, if this server should have one. False if its changes are plain ones.
#[inline]
pub(super) fn has_writer(engine: &mut Engine) -> bool {
    peers(engine).is_some() || begin_writer(engine).is_some()
}

#[cold]
fn begin_writer(engine: &mut Engine) -> Option<()> {
    let region = engine.config.region.name.clone();
    let vector = &store(engine).filter(|_| is_primary(engine) && !region.is_empty())?.vector;
    let last =
        vector.writers().iter().filter(|it| it.region == region && !it.is_adoption).map(|it| it.last).max();
    let kept = last.filter(|_| injected!("region-writer-survives-promotion"));
    let writer = kept.map_or_else(|| engine.secret_random(), |dot| dot.writer);
    engine.regions.as_mut()?.peers = Some(Peers::new(&region, writer));
    update_peers(engine)
}

/// Makes the list of peers that of the configuration.
pub(super) fn update_peers(engine: &mut Engine) -> Option<()> {
    let Regions { peers, store, now, .. } = engine.regions.as_deref_mut()?;
    let names = engine.config.region.peers.iter().map(|peer| &*peer.name);
    peers.as_mut()?.on_tick(names, &store.as_ref()?.vector, now.mono);
    Some(())
}

pub(super) fn wall_us(now: Now) -> u64 {
    now.wall.0.max(1) as u64
}

/// Begins a batch, unless one is open. The end of the atomic batch sends it.
#[inline]
pub(super) fn open_batch(engine: &mut Engine) -> Option<()> {
    let Regions { peers, store, batch, now, .. } = engine.regions.as_deref_mut()?;
    let (Peers { writer, region, .. }, store) = peers.as_ref().zip(store.as_ref())?;
    if batch.dot().is_none() {
        let previous = store.vector.time_of(*writer);
        batch.begin(Dot { time: wall_us(*now).max(previous + 1), writer: *writer }, previous, region);
        engine.effects.note_work_at_end();
    }
    Some(())
}

#[inline]
pub(super) fn recorder<'a>(engine: &'a mut Engine, db: usize, key: &Key<'a>) -> Option<Recorder<'a>> {
    open_batch(engine)?;
    let Regions { store, batch, .. } = engine.regions.as_deref_mut()?;
    Some(Recorder { store: store.as_mut()?, batch, database: &engine.keyspace.databases[db], db, key: *key })
}

/// Must be called at the end of the outermost atomic batch.
#[inline]
pub(crate) fn end_batch(engine: &mut Engine) {
    let Some(regions) = engine.regions.as_ref().filter(|it| it.peers.is_some()) else { return };
    observe(engine, Event::Ended(regions.batch.dot()));
    let Some(Regions { store: Some(store), batch, .. }) = engine.regions.as_deref_mut() else { return };
    batch.end(|batch| {
        store.note_batch(batch);
        propagate(&mut engine.effects, batch.bytes);
    });
    after_batch(engine);
}

/// Must be called after each batch, also one from elsewhere.
#[inline]
pub(super) fn after_batch(engine: &mut Engine) {
    let Some(Regions { store: Some(store), peers, has_news, .. }) = engine.regions.as_deref_mut() else {
        return;
    };
    let size = engine.config.region_backlog_bytes();
    *has_news = true;
    if store.backlog.memory_bytes() > size {
        let limit = engine.config.client_output_buffer_limits.replica.hard_bytes as usize;
        store.backlog.trim(size, peers.as_ref().map_or(u64::MAX, Peers::needed_offset));
        store.backlog.trim(size.max(if limit == 0 { HELD_BYTES_MAX } else { limit }), u64::MAX);
    }
    discard_garbage(engine);
}

/// Adds a record to the AOF and the replication stream, whatever `redis.set_repl` says.
#[inline]
pub(super) fn propagate(effects: &mut Effects, record: &[u8]) {
    let (db, audience) = (effects.selected().unwrap_or(0), effects.replace_audience(Audience::ALL));
    match record.len() {
        ..=ARGUMENT_BYTES_MAX => effects.push(db, &[b"REGION", b"APPLY", record]),
        _ => effects.push(
            db,
            &Vec::from_iter([&b"REGION"[..], b"APPLY"].into_iter().chain(record.chunks(ARGUMENT_BYTES_MAX))),
        ),
    }
    effects.set_audience(audience);
}

/// Propagates that the server has removed a key by itself: on a plain server with this command.
#[inline]
pub(crate) fn propagate_removal(
    engine: &mut Engine,
    (db, key): (usize, &Key<'_>),
    verb: &[u8],
    cause: Cause,
) {
    if engine.regions.is_none() || !has_writer(engine) {
        // Replicas wait for it, whatever a script or module has asked for.
        let audience = engine.effects.replace_audience(Audience::ALL);
        engine.effects.push(db, &[verb, key.bytes]);
        return engine.effects.set_audience(audience);
    }
    observe(engine, Event::Deleted { db, key: key.bytes, cause });
    if cause != Cause::Evicted || !injected!("region-eviction-stays-local") {
        recorder(engine, db, key).into_iter().for_each(Recorder::replaced);
    }
}

/// Records that expired fields were removed. False on a plain server.
pub(crate) fn record_expired_fields(
    engine: &mut Engine,
    (db, key): (usize, &Key<'_>),
    fields: &[Vec<u8>],
) -> bool {
    if engine.regions.is_none() || !has_writer(engine) {
        return false;
    }
    observe(engine, Event::FieldsExpired { db, key: key.bytes, fields });
    recorder(engine, db, key).map(|it| it.elements_written(&mut fields.iter().map(Vec::as_slice))).is_some()
}
