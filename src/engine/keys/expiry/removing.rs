//! Removes expired keys.

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_data::keyspace::{EntryRef, ExpireLimits, ExpireStep, Key};

use super::ExpiryProgress;
use crate::activity::Activity;
use crate::changes::batch::{Origin, in_batch};
use crate::keys::fields::FIELDS_AT_ACCESS_MAX;
use crate::roles::regions::aside::set_aside;
use crate::roles::regions::event::Cause;
use crate::roles::regions::expiry::{keep_deletable, waits_for_peers};
use crate::roles::regions::pending::{has_pending, update_key};
use crate::roles::regions::writing::propagate_removal;
use crate::roles::transfer::state::hidden;
use crate::triggers::firing;
use crate::{Class, Engine};

/// The limits of one step. It costs about as much as one command.
const STEP_KEYS_MAX: usize = 20;

const STEP_BUCKETS_MAX: usize = 400;

/// Whether an entry has expired.
#[inline(always)]
pub(crate) fn is_due(entry: EntryRef<'_>, now_ms: i64) -> bool {
    entry.expiry().is_some_and(|expiry_ms| expiry_ms < now_ms)
}

impl Engine {
    /// Removes a key if it has expired. True if it does not exist for the client: it was removed, or it is
    /// hidden by a pause, on a replica, from a trigger, or for the peers of a region.
    pub fn expire_if_due(&mut self, db: usize, key: &Key<'_>, now: Now) -> bool {
        update_key(self, db, key);
        if self.keyspace.databases[db].fields_may_be_due(now.wall.millis()) {
            self.expire_fields(db, key, now, FIELDS_AT_ACCESS_MAX);
        }
        let database = &self.keyspace.databases[db];
        let is_due =
            database.volatile_len() > 0 && database.get(key).is_some_and(|it| is_due(it, now.wall.millis()));
        if is_due
            && self.may_run(Activity::LazyExpiry, now.mono)
            && !self.hides_expired()
            && !self.triggers.is_running()
            && !hidden!(self).spares(key.slot)
            && !waits_for_peers(self, db, key)
        {
            self.remove_expired(db, key);
        }
        is_due
    }

    /// Removes an expired key before a writing command uses it. True if it had expired. A write must not depend on a
    /// key that is only hidden. That can happen on a writable replica, and in a script or transaction that
    /// continues although writes are delayed. A region only sets the key aside, until the command writes it.
    pub fn expire_before_write(&mut self, db: usize, key: &Key<'_>, now: Now) -> bool {
        let is_due = self.expire_if_due(db, key, now);
        if is_due && !set_aside(self, db, key) {
            // If the key is gone already, this is only a lookup.
            self.remove_expired(db, key);
        }
        is_due
    }

    #[cold]
    pub(crate) fn remove_expired(&mut self, db: usize, key: &Key<'_>) {
        firing::before_expiry(self, db, key);
        let cause = if waits_for_peers(self, db, key) { Cause::ExpiredEarly } else { Cause::Expired };
        if let Some(removed) = self.keyspace.databases[db].remove(key) {
            self.discard(removed);
            self.key_event(db, Class::Expired, "expired", key);
            self.key_changed(db, key, None);
            self.stats.expired_keys += 1;
            propagate_removal(
                self,
                (db, key),
                if self.config.lazyfree_lazy_expire { b"UNLINK" } else { b"DEL" },
                cause,
            );
        }
    }

    /// The average TTL of a database's keys in milliseconds, as far as the expiry cycle has seen. 0 if it has
    /// seen none.
    pub fn average_ttl_ms(&self, db: usize) -> u64 {
        let is_known = self.keyspace.databases[db].volatile_len() > 0;
        if is_known { self.expiry.average_ttl_ms.get(db).map_or(0, |mean| *mean as u64) } else { 0 }
    }

    /// One step of the expiry cycle. Repeated calls walk over one database after the other.
    pub fn expire_step(&mut self, now: Now) -> ExpiryProgress {
        let db = self.expiry.db;
        let progress = step_in(self, db, now).progress;
        if progress.wrapped {
            self.expiry.db = (db + 1) % self.keyspace.databases.len();
        }
        progress
    }
}

/// The result of one step in a database.
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub progress: ExpiryProgress,
    /// The step has reached its limit for fields, or for the idempotent IDs of streams, so more of them may be due.
    pub has_more: bool,
}

impl Step {
    /// A step that has not walked over the database, and has removed this many keys.
    fn without_walk(expired: usize) -> Step {
        Step { progress: ExpiryProgress { examined: expired, expired, wrapped: true }, has_more: false }
    }
}

/// Removes some expired keys and fields of a database.
pub(super) fn step_in(engine: &mut Engine, db: usize, now: Now) -> Step {
    if !engine.active_expire || has_pending(engine) || !engine.may_run(Activity::ActiveExpiry, now.mono) {
        return Step::without_walk(0);
    }
    let (own_time, now) = (now, engine.time_of_majority(now));
    let has_due_ids = engine.expire_producers_step(db, now);
    if engine.hides_expired() {
        let expired = engine.expire_own_step(now);
        engine.stats.private.expired_keys_active += expired as u64;
        return Step { has_more: has_due_ids, ..Step::without_walk(expired) };
    }
    let (walk, due) = next_due_keys(engine, db, now);
    in_batch(engine, Origin::Expiry, now, |engine| {
        for key in &due {
            let key = engine.keyspace.hasher().key(key);
            engine.remove_expired(db, &key);
        }
    });
    // No other batch may end between the choice of the keys and their removal, since its triggers could write them.
    let fields = engine.expire_fields_step(db, now);
    engine.stats.private.expired_keys_active += due.len() as u64;
    engine.serve_waiting(own_time);
    let (examined, expired) = (walk.volatile + fields.removed, due.len() + fields.removed);
    let progress = ExpiryProgress { examined, expired, wrapped: walk.cursor == 0 };
    Step { progress, has_more: fields.has_more || has_due_ids }
}

/// Advances the walk over a database, and returns the keys that must be removed.
fn next_due_keys(engine: &mut Engine, db: usize, now: Now) -> (ExpireStep, Vec<Vec<u8>>) {
    let (cursor, mut due) = (*engine.expiry.cursor(db), Vec::new());
    let limits =
        ExpireLimits { buckets: tuned!(STEP_BUCKETS_MAX, 4..=16), entries: tuned!(STEP_KEYS_MAX, 1..=3) };
    let walk = engine.keyspace.databases[db].expire_step_outside(
        (cursor, now.wall.millis()),
        limits,
        |slot| hidden!(engine).spares(slot),
        |entry| due.push(entry.key().to_vec()),
    );
    *engine.expiry.cursor(db) = walk.cursor;
    engine.expiry.note_ttl(db, &walk);
    if engine.regions.is_some() {
        keep_deletable(engine, db, &mut due, walk.cursor == 0);
    }
    (walk, due)
}
