//! Looking up keys to read them.

use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::keyspace::{Access, EntryRef, Key, Kind, Value};

use crate::failure::Failure;
use crate::notify::Class;
use crate::{Call, Engine};

impl<'a> Call<'a> {
    /// Looks up a key for a reading command. An expired key does not exist, the hit or miss is counted, and
    /// the access clock is set. Also returns the reply, so that a handler can write what it finds.
    #[inline]
    pub fn read(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        (look(self.engine, (self.db, key), self.now, (self.touch, true)), &mut self.reply)
    }

    /// Like [`Call::read`] without setting the access clock: for commands that ask about a key, not for its
    /// value.
    pub fn inspect(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        (look(self.engine, (self.db, key), self.now, (false, true)), &mut self.reply)
    }

    /// Like [`Call::inspect`], but a missing key causes no event `keymiss` (OBJECT).
    pub fn examine(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        (look(self.engine, (self.db, key), self.now, (false, false)), &mut self.reply)
    }

    /// Sets a key's access clock, even for a client with CLIENT NO-TOUCH. True if the key exists.
    pub fn touch(&mut self, key: &Key<'_>) -> bool {
        look(self.engine, (self.db, key), self.now, (true, true)).is_some()
    }

    /// Looks up a key without counting an access. An expired key does not exist.
    pub fn peek(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.peek_in(self.db, key)
    }

    /// [`Call::peek`] in another database.
    pub fn peek_in(&mut self, db: usize, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        let gone = self.engine.expire_if_due(db, key, self.now);
        let entry = if gone { None } else { self.engine.keyspace.databases[db].get(key) };
        (entry, &mut self.reply)
    }

    /// Sets the access clock of a key that a writing command has read but not changed. Redis counts that as
    /// an access.
    pub fn refresh(&mut self, key: &Key<'_>) {
        self.refresh_in(self.db, key);
    }

    /// [`Call::refresh`] in another database.
    pub fn refresh_in(&mut self, db: usize, key: &Key<'_>) {
        if self.touch
            && self.engine.config.maxmemory_policy.counts_reads()
            && let Some(entry) = self.engine.keyspace.databases[db].get(key)
        {
            let now_ms = self.engine.persistence.replaying().unwrap_or(self.now.wall.millis());
            set_clock(&entry, self.engine.access, now_ms, &mut self.engine.random);
        }
    }

    /// Looks up a key for a reading command that needs this type. Fails if the key has another type.
    #[inline]
    #[allow(clippy::type_complexity, reason = "the value with the reply, as Call::read")]
    pub fn read_as<K: Kind>(
        &mut self,
        key: &Key<'_>,
    ) -> Result<(Option<K::Ref<'_>>, &mut Reply<'a>), Failure> {
        let (entry, reply) = self.read(key);
        let Some(entry) = entry else { return Ok((None, reply)) };
        match entry.value() {
            Value::Object(object) => match K::of(object) {
                Some(view) => Ok((Some(view), reply)),
                None => Err(Failure::WRONG_TYPE),
            },
            _ => Err(Failure::WRONG_TYPE),
        }
    }
}

/// Looks up a key. An expired key does not exist, and the hit or miss is counted. `report_miss`: a miss
/// causes the event `keymiss`. `touch`: the access clock is set.
#[inline]
fn look<'e>(
    engine: &'e mut Engine,
    (db, key): (usize, &Key<'_>),
    now: Now,
    (touch, report_miss): (bool, bool),
) -> Option<EntryRef<'e>> {
    let gone = engine.expire_if_due(db, key, now);
    if report_miss && engine.config.notify_keyspace_events.has(Class::KeyMiss as u8) {
        // This needs a lookup of its own, but the event is rarely enabled.
        if gone || engine.keyspace.databases[db].get(key).is_none() {
            engine.key_event(db, Class::KeyMiss, "keymiss", key);
        }
    }
    let entry = if gone { None } else { engine.keyspace.databases[db].get(key) };
    engine.stats.count_lookup(entry.is_some());
    let entry = entry?;
    if touch && engine.config.maxmemory_policy.counts_reads() {
        let now_ms = engine.persistence.replaying().unwrap_or(now.wall.millis());
        set_clock(&entry, engine.access, now_ms, &mut engine.random);
    }
    Some(entry)
}

/// Sets the access clock of an entry that is used now.
#[inline]
fn set_clock(entry: &EntryRef<'_>, access: Access, now_ms: i64, random: &mut ChaCha8Rng) {
    entry.set_clock(access.clock_on_access(entry.clock(), now_ms, || random.next_u64()));
}
