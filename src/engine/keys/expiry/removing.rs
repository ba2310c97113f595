//! Removes expired keys.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::tuned;
use seawall_data::keyspace::{DueSearch, EntryRef, Key};

use super::state::{Step, Target, of_database};
use super::{ExpiryProgress, sampling};
use crate::activity::Activity;
use crate::changes::batch::{Origin, in_batch};
use crate::keys::fields::FIELDS_AT_ACCESS_MAX;
use crate::roles::regions::event::Cause;
use crate::roles::regions::expiry::{keep_deletable, waits_for_peers};
use crate::roles::regions::figures::Figures;
use crate::roles::regions::pending::{has_pending, update_key};
use crate::roles::regions::state::Region;
use crate::roles::regions::writing::propagate_removal;
use crate::roles::transfer::state::hidden;
use crate::triggers::firing;
use crate::{Class, Engine};

/// The most groups of buckets that one step reads. Each has about 21 keys.
const STEP_GROUPS_MAX: usize = 4;
/// A step begins no further key's triggers after this time. The next step finds the other keys again.
const TRIGGERS_TIME_MAX: Duration = Duration::from_millis(1);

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
            if self.regions.is_some() && self.hides_all_fields(db, key, now, false) {
                return true;
            }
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
        if is_due
            && !self.hides_all_fields(db, key, now, true)
            && !Region::of(self).is_some_and(|mut region| region.set_aside(db, key))
        {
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
            let was_announced = Figures::of(self).has_announced(db, removed.entry().expiry());
            self.discard(removed);
            self.key_event_unless_published(db, (Class::Expired, "expired"), key, was_announced);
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

    /// One step of active expiry. Repeated calls search one database after the other.
    pub fn expire_step(&mut self, now: Now) -> ExpiryProgress {
        let db = self.background.expiry.db;
        let is_sampled = may_expire(self, now) && !self.hides_expired();
        let sampled =
            if is_sampled { sampling::sample(self, db, self.time_of_majority(now)).volatile } else { 0 };
        let expired = Target::ALL.map(|target| step_in(self, db, target, now).removed).iter().sum();
        let wrapped = !is_sampled || *of_database(&mut self.background.expiry.cursors, db) == 0;
        if wrapped {
            self.background.expiry.db = (db + 1) % self.keyspace.databases.len();
        }
        ExpiryProgress { examined: sampled.max(expired), expired, wrapped }
    }
}

impl Target {
    pub const ALL: [Target; 4] = [Target::Producers, Target::OwnKeys, Target::Keys, Target::Fields];

    /// False if a search would find nothing. It reads no entry.
    pub fn may_be_due(self, engine: &Engine, db: usize, now: Now) -> bool {
        let (database, now_ms) = (&engine.keyspace.databases[db], now.wall.millis());
        match self {
            Target::Producers => database.producers_may_be_due(now_ms),
            Target::OwnKeys => db == 0 && engine.hides_expired() && engine.following.has_own_expiries(),
            // A region counts its hidden keys with each search, also when the last of them has gone.
            Target::Keys => {
                !engine.hides_expired() && (database.keys_may_be_due(now_ms) || engine.regions.is_some())
            }
            Target::Fields => !engine.hides_expired() && database.fields_may_be_due(now_ms),
        }
    }
}

pub(super) fn may_expire(engine: &Engine, now: Now) -> bool {
    engine.active_expire && !has_pending(engine) && engine.may_run(Activity::ActiveExpiry, now.mono)
}

/// Removes some of what has expired in a database.
pub(super) fn step_in(engine: &mut Engine, db: usize, target: Target, own_time: Now) -> Step {
    if !may_expire(engine, own_time) {
        return Step::default();
    }
    let now = engine.time_of_majority(own_time);
    let step = match (target, engine.hides_expired()) {
        (Target::Producers, _) => Step { has_more: engine.expire_producers_step(db, now), ..Step::default() },
        (Target::OwnKeys, true) => return remove_own_keys(engine, now),
        (Target::Keys, false) => remove_keys(engine, db, now),
        (Target::Fields, false) => engine.expire_fields_step(db, now),
        _ => return Step::default(),
    };
    engine.serve_waiting(own_time);
    step
}

fn remove_own_keys(engine: &mut Engine, now: Now) -> Step {
    let removed = engine.expire_own_step(now);
    engine.stats.private.expired_keys_active += removed as u64;
    Step { removed, kept: true, has_more: engine.following.has_own_expiries() }
}

/// With triggers each key has a batch of its own, since they may take long, and may write the other keys.
fn remove_keys(engine: &mut Engine, db: usize, now: Now) -> Step {
    let (cursor, began) = (*of_database(&mut engine.background.expiry.cursors, db), (engine.stopwatch)());
    let (mut due, has_more) = next_due_keys(engine, db, now);
    let (found, has_triggers, mut removed) = (due.len(), !engine.triggers.is_empty(), 0);
    if engine.regions.is_some() {
        keep_deletable(engine, db, &mut due, !has_more);
    }
    let mut batches = due.chunks(if has_triggers { 1 } else { usize::MAX });
    for names in &mut batches {
        in_batch(engine, Origin::Expiry, now, |engine| {
            for name in names {
                let key = engine.keyspace.hasher().key(name);
                let expiry_ms = || engine.keyspace.databases[db].get(&key)?.expiry();
                if !has_triggers || expiry_ms().is_some_and(|at_ms| at_ms <= now.wall.millis()) {
                    engine.remove_expired(db, &key);
                    removed += 1;
                }
            }
        });
        if has_triggers && (engine.stopwatch)() - began > TRIGGERS_TIME_MAX {
            break;
        }
    }
    let is_cut_short = batches.len() > 0;
    if is_cut_short {
        *of_database(&mut engine.background.expiry.cursors, db) = cursor;
    }
    engine.stats.private.expired_keys_active += removed as u64;
    Step { removed, kept: removed < found, has_more: has_more || is_cut_short }
}

/// Advances the search in a database. Returns some expired keys, and whether the search goes on.
fn next_due_keys(engine: &mut Engine, db: usize, now: Now) -> (Vec<Vec<u8>>, bool) {
    let (groups, may_keep) =
        (tuned!(STEP_GROUPS_MAX, 1..=1), engine.regions.is_some() || !engine.triggers.is_empty());
    let (search, mut due) = (DueSearch { now_ms: now.wall.millis(), groups, may_keep }, Vec::new());
    let (cursor, hidden) = (of_database(&mut engine.background.expiry.cursors, db), hidden!(engine));
    let is_spared = |slot| hidden.spares(slot);
    *cursor =
        engine.keyspace.databases[db].due_step(*cursor, search, is_spared, |it| due.push(it.key().to_vec()));
    (due, *cursor != 0)
}
