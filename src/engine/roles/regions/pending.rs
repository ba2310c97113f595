//! Brings pending keys up to date, and tells clients of the changes that come from other servers.
//!
//! A merge or an adoption comes into force in one step, although it may concern millions of keys. Those keys are then
//! *pending*: the version vector covers their changes, but their values and cells do not have them yet. Each key is
//! updated when it is first used, and background work updates the rest.

use seawall_base::{injected, sometimes, worked};
use seawall_data::keyspace::{Database, Key};
use seawall_regions::store::{Changes, Data, Store};
use seawall_regions::{Kind, PartKind};

use super::figures::Figures;
use super::state::{Region, RegionState, Source};
use crate::changes::batch::{Origin, in_batch};
use crate::command::times::Times;
use crate::feed::hooks::on_event;
use crate::{Class, Engine};

impl Region<'_> {
    /// Lets `work` change the metadata together with the values. `None` if there are no metadata.
    #[inline]
    pub(super) fn change<T>(&mut self, work: impl FnOnce(&mut Store, &mut Data<'_>) -> T) -> Option<T> {
        let RegionState { store, limits, now, .. } = &mut *self.state;
        let clock = self.access.clock_on_create(now.wall.millis());
        Some(work(store.as_mut()?, &mut Data { keyspace: self.keyspace, limits, clock }))
    }

    /// [`Region::change`] for the writes of other regions to one key.
    #[inline]
    pub(super) fn change_key<T>(
        &mut self,
        (db, key): (usize, &Key<'_>),
        work: impl FnOnce(&mut Store, &mut Data<'_>) -> T,
    ) -> Option<T> {
        let conflicts = self.state.store.as_ref()?.conflicts;
        let (result, has_conflict) =
            self.change(|store, data| (work(store, data), store.conflicts != conflicts))?;
        if has_conflict {
            self.note_conflict(db, key);
        }
        Some(result)
    }

    /// Must be called when keys have become pending, and when none is left. Meanwhile all lookups take their slow path,
    /// which calls [`update_key`]. The fast path would return a value from before the merge.
    pub(super) fn update_lookups(&mut self) {
        let is_pending = self.state.has_pending_keys();
        self.keyspace.databases.iter_mut().for_each(|database| database.set_pending(is_pending));
    }
}

/// Whether a merge or an adoption has not reached all keys yet.
#[inline(always)]
pub(crate) fn has_pending(engine: &Engine) -> bool {
    Figures::of(engine).has_pending_keys()
}

/// Must be called before a key is read or changed. True if a merge has changed it now.
#[inline(always)]
pub(crate) fn update_key(engine: &mut Engine, db: usize, key: &Key<'_>) -> bool {
    has_pending(engine) && !injected!("region-lookup-skips-merge") && update_pending(engine, db, *key)
}

#[inline(never)]
fn update_pending(engine: &mut Engine, db: usize, key: Key<'_>) -> bool {
    let Some(mut region) = Region::of(engine) else { return false };
    let Some(changes) = region.change_key((db, &key), |store, data| store.update(data, db, &key)).flatten()
    else {
        return false;
    };
    tell_clients(engine, (db, &key), changes);
    sometimes!("region: lookup updates a pending key");
    true
}

/// Updates a slice of the pending keys. True if some are left.
pub(crate) fn update_some(engine: &mut Engine) -> bool {
    if !has_pending(engine) {
        return false;
    }
    let next =
        Region::of(engine).and_then(|mut it| it.change(|store, data| store.next_pending(data.keyspace)));
    for (db, name) in next.unwrap_or_default() {
        worked!(1);
        let key = engine.keyspace.hasher().key(&name);
        let changes = Region::of(engine)
            .and_then(|mut it| it.change_key((db, &key), |store, data| store.advance(data, db, &key)));
        tell_clients(engine, (db, &key), changes.flatten().unwrap_or_default());
    }
    let Some(mut region) = Region::of(engine) else { return false };
    region.discard_garbage();
    if !region.state.has_pending_keys() {
        region.update_lookups();
    }
    region.state.has_pending_keys()
}

/// Updates all pending keys at once, for work that cannot wait for slices.
pub(crate) fn update_all(engine: &mut Engine) {
    while update_some(engine) {}
}

/// Does for a change from another server what a handler does for its own: it wakes blocked clients, breaks watches,
/// invalidates caches, updates indexes and publishes events. No trigger fires: it has fired where the write was made.
#[inline]
pub(super) fn tell_clients(engine: &mut Engine, (db, key): (usize, &Key<'_>), changes: Changes) {
    if !changes.is_visible() {
        return;
    }
    let state = RegionState::of(engine);
    state.counts.received_writes += u64::from(changes.has_written);
    let now = state.now;
    // The update of a pending key may be in no batch yet, and the change feed needs one.
    in_batch(engine, Origin::Node, now, |engine| {
        // A handler's lookup may have caused this update, and the key must not count as changed by that handler.
        let source = std::mem::replace(&mut RegionState::of(engine).source, Source::Record);
        engine.key_changed(db, key, None);
        RegionState::of(engine).source = source;
        if engine.feed.is_used {
            let all = events(changes, is_stream(&engine.keyspace.databases[db], key), now.wall.millis())
                .into_iter()
                .flatten();
            all.for_each(|event| on_event(engine, (db, key.bytes), event, &[]));
        }
    });
    // An eviction deletes a key in all regions. So a key that is in use elsewhere must not look idle here.
    if changes.existed
        && engine.config.maxmemory_bytes != 0
        && let Some(entry) = engine.keyspace.databases[db].get(key)
    {
        Times::at(now, None, engine.access).touch(entry, &engine.access, &mut engine.random);
    }
    if engine.pubsub.clients() > 0
        && !(changes.kind.is_none() && Figures::of(engine).has_announced(db, changes.expiry.flatten()))
    {
        for (class, event) in
            events(changes, is_stream(&engine.keyspace.databases[db], key), now.wall.millis())
                .into_iter()
                .flatten()
        {
            if engine.config.notify_keyspace_events.has(class as u8) {
                engine.publish_event(db, event, key.bytes);
            }
        }
    }
}

fn is_stream(database: &Database, key: &Key<'_>) -> bool {
    database.get(key).and_then(|entry| PartKind::of(entry.value())) == Some(PartKind::Stream)
}

/// The keyspace events for a change from another server, in their order. The command is not known, so each event is that
/// of a typical command with this result.
fn events(changes: Changes, is_stream: bool, now_ms: i64) -> [Option<(Class, &'static str)>; 4] {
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
        Some(Kind::List) if is_stream => (Class::Stream, "xadd", Some("xdel")),
        Some(Kind::List) => (Class::List, "rpush", Some("lrem")),
    };
    [
        if changes.existed { None } else { Some((Class::New, "new")) },
        if changes.has_removed { removed.map(|event| (class, event)) } else { None },
        if changes.has_written { Some((class, written)) } else { None },
        changes.expiry.map(|expiry| (Class::Generic, if expiry.is_some() { "expire" } else { "persist" })),
    ]
}
