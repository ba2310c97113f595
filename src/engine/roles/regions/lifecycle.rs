//! Turns a primary into a region and back, as its configuration says.
//!
//! A primary that becomes a region *adopts* the keys that it has: they all count as written by one batch, whose dot is the
//! only one of a writer of its own. Replicas and the AOF get that as a record, so they become a region at the same offset.

use seawall_base::time::Now;
use seawall_config::AppendFsync;
use seawall_regions::store::{Record, Store};
use seawall_regions::{Dot, Vector, Writer, writer_id};
use tracing::{info, warn};

use super::applying::apply_and_propagate;
use super::event::Event;
use super::figures::Figures;
use super::membership;
use super::pending::update_all;
use super::state::Start;
use super::state::{Positions, Region, RegionState, is_primary, observe};
use super::writing::{end_batch, has_writer, wall_us};
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;
use crate::durability::effects::Reader;

/// Makes the server a region or a plain server, and its list of peers, what the configuration says. Must be called when
/// the node begins to serve, after CONFIG SET, and in each tick.
pub fn update(engine: &mut Engine, now: Now) {
    // The keys of a load under way must not be adopted: the rest of the file may bring their metadata.
    if engine.regions.is_none() || engine.persistence.loading().is_some() {
        return;
    }
    let limits = engine.load_limits();
    let state = RegionState::of(engine);
    (state.limits, state.now) = (limits, now);
    if !engine.config.region.is_enabled() {
        end(engine);
    } else if engine.may_run(Activity::Import, now.mono) && begin(engine) {
        announce(engine);
    }
    if let Some(mut region) = Region::of(engine) {
        region.update_peers();
    }
    membership::update(engine, now);
}

/// [`update`] at the end of a start. Fails if a server that is to be a region has too little memory for that. The
/// members of a group become one only together, so they start all the same.
pub fn check_start(engine: &mut Engine, now: Now) -> Result<(), String> {
    update(engine, now);
    let refused = engine.regions.as_ref().and_then(|state| state.refused_adoption.as_ref());
    refused.filter(|_| engine.group.is_none()).map_or(Ok(()), |(why, _)| Err(why.clone()))
}

/// Sends the open batch while its writer still exists. In a transaction, REPLICAOF may follow writes, and those would
/// otherwise be in the keys but in no record. A group loads its data again instead.
pub(crate) fn before_role_change(engine: &mut Engine) {
    if engine.group.is_none() && engine.regions.as_ref().is_some_and(|it| it.batch.dot().is_some()) {
        end_batch(engine);
    }
}

/// Ends the writer, and begins another if the server is a primary now. So no dot is used again that a lost tail of the
/// replication stream has had.
pub(crate) fn on_role_change(engine: &mut Engine, now: Now) {
    let Some(state) = &mut engine.regions else { return };
    // A batch is still open only if a group abandons a script. It then loads its data again.
    state.end_writer();
    state.refused_adoption = None;
    state.has_news = true;
    state.check_invariants();
    // A waiting REGION WAIT or flush runs again, and gets the answer of the new role.
    for client in Vec::from_iter(state.requests.keys().copied()) {
        engine.wake(client);
    }
    update(engine, now);
}

/// Gives a primary metadata and a writer, if it lacks them. False if its writes are plain ones.
#[inline]
pub(super) fn begin(engine: &mut Engine) -> bool {
    has_writer(engine) || may_adopt(engine) && adopt(engine)
}

/// Whether this server may become a region now. The primary of a group waits until all members have the same `region`,
/// since another member could not apply the records.
fn may_adopt(engine: &Engine) -> bool {
    let region = &engine.config.region;
    region.is_enabled()
        && is_primary(engine)
        && engine.group.as_ref().is_none_or(|it| !it.group.has_member_outside(&region.name))
}

impl Region<'_> {
    /// Whether the metadata of the keys would fit into `maxmemory`. Otherwise they would evict the keys that they describe.
    #[cold]
    fn has_room_for_metadata(&mut self, used_bytes: usize) -> bool {
        let limit = self.config.maxmemory_bytes;
        // The estimate looks at all keys, so it is made only once for each limit.
        let refused = &mut self.state.refused_adoption;
        refused.take_if(|(_, refused_at)| *refused_at != limit);
        if refused.is_some() {
            return false;
        }
        let metadata_bytes = if limit == 0 { 0 } else { Store::estimate_adoption(self.keyspace) };
        let data_bytes = used_bytes + metadata_bytes;
        // The backlog takes up to a tenth of the limit.
        let needed_bytes = data_bytes + data_bytes / 9;
        if metadata_bytes == 0 || (data_bytes + self.config.region_backlog_bytes()) as u64 <= limit {
            return true;
        }
        let why = format!(
            "This server cannot become an active-active region: its keys need about {metadata_bytes} bytes of metadata. Raise maxmemory from {limit} to at least {needed_bytes} bytes or remove 'region'."
        );
        warn!("{why}");
        self.state.refused_adoption = Some((why, limit));
        false
    }
}

