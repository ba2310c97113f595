//! Makes this server's own batches.
//!
//! While a command runs, its changes of cells are added to the open batch. At the end of the atomic batch, that becomes
//! one REGION APPLY, which the AOF and the replicas get in place of the commands. It also enters the backlog for peers.

use seawall_base::injected;
use seawall_base::time::Now;
use seawall_data::keyspace::Key;
use seawall_regions::links::Peers;
use seawall_regions::store::{Recorder, Store};
use seawall_regions::{Dot, writer_id};

use super::event::{Cause, Event};
use super::figures::Figures;
use super::state::{Region, RegionState, is_primary, observe};
use crate::Engine;
use crate::durability::effects::{Audience, Effects};

/// A longer record takes several arguments. This is the least `proto-max-bulk-len`, so every replica can parse them.
const ARGUMENT_BYTES_MAX: usize = 1 << 20;
/// How much of the backlog a slow peer may hold if replicas have no limit.
const HELD_BYTES_MAX: usize = 256 << 20;

impl<'a> Region<'a> {
    /// Makes the writer's list of peers that of the configuration, and notes the time of the writes that they lack.
    pub(super) fn update_peers(&mut self) {
        let RegionState { peers: Some(peers), store: Some(store), now, .. } = &mut *self.state else {
            return;
        };
        let names = self.config.region.peers.iter().map(|peer| &*peer.name);
        peers.on_tick(names, &store.vector, now.mono);
    }

    /// Begins a batch, unless one is open. The end of the atomic batch sends it. False if this server has no writer.
    #[inline]
    pub(super) fn open_batch(&mut self) -> bool {
        let RegionState { peers: Some(peers), store: Some(store), batch, now, .. } = &mut *self.state else {
            return false;
        };
        if batch.dot().is_none() {
            let previous = store.vector.time_of(peers.writer);
            // The times of a writer must rise also if its clock is set back, or peers would skip the batch as known.
            let time = wall_us(*now).max(previous + 1);
            batch.begin(Dot { time, writer: peers.writer }, previous, &peers.region);
            self.effects.note_work_at_end();
        }
        true
    }

