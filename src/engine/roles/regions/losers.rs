//! Frees the values that have lost a conflict, before any key is evicted or a write refused.
//!
//! After concurrent SETs, a key keeps the earlier value beside the later one. It returns if a region deletes the later one
//! without having seen it. Two caches that refill the same keys during a cut would so need twice the memory. A full primary
//! therefore removes such *losers*, as a SET that came after them would have.

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_data::keyspace::Key;

use super::event::Event;
use super::figures::Figures;
use super::pending::update_key;
use super::state::{Region, RegionState, observe};
use super::writing::has_writer;
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};

impl Region<'_> {
    /// Must be called when a value of this key has met a concurrent one.
    #[cold]
    pub(super) fn note_conflict(&mut self, db: usize, key: &Key<'_>) {
        let RegionState { store: Some(store), conflicted, .. } = &mut *self.state else { return };
        if self.config.maxmemory_bytes != 0 && store.has_losers(&self.keyspace.databases[db], db, key) {
            conflicted.add(db, key.bytes);
        }
        // The names of keys that were deleted meanwhile must not add up.
        if conflicted.len() > self.keyspace.len() {
            conflicted.pop();
        }
    }
}

/// Removes the losers of one key, in all regions. False if no key is left that may have any.
pub(crate) fn remove_some(engine: &mut Engine, now: Now) -> bool {
    let next = (Figures::of(engine).may_have_losers() && has_writer(engine))
        .then(|| RegionState::of(engine).conflicted.pop());
    let Some((db, name)) = next.flatten() else { return false };
    let key = engine.keyspace.hasher().key(&name);
    update_key(engine, db, &key);
    let store = engine.regions.as_ref().and_then(|it| it.store.as_ref());
    if store.is_some_and(|store| store.has_losers(&engine.keyspace.databases[db], db, &key)) {
        sometimes!("region: losers of a conflict are removed");
        in_batch(engine, Origin::Eviction, now, |engine| {
            observe(engine, Event::LosersRemoved { db, key: &name });
            Region::of(engine)
                .and_then(|it| it.recorder(db, &key))
                .into_iter()
                .for_each(|it| it.losers_removed());
        });
        engine.changes += 1;
    }
    true
}