/// Makes this primary a region with the keys that it has. True if it has a writer afterwards.
#[cold]
fn adopt(engine: &mut Engine) -> bool {
    let used_bytes = engine.used_memory().saturating_sub(engine.memory_not_evictable());
    if !Region::of(engine).is_some_and(|mut region| region.has_room_for_metadata(used_bytes)) {
        return false;
    }
    let (keys, region) = (engine.keyspace.len(), engine.config.region.name.clone());
    let last = Dot { time: wall_us(RegionState::of(engine).now), writer: writer_id(engine.secret_random()) };
    info!("This server becomes the active-active region {region}, and brings {keys} keys.");
    // An empty server adopts nothing, so it can join regions that have keys.
    let mut adoption = None;
    if keys > 0 {
        observe(engine, Event::Adopted(last));
        adoption = Some(Writer { last, region, is_adoption: true });
    }
    if !write_uncounted(engine, &Record::Begin(Vector::of(adoption))) {
        return false;
    }
    let state = RegionState::of(engine);
    (state.has_begun_metadata, state.has_written_keys) = (true, keys > 0);
    // A region that brings data creates the deployment, so there is nothing to catch up with.
    if keys > 0 {
        let saved_at = positions(engine);
        let state = RegionState::of(engine);
        (state.unsaved_adoption, state.start) = (Some(saved_at), Start::Serving);
    }
    has_writer(engine)
}

/// Applies and propagates a record without counting it as a change. It may be written within CONFIG SET or PSYNC, and
/// a command that seems to have changed data is itself propagated. False if the record has failed.
pub(super) fn write_uncounted(engine: &mut Engine, record: &Record<'_>) -> bool {
    let changes = engine.changes;
    let is_written = apply_and_propagate(engine, record).is_ok();
    engine.changes = changes;
    is_written
}

/// Where the record that was written last ends. [`check_adoption`] counts it as one change later.
fn positions(engine: &Engine) -> Positions {
    let aof = engine.aof.policy.accepted() + engine.effects.pending_bytes(Reader::Log) as u64;
    Positions { aof, changes: engine.changes + 1, offset: engine.replication_offset() }
}

/// Writes an empty batch if the version vector has no writer of this region yet. From that the peers know that the region
/// has existed, and can refuse it if it returns with a plain copy of their keys.
fn announce(engine: &mut Engine) {
    let Some(store) = Figures::of(engine).store() else { return };
    if !store.vector.real_writers().iter().any(|writer| writer.region == engine.config.region.name) {
        in_own_batch(engine, |engine| _ = Region::of(engine).map(|mut region| region.open_batch()));
    }
}

/// Drops the metadata of a primary that has no parameter `region`. A replica keeps them until its primary's record comes.
fn end(engine: &mut Engine) {
    // Without that parameter, no background work updates pending keys.
    update_all(engine);
    RegionState::of(engine).refused_adoption = None;
    if Figures::of(engine).store().is_some() && is_primary(engine) {
        warn!(
            "This server has no parameter 'region', so it drops the metadata of its active-active region. The keys stay."
        );
        in_own_batch(engine, end_batch);
        write_uncounted(engine, &Record::End);
    }
    if let Some(state) = &mut engine.regions {
        state.state_file.on_leaving(&engine.config);
    }
}

/// Allows links once the files and the replicas have the adoption. If a crash or a failover lost it after a peer had got
/// the keys, they would be adopted a second time, and the peers would refuse this region.
pub(super) fn check_adoption(engine: &mut Engine) {
    let Some(at) = RegionState::of(engine).unsaved_adoption else { return };
    // The adoption counts as a change from here on, so that a save is due for it.
    engine.changes = engine.changes.max(at.changes);
    let are_replicas_done =
        engine.replication.served().all(|(_, it)| !it.is_online() || it.acked() >= at.offset);
    // In a group, the output gate lets nothing reach a peer before it is committed.
    if engine.group.is_some() || is_saved(engine, at) && are_replicas_done {
        RegionState::of(engine).unsaved_adoption = None;
    }
}

/// Whether a restart would find a record in the files, or the server keeps no files. Without an AOF, it asks for a save.
fn is_saved(engine: &mut Engine, at: Positions) -> bool {
    let (policy, config) = (&engine.aof.policy, &engine.config);
    if config.appendonly {
        // With `appendfsync no`, a sync may never come.
        let kept =
            if config.appendfsync == AppendFsync::No { policy.acknowledged() } else { policy.synced() };
        // An AOF that is being turned on cannot be loaded until its first base is complete.
        let is_loadable = policy.collects() && !policy.is_beginning();
        return is_loadable && kept >= at.aof.min(policy.accepted()) && engine.effects.is_empty();
    }
    let is_saved = config.save.0.is_empty() || engine.changes - engine.unsaved_changes() >= at.changes;
    if !is_saved && !engine.persistence.is_saving() {
        engine.persistence.schedule();
    }
    is_saved
}

/// Whether this server may have links to peers now: it is a primary with a writer, and its adoption is safe.
pub fn may_link(engine: &Engine) -> bool {
    let is_ready = |state: &RegionState| state.peers.is_some() && state.unsaved_adoption.is_none();
    engine.regions.as_deref().is_some_and(is_ready) && is_primary(engine)
}
