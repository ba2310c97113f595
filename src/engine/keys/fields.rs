//! Expiry of hash fields and set members. Both are called fields here, and what is said of hashes holds for sets.
//!
//! An expired field does not exist for a command. Readers skip expired fields, so they only need the time. In
//! addition, each lookup of a key first removes some of them, as many as a command has time for
//! ([`Engine::expire_if_due`](crate::Engine::expire_if_due)).
//!
//! A writing command must first call [`Engine::expire_named_fields`] for the fields that it uses. The AOF
//! and replicas apply effects without knowing the time, so an expired field must be deleted there before it
//! is created again.
//!
//! [`Engine::expire_step`](crate::Engine::expire_step) removes expired fields of hashes that no command looks
//! up. The effects get an HDEL or an SREM. A hash without fields is removed with its key.
//!
//! Nothing is scanned to find them. Each hash knows its earliest expiry, and each database keeps an index of
//! those (`keyspace/field_expiries.rs`). While no field is due, a lookup costs one comparison.

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_data::keyspace::{DueFields, Entry, Expiring, Hash, Key, ObjectRef, Occupied, Set, Value};

use super::expiry::state::Step;
use super::notify::Class;
use crate::Engine;
use crate::activity::Activity;
use crate::changes::KeyChange;
use crate::changes::batch::{Origin, in_batch};
use crate::changes::listeners::announce;
use crate::roles::regions::expiry::fields_due_ms;
use crate::roles::regions::figures::Figures;
use crate::roles::regions::writing::record_expired_fields;
use crate::roles::transfer::state::hidden;
use crate::triggers::firing::as_expiry;

/// How many fields of a large hash a lookup of its key removes at most.
pub(crate) const FIELDS_AT_ACCESS_MAX: usize = 128;
/// How many fields one step of the expiry cycle removes, and how many keys it checks. It costs about as much
/// as one command.
const STEP_FIELDS_MAX: usize = 32;
const STEP_KEYS_MAX: usize = 20;

fn step_fields_max() -> usize {
    tuned!(STEP_FIELDS_MAX, 1..=3)
}

/// Which expired fields are to be removed.
#[derive(Clone, Copy)]
enum Due<'a> {
    /// This many of a large value, and all of a small one.
    AtMost(usize),
    Named(&'a [&'a [u8]]),
    All,
}

impl Due<'_> {
    /// Returns the names of the removed fields, and whether none is left.
    fn take<K: Expiring>(self, occupied: &mut Occupied<'_>, now_ms: i64) -> Option<(Vec<Vec<u8>>, bool)> {
        occupied.edit(|value: &mut K| {
            let mut gone = Vec::new();
            match self {
                Due::AtMost(count) => value.expire_fields(now_ms, count, |name| gone.push(name.to_vec())),
                Due::All => value.expire_fields(now_ms, usize::MAX, |name| gone.push(name.to_vec())),
                Due::Named(names) => {
                    gone.extend(
                        names.iter().filter(|it| value.take_due_field(it, now_ms)).map(|it| it.to_vec()),
                    );
                }
            }
            (gone, value.is_gone())
        })
    }
}

impl Engine {
    /// Removes the expired fields of a key: all in a small hash, up to `count` in a large one. Returns how
    /// many. On a replica, in a trigger, and while writes are delayed, it removes none.
    #[cold]
    pub(crate) fn expire_fields(&mut self, db: usize, key: &Key<'_>, now: Now, count: usize) -> usize {
        if !self.may_run(Activity::LazyExpiry, now.mono)
            || self.hides_expired()
            || self.triggers.is_running()
            || hidden!(self).spares(key.slot)
        {
            return 0;
        }
        self.take_fields(db, key, now, Due::AtMost(count))
    }

    /// Whether a hash has only expired fields, which wait for the peers of a region. For clients it does not exist then.
    /// With `removes` they go at once, since a command is about to write the key.
    #[cold]
    pub(crate) fn hides_all_fields(&mut self, db: usize, key: &Key<'_>, now: Now, removes: bool) -> bool {
        let now_ms = now.wall.millis();
        let is_hidden = fields_due_ms(Figures::of(self), now_ms) < now_ms
            && self.may_run(Activity::LazyExpiry, now.mono)
            && matches!(
                self.keyspace.databases[db].get(key).and_then(|entry| entry.plain_value()),
                Some(Value::Object(ObjectRef::Hash(hash))) if hash.live_len(now_ms) == 0
            );
        if is_hidden && removes {
            self.take_fields(db, key, now, Due::All);
        }
        is_hidden
    }

