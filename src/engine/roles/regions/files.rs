//! The metadata come and go with the keys: in snapshots, loads and full resyncs.

use seawall_data::dump::Loaded;
use seawall_data::keyspace::{ObjectRef, Payload, Value};
use seawall_regions::Kind;
use seawall_regions::store::{CELLS_AUX, Loading, STATE_AUX, Saving, Store};

use super::pending::{update_all, update_lookups};
use super::state::Regions;
use crate::Engine;

pub(super) const NEEDS_PLAIN_START: &str = "these files of an active-active region need one start without cluster-enabled and enable-flex, and a new snapshot";

/// Replaces the metadata, which ends the writer.
pub(crate) fn replace_store(engine: &mut Engine, new: Option<Store>) {
    let Some(regions) = &mut engine.regions else { return };
    let mut old = std::mem::replace(&mut regions.store, new);
    (regions.peers, regions.unsaved_adoption, regions.batch) = Default::default();
    regions.counts.hidden_keys.clear();
    if let Some((_, kept @ None)) = &mut regions.saving {
        *kept = old.take();
    }
    discard(engine, old);
    update_lookups(engine);
}

fn discard(engine: &mut Engine, store: Option<Store>) {
    store.into_iter().flat_map(Store::into_garbage).for_each(|cleared| engine.discard_later(cleared));
}

/// Leaves the keys as those of a plain server.
pub fn drop_metadata(engine: &mut Engine) {
    update_all(engine);
    replace_store(engine, None);
}

/// Must be called when keys that were loaded beside the present ones have replaced them.
pub(crate) fn adopt_incoming(engine: &mut Engine) {
    let incoming = engine.regions.as_mut().and_then(|regions| regions.incoming.take());
    replace_store(engine, incoming);
}

/// Drops what a load has not put into force.
pub(crate) fn end_load(engine: &mut Engine) {
    let Some(regions) = &mut engine.regions else { return };
    for store in [regions.incoming.take(), regions.loading.take().map(|it| it.store)] {
        discard(engine, store);
    }
}

pub(super) fn can_have_metadata(engine: &Engine) -> bool {
    engine.flex.is_none() && !engine.config.cluster.enabled
}

/// Loads an AUX field whose name begins with `region-`.
pub fn load_field(engine: &mut Engine, name: &[u8], value: &[u8]) -> Result<(), String> {
    if name == STATE_AUX.as_bytes() {
        return begin_load(engine, value);
    }
    let is_beside = engine.is_loading_beside();
    let Some(regions) = engine.regions.as_mut().filter(|_| name == CELLS_AUX.as_bytes()) else {
        return Ok(());
    };
    if regions.loading.as_mut().map(|loading| loading.add(value)).transpose()? == Some(true) {
        regions.incoming = regions.loading.take().map(|loading| loading.store);
        if !is_beside {
            adopt_incoming(engine);
        }
    }
    Ok(())
}

fn begin_load(engine: &mut Engine, state: &[u8]) -> Result<(), String> {
    let loading = Loading::begin(state, &engine.keyspace, engine.load_limits())?;
    if can_have_metadata(engine) {
        Regions::of(engine).loading = Some(loading);
    } else if loading.store.has_pending_merge() {
        return Err(NEEDS_PLAIN_START.into());
    }
    Ok(())
}

#[inline]
pub(super) fn unsupported_type(engine: &Engine, loaded: &Loaded<'_>) -> Option<&'static str> {
    let (Loaded::Object(object), true) = (loaded, engine.config.region.is_enabled()) else { return None };
    let name = if let ObjectRef::Module(value) = object.view() { value.value_type().name } else { "stream" };
    Kind::of(Value::Object(object.view())).is_none().then_some(name)
}

/// Fails for a key of a file that a region cannot have.
#[inline]
pub fn check_loaded(engine: &Engine, key: &[u8], loaded: &Loaded<'_>) -> Result<(), String> {
    let Some(name) = unsupported_type(engine, loaded) else { return Ok(()) };
    let key = if engine.config.hide_user_data_from_log { b"*redacted*" } else { &key[..key.len().min(128)] };
    Err(format!(
        "the key '{}' has the type {name}, which is not supported in an active-active region",
        key.escape_ascii()
    ))
}

pub(crate) fn begin_save(engine: &mut Engine) {
    if let Some(Regions { store: Some(store), saving, .. }) = engine.regions.as_deref_mut() {
        *saving = Some((Saving::begin(store), None));
    }
}

/// Passes the next AUX fields of the snapshot under way to `write`. False if none was left.
pub fn save_step(engine: &mut Engine, write: &mut dyn FnMut(&str, &[u8])) -> bool {
    !engine.persistence.is_aborted() && step(engine, |saving, store| saving.step(store, write)).is_some()
}

/// Cleans up if the keys of a snapshot are asked for before its metadata: it was aborted, or has no data. False if
/// nothing was left.
#[inline]
pub(crate) fn abort_save_step(engine: &mut Engine, buckets: usize) -> bool {
    step(engine, |_, store| Saving::abort_step(store, buckets)).is_some()
}

fn step(engine: &mut Engine, work: impl FnOnce(&mut Saving, &mut Store) -> bool) -> Option<()> {
    let regions = engine.regions.as_deref_mut()?;
    let (saving, kept) = regions.saving.as_mut()?;
    if !work(saving, kept.as_mut().or(regions.store.as_mut())?) {
        let (_, kept) = regions.saving.take()?;
        discard(engine, kept);
    }
    Some(())
}
