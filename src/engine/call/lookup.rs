//! Looking up keys to read them.

use std::ops::BitOr;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::keyspace::{Access, EntryRef, Key, Kind, Value};

use crate::failure::Failure;
use crate::notify::Class;
use crate::{Call, Engine};

/// What [`Call::lookup`] does besides finding the key. Flags are combined with `|`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LookupFlags(u8);

impl LookupFlags {
    /// Nothing else: for writing commands, and for looking at a key once more.
    pub const NONE: LookupFlags = LookupFlags(0);
    /// Counts in `keyspace_hits` or `keyspace_misses`.
    pub const COUNT: LookupFlags = LookupFlags(1);
    /// A missing key causes the keyspace event `keymiss`.
    pub const KEYMISS: LookupFlags = LookupFlags(1 << 1);
    /// Sets the key's access clock, even for a client with CLIENT NO-TOUCH.
    pub const TOUCH: LookupFlags = LookupFlags(1 << 2);

    #[inline]
    fn has(self, flag: LookupFlags) -> bool {
        self.0 & flag.0 != 0
    }
}

impl BitOr for LookupFlags {
    type Output = LookupFlags;

    #[inline]
    fn bitor(self, other: LookupFlags) -> LookupFlags {
        LookupFlags(self.0 | other.0)
    }
}

impl<'a> Call<'a> {
    /// Looks up a key for a command that reads its value: [`Call::lookup`] with all flags, except that
    /// CLIENT NO-TOUCH is obeyed.
    #[inline]
    pub fn read(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        let touch = if self.touch { LookupFlags::TOUCH } else { LookupFlags::NONE };
        self.lookup(key, LookupFlags::COUNT | LookupFlags::KEYMISS | touch)
    }

    /// Looks up a key. An expired key does not exist, and a primary deletes it. All other side effects are
    /// those that `flags` name. Also returns the reply, so that a handler can write what it finds.
    #[inline(always)]
    pub fn lookup(&mut self, key: &Key<'_>, flags: LookupFlags) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        self.lookup_in(self.db, key, flags)
    }

    /// [`Call::lookup`] in another database.
    #[inline(always)]
    pub fn lookup_in(
        &mut self,
        db: usize,
        key: &Key<'_>,
        flags: LookupFlags,
    ) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        (find(self.engine, db, key, self.now, flags), &mut self.reply)
    }

    /// Sets the access clock of a key that a writing command has read but not changed, unless the client has
    /// CLIENT NO-TOUCH. Redis counts that as an access. This is no lookup: the key does not expire, and is not
    /// even searched for unless the eviction policy counts reads.
    pub fn note_access(&mut self, key: &Key<'_>) {
        self.note_access_in(self.db, key);
    }

    /// [`Call::note_access`] in another database.
    pub fn note_access_in(&mut self, db: usize, key: &Key<'_>) {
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

/// Always inlined, so that flags which are constant at the call cost nothing.
#[inline(always)]
fn find<'e>(
    engine: &'e mut Engine,
    db: usize,
    key: &Key<'_>,
    now: Now,
    flags: LookupFlags,
) -> Option<EntryRef<'e>> {
    let gone = engine.expire_if_due(db, key, now);
    if flags.has(LookupFlags::KEYMISS) && engine.config.notify_keyspace_events.has(Class::KeyMiss as u8) {
        // This needs a lookup of its own, but the event is rarely enabled.
        if gone || engine.keyspace.databases[db].get(key).is_none() {
            engine.key_event(db, Class::KeyMiss, "keymiss", key);
        }
    }
    let entry = if gone { None } else { engine.keyspace.databases[db].get(key) };
    if flags.has(LookupFlags::COUNT) {
        engine.stats.count_lookup(entry.is_some());
    }
    let entry = entry?;
    if flags.has(LookupFlags::TOUCH) && engine.config.maxmemory_policy.counts_reads() {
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