    /// Removes those of these fields that have expired. A writing command must call this before it uses fields.
    #[inline]
    pub fn expire_named_fields<'f>(
        &mut self,
        db: usize,
        key: &Key<'_>,
        fields: impl Iterator<Item = &'f [u8]>,
        now: Now,
    ) {
        if self.keyspace.databases[db].fields_may_be_due(now.wall.millis()) {
            let fields: Vec<&[u8]> = fields.collect();
            self.expire_these_fields(db, key, &fields, now);
        }
    }

    #[cold]
    fn expire_these_fields(&mut self, db: usize, key: &Key<'_>, fields: &[&[u8]], now: Now) {
        self.expire_fields(db, key, now, FIELDS_AT_ACCESS_MAX);
        self.take_fields(db, key, now, Due::Named(fields));
    }

    /// Removes expired fields from the value of a key, and reports the change. Returns how many were removed.
    #[cold]
    fn take_fields(&mut self, db: usize, key: &Key<'_>, now: Now, due: Due<'_>) -> usize {
        let now_ms = match due {
            Due::AtMost(_) => fields_due_ms(Figures::of(self), now.wall.millis()),
            Due::Named(_) | Due::All => now.wall.millis(),
        };
        let Entry::Occupied(mut occupied) = self.keyspace.databases[db].entry(key) else { return 0 };
        // This is checked first, since an edit counts as a write, for which a snapshot may have to copy the
        // value.
        let Some(class) = occupied.entry().plain_value().and_then(|value| class_if_due(value, now_ms)) else {
            return 0;
        };
        let take = if class == Class::Set { Due::take::<Set> } else { Due::take::<Hash> };
        let (gone, is_empty) = take(due, &mut occupied, now_ms).unwrap_or_default();
        if is_empty {
            drop(occupied.remove());
        }
        if !gone.is_empty() {
            self.propagate_expired_fields((db, key), class, &gone, is_empty);
        }
        gone.len()
    }

    fn propagate_expired_fields(
        &mut self,
        (db, key): (usize, &Key<'_>),
        class: Class,
        gone: &[Vec<u8>],
        removed: bool,
    ) {
        self.stats.expired_fields += gone.len() as u64;
        let (verb, event) = if class == Class::Set { (b"SREM", "sexpired") } else { (b"HDEL", "hexpired") };
        let fields = gone.iter().map(Vec::as_slice);
        let command: Vec<&[u8]> = [verb, key.bytes].into_iter().chain(fields).collect();
        if !record_expired_fields(self, (db, key), gone) {
            self.effects.push(db, &command);
        }
        announce(self, KeyChange::FieldsExpired { db, key });
        self.triggers.note_expired_fields(gone);
        as_expiry(self, |engine| {
            engine.field_event(db, (class, event), key, || command[2..].to_vec());
            if removed {
                engine.key_event(db, Class::Generic, "del", key);
            }
        });
    }

    /// One step of the expiry cycle for fields.
    pub(crate) fn expire_fields_step(&mut self, db: usize, now: Now) -> Step {
        let (mut step, trigger_calls) =
            (Step { removed: 0, kept: false, has_more: true }, self.triggers.calls);
        let due_ms = fields_due_ms(Figures::of(self), now.wall.millis());
        for _ in 0..tuned!(STEP_KEYS_MAX, 1..=2) {
            let is_spared = |slot| hidden!(self).spares(slot);
            match self.keyspace.databases[db].next_due_fields_outside(due_ms, is_spared) {
                DueFields::None => step.has_more = false,
                DueFields::Stale => {}
                DueFields::Of(key) => {
                    let key = self.keyspace.hasher().key(&key);
                    step.kept = true;
                    step.removed += in_batch(self, Origin::Expiry, now, |engine| {
                        engine.expire_fields(db, &key, now, step_fields_max() - step.removed)
                    });
                }
            }
            // Triggers may take long, and the time is checked between steps.
            if !step.has_more || step.removed >= step_fields_max() || self.triggers.calls != trigger_calls {
                break;
            }
        }
        self.stats.private.expired_fields_active += step.removed as u64;
        step
    }
}

/// The class of a value's events, if it has expired fields.
fn class_if_due(value: Value<'_>, now_ms: i64) -> Option<Class> {
    let Value::Object(object) = value else { return None };
    let class = if matches!(object, ObjectRef::Set(_)) { Class::Set } else { Class::Hash };
    (object.soonest()? < now_ms).then_some(class)
}
