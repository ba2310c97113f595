//! Looking up keys to read them.

use std::ops::BitOr;

use seawall_base::protocol::reply::Reply;
use seawall_base::time::Now;
use seawall_data::keyspace::{EntryRef, Key, Kind, Value};

use super::finding::{self, Found, Reader};
use crate::command::Flag;
use crate::command::failure::Failure;
use crate::roles::regions::pending::update_key;

use crate::command::times::Times;
use crate::keys::compression::Compressing;
use crate::keys::notify::Class;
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
    #[inline(always)]
    pub fn read(&mut self, key: &Key<'_>) -> (Option<EntryRef<'_>>, &mut Reply<'a>) {
        let touch = if self.touch { LookupFlags::TOUCH } else { LookupFlags::NONE };
        self.lookup(key, LookupFlags::COUNT | LookupFlags::KEYMISS | touch)
    }

    /// Looks up a key. An expired key does not exist, and a primary or a writing command deletes it. All other
    /// side effects are those that `flags` name. Also returns the reply, so that a handler can write what it finds.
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
        (
            find(self.engine, (db, key), (&self.now, &self.times, (&self.command, &self.request)), flags),
            &mut self.reply,
        )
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
            self.times.touch(entry, &self.engine.access, &mut self.engine.random);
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
    (db, key): (usize, &Key<'_>),
    (now, times, reader): (&Now, &Times, Reader<'_, '_>),
    flags: LookupFlags,
) -> Option<EntryRef<'e>> {
    match finding::to_read(engine, (db, key), times.now_ms, flags.has(LookupFlags::COUNT)) {
        Ok(found) => Some(touched(found, times, flags)),
        Err((engine, true)) => find_with_care(engine, (db, *key), (now, times, reader), flags),
        Err((engine, false)) => {
            note_miss(engine, db, key, flags);
            None
        }
    }
}

#[inline(always)]
fn touched<'e>(found: Found<'e, EntryRef<'e>>, times: &Times, flags: LookupFlags) -> EntryRef<'e> {
    let Found { entry, config, access, random } = found;
    if flags.has(LookupFlags::TOUCH) && config.maxmemory_policy.counts_reads() {
        times.touch(entry, access, random);
    }
    entry
}

#[cold]
fn find_with_care<'e>(
    engine: &'e mut Engine,
    (db, key): (usize, Key<'_>),
    (now, times, reader): (&Now, &Times, Reader<'_, '_>),
    flags: LookupFlags,
) -> Option<EntryRef<'e>> {
    update_key(engine, db, &key);
    let engine = match finding::to_read_hot(engine, (db, &key), times.now_ms, flags.has(LookupFlags::COUNT)) {
        Ok(found) => return Some(touched(found, times, flags)),
        Err(engine) => engine,
    };
    let is_expired = match engine.table.row(*reader.0).has(Flag::Write) {
        true if !engine.replication.faults.writes_beside_hidden_keys => {
            engine.expire_before_write(db, &key, *now)
        }
        _ => engine.expire_if_due(db, &key, *now),
    };
    let found = engine.keyspace.databases[db].get(&key).filter(|_| !is_expired);
    let Some(is_compressed) = found.map(|entry| entry.is_compressed()) else {
        note_miss(engine, db, &key, flags);
        return None;
    };
    engine.background.compression.close_if_many(&mut engine.keyspace);
    if is_compressed && engine.table.row(*reader.0).value_use.holds_for(reader.1) {
        Compressing::of(engine).into_iter().for_each(|it| it.before_read(db, &key, times.stamp_ms));
    }
    finding::fetch_if_needed(engine, (db, &key), now, reader);
    engine.stats.keyspace_hits += u64::from(flags.has(LookupFlags::COUNT));
    let entry = engine.keyspace.databases[db].get(&key)?;
    if flags.has(LookupFlags::TOUCH) && engine.config.maxmemory_policy.counts_reads() {
        times.touch(entry, &engine.access, &mut engine.random);
    }
    Some(entry)
}

#[inline(always)]
fn note_miss(engine: &mut Engine, db: usize, key: &Key<'_>, flags: LookupFlags) {
    if flags.has(LookupFlags::KEYMISS) {
        engine.key_event(db, Class::KeyMiss, "keymiss", key);
    }
    engine.stats.keyspace_misses += u64::from(flags.has(LookupFlags::COUNT));
}
