//! Propagates what a module has not: the keys that it has created or deleted, and absolute times of expiry.
//!
//! Modules replicate roughly. They leave out keys that they keep for themselves, and replicate commands that compute an
//! expiry from the clock. Replicas and the AOF would then lack a key that a later command needs, and the members of a
//! group would differ.
//!
//! What is propagated is the state of the key, behind all that the module has replicated. So it does no harm if a replica
//! has made the same change itself. A change of a value that exists is left to the module.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_base::{injected, sometimes};
use seawall_config::Config;
use seawall_data::dump;
use seawall_data::keyspace::{EntryRef, Expiring, Hash, ObjectRef, Set, Value};

use super::contract::Host;
use super::hosted::{Hosted, Hosting};
use super::rules::{is_repeating, may_work};
use super::unreplicated::{Callback, Change, Place};
use crate::Engine;
use crate::changes::batch::{Origin, in_batch};
use crate::durability::effects::{Audience, Effects, IF_KNOWN};

/// A change waits for a timer of its command, unless that comes more than about this much later.
const TIMER_DELAY_MAX: Duration = Duration::from_secs(1);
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
    if !hosted.calls.audiences.is_empty() {
        return;
    }
    hosted.has_lent_string = false;
    let Some(mut callback) = hosted.unreplicated.end_callback() else { return };
    let is_of_command = engine.effects.origin() == Origin::Client;
    // It is not known for which command a thread works.
    callback.is_repeated |= !is_of_command && hosted.waits.has_repeated_writers();
    // A group cannot wait, since its clients must not read what the log lacks.
    if !engine.has_group_log() && engine.hosting.state().must_defer(&callback, is_of_command) {
        engine.hosting.state().unreplicated.defer(callback);
    } else {
        propagate(engine, &mut callback.into_changes());
    }
}

impl Hosted {
    /// Whether a write of the module may be half done: made and not replicated, or the reverse. The state of its key would
    /// then double that write at the replicas, or undo it.
    fn must_defer(&mut self, callback: &Callback, is_of_command: bool) -> bool {
        let soon = self.events.next_tick + TIMER_DELAY_MAX;
        let timer = callback.timers.iter().copied().filter(|at| is_of_command && *at <= soon).max();
        self.unreplicated.awaited_timer = self.unreplicated.awaited_timer.max(timer);
        let is_of_writer = callback.has_blocked || !is_of_command && self.waits.has_writers();
        is_of_writer || timer.is_some() || self.waits.has_repeated_writers()
    }
}

impl Hosting {
    /// Notes a timer that the running code of a module has started. [`at_end_of_batch`](super::at_end_of_batch) must follow.
    pub fn on_timer_start(&mut self, at: Monotonic) {
        self.state().unreplicated.running.timers.push(at);
    }

    /// Must be called before the callback of a timer. [`at_end_of_batch`](super::at_end_of_batch) must follow.
    pub fn on_timer_fire(&mut self, at: Monotonic) {
        let unreplicated = &mut self.state().unreplicated;
        unreplicated.running.is_repeated |= unreplicated.take_timer(at);
    }

    /// Must be called for a timer that will not fire.
    pub fn on_timer_stop(&mut self, at: Monotonic) {
        self.state().unreplicated.take_timer(at);
    }
}

/// Propagates the deferred changes if no write of a module is under way, and no pause. `ended_writers` are those that still
/// count, but will write no more.
pub(super) fn propagate_deferred(engine: &mut Engine, ended_writers: usize, now: Now) {
    let Hosted { unreplicated, waits, .. } = engine.hosting.state();
    let is_quiet = waits.writer_count() == ended_writers && unreplicated.awaited_timer.is_none();
    if unreplicated.has_deferred() && is_quiet && may_work(engine, now.mono) {
        let mut changes = engine.hosting.state().unreplicated.take_deferred().into_iter();
        in_batch(engine, Origin::Module, now, |engine| propagate(engine, &mut changes));
    }
}

#[cold]
fn propagate(engine: &mut Engine, changes: &mut dyn Iterator<Item = (Place, Change)>) {
    let Some(host) = engine.hosting.host().filter(|_| is_wanted(engine)) else { return };
    let Engine { keyspace, effects, config, .. } = engine;
    for ((db, key), change) in changes {
        let (database, mut commands) = (&keyspace.databases[db], Commands { effects, db, key: &key });
        match database.get(&keyspace.hasher().key(&key)) {
            Some(entry) if !can_be_saved(&*host, entry) => {}
            Some(entry) => database.with_value(entry, |entry| commands.update(entry, &change, config)),
            None if change.is_replaced && change.may_have_existed() => commands.push(&[b"DEL", &key]),
            None => {}
        }
    }
}

/// The payload of a type that cannot load its values would crash a replica that runs Redis.
fn can_be_saved(host: &dyn Host, entry: EntryRef<'_>) -> bool {
    !matches!(entry.hot_value(), Some(Value::Object(ObjectRef::Module(value))) if !host.can_save(value))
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
