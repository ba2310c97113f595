//! Saves, loads and replaces the metadata together with the keys. The table of stored data calls most of this.
//!
//! What must hold: keys and metadata are from the same moment. With the metadata of other keys, a merge would delete
//! live values and bring deleted ones back.

use seawall_config::Config;
use seawall_data::dump::Loaded;
use seawall_data::keyspace::{ObjectRef, Payload, Value};
use seawall_data::types::stream::ProducerLimits;
use seawall_regions::PartKind;
use seawall_regions::store::{CELLS_AUX, Loading, STAGED_AUX, STATE_AUX, Saving, Store};

use super::pending::update_all;
use super::state::{Region, RegionState, Snapshot};
use crate::Engine;

pub(super) const NEEDS_PLAIN_START: &str = "these files of an active-active region need one start without cluster-enabled and enable-flex, and a new snapshot";
/// An error shows this much of a key's name.
const SHOWN_KEY_BYTES: usize = 128;

impl Region<'_> {
    /// Puts other metadata into force, or none. That ends the writer.
    pub fn replace_store(&mut self, new: Option<Store>) {
        let old = std::mem::replace(&mut self.state.store, new);
        self.state.end_writer();
        (self.state.unsaved_adoption, self.state.has_begun_metadata) = (None, false);
        match &mut self.state.snapshot {
            // The snapshot still shows the keys from before the replacement, so it needs their metadata.
            Some(Snapshot { replaced_store: kept @ None, .. }) => *kept = old,
            _ => self.discard_store(old),
        }
        self.update_lookups();
    }

    /// Has metadata freed in slices.
    fn discard_store(&mut self, store: Option<Store>) {
        for table in store.into_iter().flat_map(Store::into_garbage) {
            self.discard_later(table);
        }
    }

    /// Must be called when keys that were loaded beside the present ones have replaced them. If their file had no
    /// metadata, the server has none afterwards.
    pub fn adopt_incoming(&mut self) {
        let incoming = self.state.incoming.take();
        self.replace_store(incoming);
    }

    /// Drops the metadata that a load has read and not put into force.
    pub fn drop_loaded(&mut self) {
        for store in [self.state.incoming.take(), self.state.loading.take().map(|it| it.store)] {
            self.discard_store(store);
        }
    }

    /// Loads the next part of a file's cells. It is passed over if this server does not keep the file's metadata.
    fn load_cells(&mut self, bytes: &[u8]) -> Result<(), String> {
        let Some(loading) = &mut self.state.loading else { return Ok(()) };
        let is_complete = loading.add(bytes)?;
        if is_complete {
            self.state.incoming = self.state.loading.take().map(|loading| loading.store);
            // Keys that are loaded in place follow now, and so do the records of an AOF, which need the metadata.
            if self.incoming_keys.is_none() {
                self.adopt_incoming();
            }
        }
        Ok(())
    }

    /// Loads the next part of the file of a merge.
    fn load_staged(&mut self, bytes: &[u8]) -> Result<(), String> {
        let Some(mut loading) = self.state.loading.take() else { return Ok(()) };
        let result = loading.add_staged(bytes, || self.state.new_merge_file(self.config));
        self.state.loading = Some(loading);
        result
    }

    /// Lets the metadata remember this moment for a snapshot.
    pub fn begin_save(&mut self) {
        if let Some(store) = &mut self.state.store {
            self.state.snapshot = Some(Snapshot { saving: Saving::begin(store), replaced_store: None });
        }
    }

    /// Does a step of cleaning up after a snapshot whose metadata will not be written: it was aborted, or its reader wants
    /// no data. False if nothing was left to clean.
    #[inline]
    pub fn abort_save_step(&mut self, buckets: usize) -> bool {
        self.step_snapshot(|_, store| Saving::abort_step(store, buckets))
    }

    /// Gives `step` the snapshot under way and its store, and ends the snapshot if `step` returns false. Returns whether
    /// there was a snapshot.
    fn step_snapshot(&mut self, step: impl FnOnce(&mut Saving, &mut Store) -> bool) -> bool {
        let Some(Snapshot { saving, replaced_store }) = &mut self.state.snapshot else { return false };
        let Some(store) = replaced_store.as_mut().or(self.state.store.as_mut()) else { return false };
        let has_more = step(saving, store);
        if !has_more {
            let replaced = self.state.snapshot.take().and_then(|it| it.replaced_store);
            self.discard_store(replaced);
        }
        true
    }
}

