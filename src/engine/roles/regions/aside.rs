//! Keeps hidden keys out of the keyspace while the handler of a write command runs.
//!
//! A *hidden* key has expired here, but a peer may have extended its TTL. A handler must find no such key, and cannot
//! tell beforehand whether it will write it. So the key is set aside when it is looked up. It is deleted, for all
//! regions, only once the handler creates or removes a key of that name. Otherwise it is put back.
//!
//! What must hold:
//!
//! - The deletion and its event come before the event and the record of the new value.
//! - No key is aside when no handler runs.

use seawall_base::{injected, sometimes};
use seawall_data::keyspace::Key;

use super::state::{Region, RegionState, Source};
use crate::Engine;

impl Region<'_> {
    /// Sets an expired key aside if it is hidden and a handler runs. False if the caller has to remove it.
    pub fn set_aside(&mut self, db: usize, key: &Key<'_>) -> bool {
        // Only the end of a handler puts keys back.
        let has_handler = matches!(self.state.source, Source::Handler | Source::ReportingHandler);
        if !has_handler || !self.waits_for_peers(db, key) || injected!("region-lookup-deletes-hidden-key") {
            return false;
        }
        let Some(entry) = self.keyspace.databases[db].remove(key) else { return false };
        let earlier = self.state.aside.insert((db, key.bytes.to_vec()), entry);
        debug_assert!(
            earlier.is_none(),
            "a new value has taken the place of a hidden one without its deletion"
        );
        true
    }
}

/// Whether the running handler has had a key set aside.
#[inline(always)]
pub(crate) fn has_aside(engine: &Engine) -> bool {
    engine.regions.as_ref().is_some_and(|state| !state.aside.is_empty())
}

/// Deletes the hidden key of this name, if one is aside. Call it before anything tells of a change of that key.
#[inline(always)]
pub(crate) fn delete_aside(engine: &mut Engine, db: usize, key: &Key<'_>) {
    if has_aside(engine) {
        delete(engine, db, *key);
    }
}

/// Lets a key that is aside expire like any other. Triggers and the record of the deletion need the old entry in the
/// keyspace, so it takes the place of the handler's new value for a moment.
#[cold]
fn delete(engine: &mut Engine, db: usize, key: Key<'_>) {
    let Some(old) = RegionState::of(engine).aside.remove(&(db, key.bytes.to_vec())) else { return };
    let new = engine.keyspace.databases[db].insert_removed(&key, old);
    engine.remove_expired(db, &key);
    if let Some(new) = new {
        drop(engine.keyspace.databases[db].insert_removed(&key, new));
    }
}

/// Empties the list of keys that are aside, at the end of a handler. Those that it has not written are put back.
#[cold]
pub(super) fn put_back(engine: &mut Engine) {
    while let Some((db, name)) = RegionState::of(engine).aside.keys().next().cloned() {
        let key = engine.keyspace.hasher().key(&name);
        if engine.keyspace.databases[db].get(&key).is_some() {
            // The handler has made a key of this name without an event. Putting the old one back would overwrite it.
            delete(engine, db, key);
        } else if let Some((_, old)) = RegionState::of(engine).aside.pop_first() {
            sometimes!("region: hidden key outlasts a write command");
            drop(engine.keyspace.databases[db].insert_removed(&key, old));
        }
    }
}
