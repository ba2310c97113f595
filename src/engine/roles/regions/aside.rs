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

use std::collections::BTreeMap;

use seawall_base::{injected, sometimes};
use seawall_data::keyspace::{Key, Removed};

use super::expiry::waits_for_peers;
use super::state::{Regions, Source};
use crate::Engine;

/// The entries that are set aside, by database and name.
pub(crate) type Aside = BTreeMap<(usize, Vec<u8>), Removed>;

/// Sets an expired key aside if it is hidden and a handler runs. False if the caller has to remove it.
pub(crate) fn set_aside(engine: &mut Engine, db: usize, key: &Key<'_>) -> bool {
    let has_handler =
        |regions: &Regions| matches!(regions.source, Source::Handler | Source::ReportingHandler);
    if !engine.regions.as_deref().is_some_and(has_handler) || !waits_for_peers(engine, db, key) {
        return false;
    }
    if injected!("region-lookup-deletes-hidden-key") {
        return false;
    }
    let Some(entry) = engine.keyspace.databases[db].remove(key) else { return false };
    let earlier = Regions::of(engine).aside.insert((db, key.bytes.to_vec()), entry);
    debug_assert!(earlier.is_none(), "a new value has taken the place of a hidden one without its deletion");
    true
}

#[inline(always)]
pub(crate) fn has_aside(engine: &Engine) -> bool {
    engine.regions.as_ref().is_some_and(|regions| !regions.aside.is_empty())
}

/// Deletes the hidden key of this name, if one is aside. Call it before anything tells of a change of that key.
#[inline(always)]
pub(crate) fn delete_aside(engine: &mut Engine, db: usize, key: &Key<'_>) {
    if has_aside(engine) {
        delete(engine, db, *key);
    }
}

/// Triggers and the record of the deletion need the old entry in the keyspace, so the new one makes room for a moment.
#[cold]
fn delete(engine: &mut Engine, db: usize, key: Key<'_>) {
    let Some(old) = Regions::of(engine).aside.remove(&(db, key.bytes.to_vec())) else { return };
    let new = engine.keyspace.databases[db].insert_removed(&key, old);
    engine.remove_expired(db, &key);
    if let Some(new) = new {
        drop(engine.keyspace.databases[db].insert_removed(&key, new));
    }
}

/// Puts back the keys that the handler has not written.
#[cold]
pub(super) fn put_back(engine: &mut Engine) {
    while let Some((db, name)) = Regions::of(engine).aside.keys().next().cloned() {
        let key = engine.keyspace.hasher().key(&name);
        if engine.keyspace.databases[db].get(&key).is_some() {
            delete(engine, db, key);
        } else if let Some((_, old)) = Regions::of(engine).aside.pop_first() {
            sometimes!("region: hidden key outlasts a write command");
            drop(engine.keyspace.databases[db].insert_removed(&key, old));
        }
    }
}
