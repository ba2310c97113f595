//! Which keys of the sources are restored, and as what. Pure.

use std::ffi::OsString;

use seawall_base::text::pattern::{Case, matches};
use seawall_data::dump::Limits;
use seawall_data::types::set::{Live, SetRef};
use seawall_data::types::{Expiry, Growth, Hash, HashRef, Object, ObjectRef, Payload, Value};

use super::data::{Each, Entry};
use crate::modules::opaque_type;

#[derive(Clone, Default, clap::Args)]
pub struct Selection {
    /// Restore only keys that match this pattern, as in 'user:*'. It can be given several times
    #[arg(long, value_name = "PATTERN")]
    pattern: Vec<OsString>,
    /// Restore only this database of the source. It can be given several times
    #[arg(long, value_name = "NUMBER")]
    from_db: Vec<u64>,
    /// Put the keys into this database. They must all come from one
    #[arg(long, value_name = "NUMBER")]
    pub into_db: Option<u32>,
    /// Also restore keys and fields that have expired since. They get no TTL
    #[arg(long)]
    with_expired: bool,
    /// Leave out search indexes, with their aliases and dictionaries. A server without search refuses a file with them
    #[arg(long)]
    no_indexes: bool,
    /// Leave out the function libraries that have triggers, which only Seawall can load
    #[arg(long)]
    pub no_triggers: bool,
    /// Also restore the shared users, with the passwords and rights that they had then
    #[arg(long)]
    pub users: bool,
}

/// What has become of a key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outcome {
    Taken,
    /// It is taken without a TTL that has ended.
    Persisted,
    Expired,
    Unselected,
    /// Another shard has its slot.
    Foreign,
}

/// In Unix milliseconds: the moment of the source's state, and that of the restore.
#[derive(Clone, Copy)]
pub struct Times {
    pub state_ms: i64,
    pub now_ms: i64,
}

impl Selection {
    pub fn is_part(&self) -> bool {
        !self.pattern.is_empty() || !self.from_db.is_empty()
    }

    /// Whether it asks for anything but the data as they were.
    pub fn changes_data(&self) -> bool {
        self.is_part() || self.into_db.is_some() || self.with_expired || self.no_indexes || self.no_triggers
    }

    /// Why search indexes are left out, if they are.
    pub fn against_indexes(&self) -> Option<&'static str> {
        if self.no_indexes {
            Some("of --no-indexes")
        } else if self.is_part() {
            Some("only some keys are selected")
        } else {
            self.into_db.filter(|db| *db != 0).and(Some("its database goes into another"))
        }
    }

    fn has(&self, entry: &Entry<'_>) -> bool {
        let is_match = |pattern: &OsString| {
            pattern == "*" || matches(pattern.as_encoded_bytes(), entry.key, Case::Matters)
        };
        (self.from_db.is_empty() || self.from_db.contains(&entry.db))
            && (self.pattern.is_empty() || self.pattern.iter().any(is_match))
    }

    /// Gives `each` the key as it is to be restored, if it is. What had expired at the time of the state stays out.
    pub fn pass(
        &self,
        entry: &Entry<'_>,
        times: Times,
        limits: &Limits,
        each: Each<'_>,
    ) -> Result<Outcome, String> {
        let alive_ms = if self.with_expired { times.state_ms.min(times.now_ms) } else { times.now_ms };
        if !self.has(entry) {
            return Ok(Outcome::Unselected);
        } else if is_expired(entry, alive_ms) && opaque_type(entry.value).is_some() {
            // Other keys may hold parts of its value, so the server has to read it before it expires.
            return each(Entry { ..*entry }).map(|()| Outcome::Taken);
        } else if is_expired(entry, alive_ms) {
            return Ok(Outcome::Expired);
        }
        let timed = with_expired_fields(entry, times.now_ms).filter(|_| self.with_expired);
        let copy = timed.and_then(|it| persisted(it, Times { state_ms: alive_ms, ..times }, limits));
        let value = copy.as_ref().map_or(entry.value, |it| Value::Object(it.view()));
        let expiry_ms = entry.expiry_ms.filter(|at_ms| *at_ms >= times.now_ms);
        each(Entry { db: self.into_db.map_or(entry.db, u64::from), value, expiry_ms, ..*entry })?;
        Ok(if copy.is_some() || expiry_ms != entry.expiry_ms { Outcome::Persisted } else { Outcome::Taken })
    }
}

fn is_expired(entry: &Entry<'_>, at_ms: i64) -> bool {
    entry.expiry_ms.is_some_and(|end_ms| end_ms < at_ms)
        || match with_expired_fields(entry, at_ms) {
            Some(ObjectRef::Hash(hash)) => hash.live_len(at_ms) == 0,
            Some(ObjectRef::Set(set)) => Live::at(set, at_ms).is_empty(),
            _ => false,
        }
}

/// The value, if it is a hash or set in which something has expired.
fn with_expired_fields<'a>(entry: &Entry<'a>, at_ms: i64) -> Option<ObjectRef<'a>> {
    let Value::Object(object) = entry.value else { return None };
    (object.soonest()? < at_ms).then_some(object)
}

/// A copy without the TTLs that have ended since the state.
fn persisted(object: ObjectRef<'_>, times: Times, limits: &Limits) -> Option<Object> {
    match object {
        ObjectRef::Hash(hash) => Some(persisted_hash(hash, times, limits.hash)),
        ObjectRef::Set(set) => Some(persisted_set(set, times, limits)),
        _ => None,
    }
}

fn persisted_set(set: SetRef<'_>, times: Times, limits: &Limits) -> Object {
    let mut copy = set.to_set();
    copy.expire(times.state_ms, usize::MAX, |_| ());
    set.each_with_expiry(|member, expiry_ms| {
        if expiry_ms.is_some_and(|at_ms| at_ms < times.now_ms) {
            copy.set_expiry(&member.to_vec(), None, &limits.set, limits.hash.hash_key);
        }
    });
    Object::Set(copy)
}

fn persisted_hash(hash: HashRef<'_>, times: Times, growth: Growth) -> Object {
    let mut copy = Hash::default();
    hash.each(times.state_ms, |field| {
        let expiry = field.expiry.filter(|at_ms| *at_ms >= times.now_ms).map_or(Expiry::Clear, Expiry::At);
        copy.set(&field.name.to_vec(), &field.value.to_vec(), expiry, growth);
    });
    Object::Hash(copy)
}
