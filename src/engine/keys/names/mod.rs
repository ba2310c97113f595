//! Sweeps the shared names of hash fields, so that the numbers of dead names come back.
//!
//! A number that is freed too early would give a field a wrong name. So a sweep must account for every hash:
//!
//! - The walk sees each key that stays where it is.
//! - A key that is written meanwhile, as by RENAME, is marked at once. SWAPDB begins the walk again.
//! - A hash that is made meanwhile, as by a load, marks its names when it gets them.
//! - Some work holds hashes outside the keyspace. The sweep begins and ends only at a moment without such work: see
//!   [`has_hashes_elsewhere`]. Removed values that wait to be freed are never read.

#![allow(unsafe_code)]

pub(crate) mod state;

use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_data::keyspace::Key;
use seawall_data::types::listpack::name_sweep;

use crate::Engine;
use crate::activity::Activity;

/// The next sweep waits at least this long, and so many times as long as the last walk has taken.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_FACTOR: u32 = 10;
const STEP_BUCKETS: usize = 8;

/// Begins a sweep if one is due. True while there is one.
pub(crate) fn begin(engine: &mut Engine, now: Monotonic) -> bool {
    let changes =
        engine.changes + engine.stats.expired_keys + engine.stats.expired_fields + engine.stats.evicted_keys;
    let sweep = &engine.background.names;
    let is_due = !sweep.is_marking() && now >= sweep.next_at && changes != sweep.changes;
    if is_due && name_sweep::is_wanted() && !has_hashes_elsewhere(engine) {
        name_sweep::clear_marks();
        let sweep = &mut engine.background.names;
        (sweep.place, sweep.began_at, sweep.changes) = (Some((0, 0)), now, changes);
    }
    engine.background.names.is_marking()
}

/// Marks some keys, or ends the sweep. False if nothing more can be done now.
pub(crate) fn step(engine: &mut Engine, now: Now) -> bool {
    let Some((db, mut cursor)) =
        engine.background.names.place.filter(|_| engine.may_run(Activity::KeyWalk, now.mono))
    else {
        return false;
    };
    let Some(database) = engine.keyspace.databases.get(db) else {
        end_if_safe(engine);
        return false;
    };
    let goes_on = (0..STEP_BUCKETS).all(|_| {
        cursor = database.scan(cursor, name_sweep::mark_entry);
        cursor != 0
    });
    let sweep = &mut engine.background.names;
    sweep.place = Some(if goes_on { (db, cursor) } else { (db + 1, 0) });
    sweep.next_at = now.mono + PAUSE_MIN.max((now.mono - sweep.began_at) * PAUSE_FACTOR);
    true
}

/// A key was written during a sweep. Its value may come from a key that the walk will not meet.
#[cold]
pub(crate) fn mark_key(engine: &Engine, db: usize, key: &Key<'_>) {
    engine.keyspace.databases[db].get(key).into_iter().for_each(name_sweep::mark_entry);
}

fn end_if_safe(engine: &mut Engine) {
    if !has_hashes_elsewhere(engine) {
        engine.background.names.place = None;
        // SAFETY: each hash is in the keyspace, and was marked as the head of this module says. Nothing is borrowed from
        // them while the engine is borrowed mutably, and the threads of modules use this thread's counters.
        unsafe { name_sweep::free_unmarked() };
    }
}

/// Whether a hash that is not in the keyspace may still be read. **Work that keeps a value across turns belongs here.**
fn has_hashes_elsewhere(engine: &Engine) -> bool {
    let has_snapshot = engine.persistence.saving_for().is_some() || engine.transfer.has_snapshot;
    let is_loading = engine.persistence.loading().is_some() || engine.following.incoming.is_some();
    let has_twin = Rc::strong_count(&engine.background.names.twins) > 1;
    let moves_keys = !engine.migrations.is_empty() || engine.transfer.trimmed_bytes > 0;
    let decodes_payload = Rc::strong_count(&engine.sessions.expanded_bytes) > 1;
    has_snapshot
        || is_loading
        || has_twin
        || moves_keys
        || decodes_payload
        || !engine.budget.readers.is_empty()
        || engine.flex.is_some()
        || engine.regions.is_some()
}