    /// What records the changes of one key in the open batch. `None` if this server has no writer.
    #[inline]
    pub(super) fn recorder(mut self, db: usize, key: &Key<'a>) -> Option<Recorder<'a>> {
        if !self.open_batch() {
            return None;
        }
        let RegionState { store, batch, .. } = self.state;
        Some(Recorder {
            store: store.as_mut()?,
            batch,
            database: &self.keyspace.databases[db],
            db,
            key: *key,
        })
    }

    /// Hands the open batch, if there is one, to the version vector, the backlog, the AOF and the replicas.
    #[inline]
    fn end_batch(&mut self) {
        let RegionState { store: Some(store), batch, .. } = &mut *self.state else { return };
        batch.end(|batch| {
            store.note_batch(batch);
            propagate(self.effects, batch.bytes);
        });
        self.send_messages();
        self.after_batch();
    }

    /// Must be called after each batch, also one from elsewhere. It wakes the links, and bounds the backlog.
    #[inline]
    pub(super) fn after_batch(&mut self) {
        let RegionState { store: Some(store), peers, has_news, .. } = &mut *self.state else { return };
        *has_news = true;
        let configured_bytes = self.config.region_backlog_bytes();
        if store.backlog.memory_bytes() > configured_bytes {
            // What a connected peer has not read yet stays beyond the configured size, since it would need a merge otherwise.
            store.backlog.trim(configured_bytes, peers.as_ref().map_or(u64::MAX, Peers::needed_offset));
            // But a stalled peer may hold no more memory than a stalled replica.
            let limit_bytes = self.config.client_output_buffer_limits.replica.hard_bytes as usize;
            let held_bytes_max = if limit_bytes == 0 { HELD_BYTES_MAX } else { limit_bytes };
            store.backlog.trim(configured_bytes.max(held_bytes_max), u64::MAX);
        }
        self.discard_garbage();
    }
}

/// Begins a writer, if this server should have one. False if its changes are plain ones.
#[inline]
pub(super) fn has_writer(engine: &mut Engine) -> bool {
    Figures::of(engine).writer().is_some() || begin_writer(engine)
}

/// Gives a primary that has metadata a writer with a random ID. False if it is no such primary.
#[cold]
fn begin_writer(engine: &mut Engine) -> bool {
    let name = engine.config.region.name.clone();
    let Some(store) = Figures::of(engine).store() else { return false };
    if name.is_empty() || !is_primary(engine) {
        return false;
    }
    // The last writer of this region may have sent batches to a peer that this server lacks. Its dots are not free.
    let writer = match last_writer(store, &name) {
        Some(last) if injected!("region-writer-survives-promotion") => last,
        _ => writer_id(engine.secret_random()),
    };
    let Some(mut region) = Region::of(engine) else { return false };
    region.state.peers = Some(Peers::new(&name, writer));
    region.update_peers();
    true
}

/// The ID of the writer of a region that has written last.
fn last_writer(store: &Store, region: &str) -> Option<u64> {
    let own = store.vector.real_writers().iter().filter(|it| it.region == region && !it.is_adoption);
    Some(own.map(|it| it.last).max()?.writer)
}

/// The time for a dot, in Unix microseconds. It is never 0, which stands for a writer that has written nothing.
pub(super) fn wall_us(now: Now) -> u64 {
    now.wall.0.max(1) as u64
}

/// Must be called at the end of the outermost atomic batch.
#[inline]
pub(crate) fn end_batch(engine: &mut Engine) {
    let Some(state) = &engine.regions else { return };
    if state.peers.is_none() {
        return;
    }
    observe(engine, Event::Ended(state.batch.dot()));
    if let Some(mut region) = Region::of(engine) {
        region.state.check_invariants();
        region.end_batch();
    }
}

/// Adds a record to the AOF and the replication stream, whatever `redis.set_repl` says. A replica that missed one could
/// not apply the next.
#[inline]
pub(super) fn propagate(effects: &mut Effects, record: &[u8]) {
    // A record names its databases itself, so it goes into the one that is selected already.
    let db = effects.selected().unwrap_or(0);
    let audience = effects.replace_audience(Audience::ALL);
    if record.len() <= ARGUMENT_BYTES_MAX {
        effects.push(db, &[b"REGION", b"APPLY", record]);
    } else {
        let words = [&b"REGION"[..], b"APPLY"].into_iter().chain(record.chunks(ARGUMENT_BYTES_MAX));
        effects.push(db, &Vec::from_iter(words));
    }
    effects.set_audience(audience);
}

/// Propagates the removal of a key that no recorded handler covers: an expiry, an eviction, a deletion for a search
/// index, or one key of a region's flush. A plain server does that with the command `verb`, and a region with a record,
/// which deletes the key in all regions.
#[inline]
pub(crate) fn propagate_removal(
    engine: &mut Engine,
    (db, key): (usize, &Key<'_>),
    verb: &[u8],
    cause: Cause,
) {
    if engine.regions.is_none() || !has_writer(engine) {
        // Replicas wait for this command, so they get it whatever a script or module has asked for.
        let audience = engine.effects.replace_audience(Audience::ALL);
        engine.effects.push(db, &[verb, key.bytes]);
        return engine.effects.set_audience(audience);
    }
    observe(engine, Event::Deleted { db, key: key.bytes, cause });
    // An eviction is recorded too. Otherwise two regions with the same version vector would have different keys.
    if cause == Cause::Evicted && injected!("region-eviction-stays-local") {
        return;
    }
    if let Some(recorder) = Region::of(engine).and_then(|region| region.recorder(db, key)) {
        recorder.replaced();
    }
}

/// Records that expired fields of a hash were removed. False on a plain server, whose caller propagates a command.
pub(crate) fn record_expired_fields(
    engine: &mut Engine,
    (db, key): (usize, &Key<'_>),
    fields: &[Vec<u8>],
) -> bool {
    if engine.regions.is_none() || !has_writer(engine) {
        return false;
    }
    observe(engine, Event::FieldsExpired { db, key: key.bytes, fields });
    let Some(recorder) = Region::of(engine).and_then(|region| region.recorder(db, key)) else { return false };
    recorder.elements_written(&mut fields.iter().map(Vec::as_slice));
    true
}