/// Passes the next AUX fields of the snapshot under way to `write`. False if none was left, or the save was aborted.
pub fn save_step(engine: &mut Engine, write: &mut dyn FnMut(&str, &[u8])) -> bool {
    !engine.persistence.is_aborted()
        && Region::of(engine)
            .is_some_and(|mut it| it.step_snapshot(|saving, store| saving.step(store, write)))
}

/// Leaves the keys as those of a plain server.
pub fn drop_metadata(engine: &mut Engine) {
    // A pending key would keep its value from before the merge.
    update_all(engine);
    if let Some(mut region) = Region::of(engine) {
        region.replace_store(None);
    }
}

/// False with cold values or in a cluster, which regions do not support.
pub(super) fn can_have_metadata(engine: &Engine) -> bool {
    engine.flex.is_none() && !engine.config.cluster.enabled
}

/// Loads an AUX field whose name begins with `region-`. One of an unknown name is passed over.
pub(crate) fn load_field(engine: &mut Engine, name: &[u8], value: &[u8]) -> Result<(), String> {
    if name == STATE_AUX.as_bytes() {
        return begin_load(engine, value);
    }
    match Region::of(engine) {
        Some(mut region) if name == CELLS_AUX.as_bytes() => region.load_cells(value),
        Some(mut region) if name == STAGED_AUX.as_bytes() => region.load_staged(value),
        _ => Ok(()),
    }
}

/// Takes the first field of a file's metadata. A server that cannot have metadata loads only the keys.
fn begin_load(engine: &mut Engine, state: &[u8]) -> Result<(), String> {
    let loading = Loading::begin(state, &engine.keyspace, engine.load_limits())?;
    if can_have_metadata(engine) {
        RegionState::of(engine).loading = Some(loading);
    } else if loading.store.has_pending_merge() {
        // Some keys of the file lack the merge, whose writes are only in the metadata.
        return Err(NEEDS_PLAIN_START.into());
    }
    Ok(())
}

/// The name of a value's type, if this server is a region and regions cannot merge that type.
#[inline]
pub(super) fn unsupported_type(config: &Config, loaded: &Loaded<'_>) -> Option<&'static str> {
    let Loaded::Object(object) = loaded else { return None };
    match config.region.is_enabled().then(|| object.view())? {
        ObjectRef::Set(set) if set.soonest().is_some() => Some("set with TTLs of members"),
        ObjectRef::Stream(it) if it.groups().have_nacked() => Some("stream with entries of XNACK"),
        ObjectRef::Stream(it)
            if it.producers().figures().limits != ProducerLimits::default() || !it.producers().is_empty() =>
        {
            Some("stream with idempotent producers")
        }
        view => PartKind::of(Value::Object(view)).is_none().then(|| view.type_name()),
    }
}

/// Fails for a key of a file that a region cannot have. No peer would ever get that key.
#[inline]
pub fn check_loaded(config: &Config, key: &[u8], loaded: &Loaded<'_>) -> Result<(), String> {
    let Some(name) = unsupported_type(config, loaded) else { return Ok(()) };
    Err(refusal(config, key, &format!("has the type {name}")))
}

/// Fails in a region for a key of a file that is protected from eviction. Its peers would not protect it.
pub(crate) fn check_blessed(config: &Config, key: &[u8]) -> Result<(), String> {
    if config.region.is_enabled() { Err(refusal(config, key, "is protected by BLESS")) } else { Ok(()) }
}

fn refusal(config: &Config, key: &[u8], why: &str) -> String {
    let key =
        if config.hide_user_data_from_log { b"*redacted*" } else { &key[..key.len().min(SHOWN_KEY_BYTES)] };
    format!("the key '{}' {why}, which is not supported in an active-active region", key.escape_ascii())
}
