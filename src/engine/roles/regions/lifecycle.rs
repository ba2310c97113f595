//! Turns a primary into a region and back, as its configuration says.

use seawall_base::time::Now;
use seawall_config::AppendFsync;
use seawall_regions::store::Record;
use seawall_regions::{Dot, Vector, Writer};
use tracing::{info, warn};

use super::applying::apply_and_propagate;
use super::event::Event;
use super::pending::update_all;
use super::state::{Positions, Regions, is_primary, observe, peers, store};
use super::writing::{end_batch, has_writer, open_batch, update_peers, wall_us};
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;
use crate::durability::effects::Reader;

/// Must be called when the node begins to serve, after CONFIG SET, and in each tick.
pub fn update(engine: &mut Engine, now: Now) {
    if engine.regions.is_none() || engine.persistence.loading().is_some() {
        return;
    }
    let (limits, regions) = (engine.load_limits(), Regions::of(engine));
    (regions.limits, regions.now) = (limits, now);
    if !engine.config.region.is_enabled() {
        end(engine);
    } else if engine.may_run(Activity::Import, now.mono) && begin(engine) {
        announce(engine);
    }
    update_peers(engine);
}

/// REPLICAOF may follow writes in a transaction. Their batch belongs to the writer that ends.
pub(crate) fn before_role_change(engine: &mut Engine) {
    if engine.group.is_none() && engine.regions.as_ref().is_some_and(|it| it.batch.dot().is_some()) {
        end_batch(engine);
    }
}

/// A new writer uses no dot that a lost tail of the stream has had.
pub(crate) fn on_role_change(engine: &mut Engine, now: Now) {
    let Some(regions) = &mut engine.regions else { return };
    // A batch is open only if a group abandons a script. It then loads its data again.
    regions.batch = Default::default();
    (regions.peers, regions.has_news) = (None, true);
    regions.counts.hidden_keys.clear();
    Vec::from_iter(regions.requests.keys().copied()).into_iter().for_each(|client| engine.wake(client));
    update(engine, now);
}

/// Gives a primary metadata and a writer, if it lacks them. False if its writes are plain ones.
#[inline]
pub(super) fn begin(engine: &mut Engine) -> bool {
    has_writer(engine) || may_adopt(engine) && adopt(engine)
}

fn may_adopt(engine: &Engine) -> bool {
    let region = &engine.config.region;
    region.is_enabled()
        && is_primary(engine)
        && engine.group.as_ref().is_none_or(|it| !it.group.has_member_outside(&region.name))
}

#[cold]
fn adopt(engine: &mut Engine) -> bool {
    let (keys, region) = (engine.keyspace.len(), engine.config.region.name.clone());
    let last = Dot { time: wall_us(Regions::of(engine).now), writer: engine.secret_random() };
    info!("This server becomes the active-active region {region}, and brings {keys} keys.");
    if keys > 0 {
        observe(engine, Event::Adopted(last));
    }
    let adoption = (keys > 0).then_some(Writer { last, region, is_adoption: true });
    let is_begun = write_uncounted(engine, &Record::Begin(Vector::of(adoption)));
    Regions::of(engine).unsaved_adoption = (keys > 0).then(|| positions(engine));
    is_begun && has_writer(engine)
}

/// The record may be written within CONFIG SET or PSYNC, which would be propagated if it counted as their change.
fn write_uncounted(engine: &mut Engine, record: &Record<'_>) -> bool {
    let changes = engine.changes;
    let is_written = apply_and_propagate(engine, record).is_ok();
    engine.changes = changes;
    is_written
}

fn positions(engine: &Engine) -> Positions {
    let aof = engine.aof.policy.accepted() + engine.effects.pending_bytes(Reader::Log) as u64;
    Positions { aof, changes: engine.changes + 1, offset: engine.replication_offset() }
}

/// Peers must know that a region has existed, to refuse it when it returns with a copy of their keys.
fn announce(engine: &mut Engine) {
    let is_of_region = |writer: &Writer| writer.region == engine.config.region.name;
    if store(engine).is_some_and(|store| !store.vector.writers().iter().any(is_of_region)) {
        in_own_batch(engine, |engine| _ = open_batch(engine));
    }
}

fn end(engine: &mut Engine) {
    update_all(engine);
    if store(engine).is_some() && is_primary(engine) {
        warn!(
            "This server has no parameter 'region', so it drops the metadata of its active-active region. The keys stay."
        );
        in_own_batch(engine, end_batch);
        write_uncounted(engine, &Record::End);
    }
}

/// Links wait until files and replicas have an adoption. If it were lost, the keys would be adopted a second time.
pub(super) fn check_adoption(engine: &mut Engine) {
    let Some(at) = Regions::of(engine).unsaved_adoption else { return };
    engine.changes = engine.changes.max(at.changes);
    let are_replicas_done =
        engine.replication.served().all(|(_, it)| !it.is_online() || it.acked() >= at.offset);
    // The output gate of a group waits for the commit.
    if engine.group.is_some() || is_saved(engine, at) && are_replicas_done {
        Regions::of(engine).unsaved_adoption = None;
    }
}

fn is_saved(engine: &mut Engine, at: Positions) -> bool {
    let (policy, config) = (&engine.aof.policy, &engine.config);
    if config.appendonly {
        let kept =
            if config.appendfsync == AppendFsync::No { policy.acknowledged() } else { policy.synced() };
        return policy.collects()
            && !policy.is_beginning()
            && kept >= at.aof.min(policy.accepted())
            && engine.effects.is_empty();
    }
    let is_saved = config.save.0.is_empty() || engine.changes - engine.unsaved_changes() >= at.changes;
    if !is_saved && !engine.persistence.is_saving() {
        engine.persistence.schedule();
    }
    is_saved
}

/// Whether this server may have links to peers now.
pub fn may_link(engine: &Engine) -> bool {
    peers(engine).is_some()
        && is_primary(engine)
        && engine.regions.as_ref().is_some_and(|it| it.unsaved_adoption.is_none())
}
