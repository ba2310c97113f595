//! Frees the slabs that deleted keys have left partly empty. It needs no `activedefrag`.
//!
//! A pass looks at each key, and moves only the entries of slabs that are not needed.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{sometimes, tuned};
use seawall_data::keyspace::DefragCursor;
use seawall_data::types::table::Slabs;

use super::state::{Compaction, database_at};
use crate::Engine;
use crate::host::has_types;

/// A pass begins if it can free this part of the slabs, and these bytes.
const SURPLUS_DIVISOR: usize = 32;
const SURPLUS_BYTES_MIN: usize = 1 << 20;
/// With this part, it does not wait for the end of a snapshot.
const URGENT_DIVISOR: usize = 4;
/// The wait after a pass that has not helped, unless the surplus changes. Entries outside the keyspace cannot move.
const RETRY: Duration = Duration::from_secs(60);
const REOPENED_SLABS_MAX: usize = 1024;

/// Begins a pass if one is due. While there is one, it returns the bytes that could be freed.
pub(crate) fn surplus_to_free(engine: &mut Engine, now: Monotonic) -> Option<usize> {
    (begin(engine, now) || engine.defrag.compaction.pass.is_some()).then(|| Slabs::default().surplus_bytes())
}

/// Call it with each tick. If it returns true, call [`step`] until that returns false.
pub fn begin(engine: &mut Engine, now: Monotonic) -> bool {
    let (slabs, is_walking) =
        (Slabs::default(), engine.defrag.is_running() || engine.defrag.compaction.pass.is_some());
    if is_walking || slabs.reopen(REOPENED_SLABS_MAX) || must_wait(engine) {
        return false;
    }
    let (state, surplus) = (&mut engine.defrag.compaction, slabs.surplus_bytes());
    if surplus <= (slabs.bytes() / SURPLUS_DIVISOR).max(tuned!(SURPLUS_BYTES_MIN, 0..=1)) {
        state.last_bytes = 0;
    } else if now >= state.retry_at || surplus.abs_diff(state.last_bytes) > state.last_bytes / 8 {
        *state = Compaction { pass: Some(Default::default()), last_bytes: surplus, retry_at: now + RETRY };
    }
    state.pass.is_some()
}

/// A snapshot takes its share of the time already, and a child that makes one would get a copy of each changed page.
/// But one without a child may last for minutes, in which the slabs must not grow without a bound.
pub fn must_wait(engine: &Engine) -> bool {
    let is_urgent = |slabs: Slabs| slabs.surplus_bytes() > slabs.bytes() / URGENT_DIVISOR;
    engine.persistence.saving_for().is_some() && (has_types(&engine.config) || !is_urgent(Slabs::default()))
}

/// Looks at a few keys. False when the pass has ended.
pub fn step(engine: &mut Engine) -> bool {
    let Some((number, cursor)) = &mut engine.defrag.compaction.pass else { return false };
    let metadata = engine.regions.as_mut().and_then(|it| it.store.as_mut()).map(|it| it.tables_mut());
    match database_at(&mut engine.keyspace, metadata, *number).map(|it| it.compact_step(cursor)) {
        Some(true) => {}
        Some(false) => (*number, *cursor) = (*number + 1, DefragCursor::default()),
        None => engine.defrag.compaction.pass = None,
    }
    sometimes!("slabs: pass ends", engine.defrag.compaction.pass.is_none());
    engine.defrag.compaction.pass.is_some()
}
