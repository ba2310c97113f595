//! Changes values for records, and tells clients. After a merge or an adoption, keys are updated when they are used.

use seawall_base::{injected, sometimes, worked};
use seawall_data::keyspace::Key;
use seawall_regions::Kind;
use seawall_regions::store::{Changes, Data, Store};

use super::state::{Regions, Source, discard_garbage};
use crate::command::times::Times;
use crate::{Class, Engine};

#[inline(always)]
pub(crate) fn has_pending(engine: &Engine) -> bool {
    engine.regions.as_ref().is_some_and(|regions| regions.has_pending_keys())
}

#[inline]
pub(super) fn change<T>(engine: &mut Engine, work: impl FnOnce(&mut Store, &mut Data<'_>) -> T) -> Option<T> {
    let Regions { store, limits, now, .. } = engine.regions.as_deref_mut()?;
    let clock = engine.access.clock_on_create(now.wall.millis());
    Some(work(store.as_mut()?, &mut Data { keyspace: &mut engine.keyspace, limits, clock }))
}

/// Must be called before a key is read or changed. True if a merge has changed it now.
#[inline(always)]
pub(crate) fn update_key(engine: &mut Engine, db: usize, key: &Key<'_>) -> bool {
    let is_updated =
        has_pending(engine) && !injected!("region-lookup-skips-merge") && update_pending(engine, db, *key);
    if is_updated {
        sometimes!("region: lookup updates a pending key");
    }
    is_updated
}

#[inline(never)]
fn update_pending(engine: &mut Engine, db: usize, key: Key<'_>) -> bool {
    let changes = change(engine, |store, data| store.update(data, db, &key)).flatten();
    changes.inspect(|changes| tell_clients(engine, (db, &key), *changes)).is_some()
}

/// Updates a slice of the pending keys. True if some are left.
pub(crate) fn update_some(engine: &mut Engine) -> bool {
    if has_pending(engine) {
        for (db, name) in change(engine, |store, data| store.next_pending(data.keyspace)).unwrap_or_default()
        {
            worked!(1);
            let key = engine.keyspace.hasher().key(&name);
            let changes = change(engine, |store, data| store.advance(data, db, &key)).flatten();
            tell_clients(engine, (db, &key), changes.unwrap_or_default());
        }
        discard_garbage(engine);
        if !has_pending(engine) {
            update_lookups(engine);
        }
    }
    has_pending(engine)
}

pub(crate) fn update_all(engine: &mut Engine) {
    while update_some(engine) {}
}

/// Lets lookups take their slow path while keys are pending.
pub(super) fn update_lookups(engine: &mut Engine) {
    let is_pending = has_pending(engine);
    engine.keyspace.databases.iter_mut().for_each(|database| database.set_pending(is_pending));
}

/// No trigger fires, since the write was made elsewhere.
#[inline]
pub(super) fn tell_clients(engine: &mut Engine, (db, key): (usize, &Key<'_>), changes: Changes) {
    let Changes { existed, kind, has_written, has_removed, expiry } = changes;
    let is_visible = if kind.is_some() { has_written || has_removed || expiry.is_some() } else { existed };
    let Some(regions) = engine.regions.as_mut().filter(|_| is_visible) else { return };
    regions.counts.received_writes += u64::from(has_written);
    let (source, now) = (std::mem::replace(&mut regions.source, Source::Record), regions.now);
    engine.key_changed(db, key, None);
    engine.regions.iter_mut().for_each(|regions| regions.source = source);
    // A key that is in use elsewhere must not be the first that this region evicts, for all.
    if existed
        && engine.config.maxmemory_bytes != 0
        && let Some(entry) = engine.keyspace.databases[db].get(key)
    {
        Times::at(now, None, engine.access).touch(entry, &engine.access, &mut engine.random);
    }
    if engine.pubsub.clients() > 0 {
        let selected = engine.config.notify_keyspace_events;
        let events = events(changes, now.wall.millis())
            .into_iter()
            .flatten()
            .filter(|(class, _)| selected.has(*class as u8));
        events.for_each(|(_, event)| engine.publish_event(db, event, key.bytes));
    }
}

/// The events name the result, since the command is not known.
fn events(changes: Changes, now_ms: i64) -> [Option<(Class, &'static str)>; 4] {
    let (class, written, removed) = match changes.kind {
        None if changes.expiry.flatten().is_some_and(|at_ms| at_ms < now_ms) => {
            return [Some((Class::Expired, "expired")), None, None, None];
        }
        None | Some(Kind::Ttl) => return [Some((Class::Generic, "del")), None, None, None],
        Some(Kind::String) => (Class::String, "set", None),
        Some(Kind::Json) => (Class::Module, "json.set", None),
        Some(Kind::Hash) => (Class::Hash, "hset", Some("hdel")),
        Some(Kind::Set) => (Class::Set, "sadd", Some("srem")),
        Some(Kind::SortedSet) => (Class::SortedSet, "zadd", Some("zrem")),
        Some(Kind::List) => (Class::List, "rpush", Some("lrem")),
    };
    [
        (!changes.existed).then_some((Class::New, "new")),
        removed.filter(|_| changes.has_removed).map(|event| (class, event)),
        changes.has_written.then_some((class, written)),
        changes.expiry.map(|expiry| (Class::Generic, if expiry.is_some() { "expire" } else { "persist" })),
    ]
}
