//! Propagates what a module has not: the keys that it has created or deleted, and absolute times of expiry.
//!
//! Modules replicate roughly. They leave out keys that they keep for themselves, and replicate commands that compute an
//! expiry from the clock. Replicas and the AOF would then lack a key that a later command needs, and the members of a
//! group would differ.
//!
//! What is propagated is the state of the key, behind all that the module has replicated. So it does no harm if a replica
//! has made the same change itself. A change of a value that exists is left to the module.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_config::Config;
use seawall_data::dump;
use seawall_data::keyspace::{EntryRef, Expiring, Hash, ObjectRef, Set, Value};

use super::rules::{is_repeating, may_work};
use super::unreplicated::{Change, Place};
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::durability::effects::{Audience, Effects, IF_KNOWN};

/// The most fields in one command. Lua's `unpack` returns a limited number of values.
const FIELDS_MAX: usize = 4000;

/// The words of the commands for the expiries of fields or members.
struct Words {
    expire: &'static [u8],
    persist: &'static [u8],
    keyword: &'static [u8],
}

const HASH: Words = Words { expire: b"HPEXPIREAT", persist: b"HPERSIST", keyword: b"FIELDS" };
const SET: Words = Words { expire: b"SPEXPIREAT", persist: b"SPERSIST", keyword: b"MEMBERS" };

/// Notes a change of a key, if a module is making it and nothing propagates it.
pub(crate) fn note(engine: &mut Engine, db: usize, key: &[u8], change: impl FnOnce() -> Option<Change>) {
    if engine.hosting.state().calls.is_unreplicated()
        && is_wanted(engine)
        && let Some(change) = change()
    {
        engine.hosting.state().unreplicated.note(db, key, change);
        engine.effects.note_work_at_end();
    }
}

/// Whether this server makes up for what modules do not replicate. Before its start has ended, they only restore state.
#[inline]
pub(super) fn is_wanted(engine: &Engine) -> bool {
    engine.effects.wanted()
        && engine.config.propagate_module_keys
        && engine.observation.has_started
        && !engine.replication.is_replica()
        && !is_repeating(engine)
        && !injected!("module-keys-stay-local")
}

/// Must be called within the open batch when the outermost code of a module has returned, and has blocked its client if
/// it does so.
#[inline]
pub fn end_callback(engine: &mut Engine) {
    let hosted = engine.hosting.state();
    if hosted.calls.audiences.is_empty() {
        hosted.has_lent_string = false;
        if let Some(changes) = hosted.unreplicated.take_recent() {
            propagate(engine, changes);
        }
    }
}

/// Propagates the changes that have waited for blocked write commands which have ended. It does not during a pause.
pub(super) fn propagate_deferred(engine: &mut Engine, now: Now) {
    if engine.hosting.state().unreplicated.has_ended_writer && may_work(engine, now.mono) {
        let changes = engine.hosting.state().unreplicated.take_deferred();
        in_batch(engine, Origin::Module, now, |engine| propagate(engine, changes));
    }
}

/// A module may change a key, block its client, and replicate the command later. If replicas had the key by then, they
/// would make the change twice. A group cannot wait for that, since its clients must not read what the log lacks.
#[cold]
fn propagate(engine: &mut Engine, changes: Vec<(Place, Change)>) {
    if !is_wanted(engine) {
        return;
    }
    let may_defer = !engine.has_group_log();
    let Engine { hosting, keyspace, effects, config, .. } = engine;
    let hosted = hosting.state();
    let written = BTreeSet::from_iter(hosted.waits.writers().flat_map(|(_, writer)| &writer.keys));
    for (place, change) in changes {
        if may_defer && written.contains(&place) {
            hosted.unreplicated.defer(place, change);
            continue;
        }
        let (database, key) = (&keyspace.databases[place.0], keyspace.hasher().key(&place.1));
        let mut commands = Commands { effects, db: place.0, key: &place.1 };
        match database.get(&key) {
            Some(entry) => database.with_value(entry, |entry| commands.update(entry, &change, config)),
            None if change.is_replaced && change.may_have_existed() => commands.push(&[b"DEL", key.bytes]),
            None => {}
        }
    }
}

/// Writes the commands for one key.
struct Commands<'a> {
    effects: &'a mut Effects,
    db: usize,
    key: &'a [u8],
}

impl Commands<'_> {
    /// An export of slots has got the effects of the module's calls already.
    fn push(&mut self, words: &[&[u8]]) {
        self.effects.push_beside_effects(Audience::ALL, self.db, words);
    }

    fn update(&mut self, entry: EntryRef<'_>, change: &Change, config: &Config) {
        if change.is_replaced {
            return self.create(entry, config);
        }
        match entry.expiry() {
            Some(at_ms) if change.has_new_expiry || change.is_new || change.is_overwritten => {
                self.push(&[b"PEXPIREAT", self.key, at_ms.to_string().as_bytes()])
            }
            None if change.has_new_expiry => self.push(&[b"PERSIST", self.key]),
            _ => {}
        }
        match entry.value() {
            Value::Object(ObjectRef::Hash(hash)) => {
                self.update_fields(&HASH, change, |it| Hash::expiry_of(hash, it))
            }
            Value::Object(ObjectRef::Set(set)) => {
                self.update_fields(&SET, change, |it| Set::expiry_of(set, it))
            }
            _ => {}
        }
    }

    /// With REPLACE, a module that keeps state by the names of keys would load the new value before it frees the old one.
    fn create(&mut self, entry: EntryRef<'_>, config: &Config) {
        sometimes!("module: unreplicated key is propagated");
        let payload = dump::payload(entry.value(), config.rdb_compatibility.version(), config.rdbcompression);
        let expiry_ms = entry.expiry().unwrap_or(0).to_string();
        self.push(&[b"DEL", self.key]);
        self.push(&[b"RESTORE", self.key, expiry_ms.as_bytes(), &payload, b"ABSTTL"]);
    }

    /// `expiry_of` gives `None` for a field that is gone.
    fn update_fields(
        &mut self,
        words: &Words,
        change: &Change,
        expiry_of: impl Fn(&[u8]) -> Option<Option<i64>>,
    ) {
        let mut by_expiry = BTreeMap::<Option<i64>, Vec<&[u8]>>::new();
        for field in &change.timed_fields {
            if let Some(expiry) = expiry_of(field) {
                by_expiry.entry(expiry).or_default().push(field);
            }
        }
        for (expiry, fields) in &by_expiry {
            let at_ms = expiry.map(|at_ms| at_ms.to_string());
            let head = match &at_ms {
                Some(at_ms) => vec![words.expire, self.key, at_ms.as_bytes()],
                None => vec![words.persist, self.key],
            };
            for some in fields.chunks(FIELDS_MAX) {
                self.push_if_known(
                    &[&head[..], &[words.keyword, some.len().to_string().as_bytes()], some].concat(),
                );
            }
        }
    }

    /// A replica that does not know the command must not refuse the whole batch, so replicas get it in a script.
    fn push_if_known(&mut self, words: &[&[u8]]) {
        let script = [b"EVAL", IF_KNOWN, b"1", self.key];
        self.effects.push_beside_effects(Audience::LOG, self.db, words);
        self.effects.push_beside_effects(Audience::REPLICAS, self.db, &[&script, words].concat());
    }
}
