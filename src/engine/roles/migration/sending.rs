//! The source's side of MIGRATE.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_base::{sometimes, tuned};
use seawall_data::dump::{self, Dumping};
use seawall_data::keyspace::Value;

use super::{Locked, Migration};
use crate::activity::Activity;
use crate::changes::batch::{Origin, in_batch, in_own_batch};
use crate::clients::session::{Session, SessionHandle};
use crate::command::Flag;
use crate::command::table::Row;
use crate::request::gates;
use crate::roles::replication::rdb_dialect;
use crate::{Class, Engine, Failure};

/// Larger values are dumped in slices.
const WHOLE_BYTES_MAX: usize = 256 << 10;

/// What is to be sent for a key.
pub enum Cargo {
    /// The key does not exist.
    Missing,
    /// A snapshot is reading the value. Ask again later.
    Busy,
    /// The payload, and the expiry in Unix milliseconds.
    Whole(Vec<u8>, Option<i64>),
    /// The payload that is being made, and the expiry in Unix milliseconds.
    Large(Box<Dumping>, Option<i64>),
}

impl Engine {
    /// Whether a request that may write has to wait for MIGRATE. Writes without keys, such as FLUSHALL, concern all.
    #[cold]
    pub(crate) fn touches_locked(&self, session: &Session, row: &Row, request: Request<'_>) -> bool {
        row.has(Flag::Write) && row.command.keys.is_empty()
            || self.all_keys(session, row, request).any(|(key, _)| self.migrations.has(session.db, key))
    }

    /// Locks the keys of a migration. False if that has to be tried again later.
    pub fn begin_migration(&mut self, Migration { db, keys, .. }: &Migration, now: Now) -> bool {
        let is_free = !keys.iter().any(|key| self.migrations.has(*db, key))
            && self.may_run(Activity::MigrationStart, now.mono);
        if is_free && !self.cluster.as_ref().is_some_and(|cluster| cluster.faults.migrates_unlocked) {
            self.migrations
                .locked
                .entry(*db)
                .or_default()
                .extend(keys.iter().map(|key| (key.clone(), Locked::Unchanged)));
        }
        sometimes!("migrate: waits for its keys", !is_free);
        is_free
    }

    /// Unlocks the keys of a migration.
    pub fn end_migration(&mut self, Migration { db, keys, .. }: &Migration) {
        if let Some(locked) = self.migrations.locked.get_mut(db) {
            keys.iter().for_each(|key| _ = locked.remove(key));
        }
        self.migrations.locked.retain(|_, locked| !locked.is_empty());
        self.wake_held_back();
    }

    /// Whether a migration may read and delete keys now.
    pub fn may_continue_migration(&self, now: Now) -> bool {
        self.may_run(self.migration_step(), now.mono)
    }

    /// The activity that reads and deletes the keys of a migration at this node.
    #[doc(hidden)]
    pub fn migration_step(&self) -> Activity {
        if self.cluster.is_some() { Activity::SlotMigration } else { Activity::MigrationStep }
    }

    /// The present state of a locked key. Without `may_wait`, a value that a snapshot reads is dumped in one step.
    pub fn cargo(&mut self, db: usize, key: &[u8], may_wait: bool, now: Now) -> Cargo {
        // Without a limit only the system can refuse the memory, and it may have it later.
        self.cargo_within((db, key), may_wait, usize::MAX, now).unwrap_or(Cargo::Busy)
    }

    /// The longest payload that MIGRATE makes.
    #[doc(hidden)]
    pub fn payload_bytes_max(&self) -> usize {
        self.whole_budget_bytes()
    }

    /// [`Engine::cargo`], or `None` if a payload that is made in one step is longer than `bytes_max`.
    #[doc(hidden)]
    pub fn cargo_within(
        &mut self,
        (db, key): (usize, &[u8]),
        may_wait: bool,
        bytes_max: usize,
        now: Now,
    ) -> Option<Cargo> {
        let key = self.keyspace.hasher().key(key);
        // A trigger may write the key again, so only the keyspace tells whether it is there.
        in_batch(self, Origin::Expiry, now, |engine| engine.expire_before_write(db, &key, now));
        self.migrations.mark(db, key.bytes, Locked::Unchanged);
        self.fetch_blocking(db, &key);
        self.background.compression.close_if_many(&mut self.keyspace);
        let database = &self.keyspace.databases[db];
        let Some(entry) = database.get(&key) else { return Some(Cargo::Missing) };
        let (version, compress) = (rdb_dialect(&self.config), self.config.rdbcompression);
        let may_be_frozen = database.snapshot_label().is_some() && matches!(entry.value(), Value::Object(_));
        match (seawall_data::flex::stored_bytes(entry) > tuned!(WHOLE_BYTES_MAX, 0..=256))
            .then(|| Dumping::begin(entry, version, compress))
        {
            Some(Some(dumping)) => Some(Cargo::Large(Box::new(dumping), entry.expiry())),
            Some(None) if may_be_frozen && may_wait => Some(Cargo::Busy),
            _ => dump::payload_within(entry.value(), version, compress, bytes_max)
                .map(|payload| Cargo::Whole(payload, entry.expiry())),
        }
    }

    /// The error if this node has become a replica during a migration.
    pub fn check_migration(&self) -> Result<(), Failure> {
        if self.is_read_only() { Err(gates::READ_ONLY) } else { Ok(()) }
    }

    /// The target has a key, so it is deleted here. False if it has changed, and must be sent again.
    pub fn note_migrated(&mut self, client: SessionHandle, db: usize, key: &[u8], now: Now) -> bool {
        if self.migrations.mark(db, key, Locked::Unchanged) == Some(Locked::Changed) {
            sometimes!("migrate: key has changed meanwhile");
            return false;
        }
        if self.remove_departed(db, key) {
            in_batch(self, Origin::Client, now, |engine| {
                engine.key_event(db, Class::Generic, "del", &engine.keyspace.hasher().key(key));
                engine.propagate_deletion(db, key);
            });
            self.note_write(client);
            sometimes!("migrate: key is deleted at the source");
        }
        self.migrations.mark(db, key, Locked::Gone);
        self.serve_waiting(now);
        true
    }

    /// Removes a key that belongs to another server now. False if it was not there.
    pub(crate) fn remove_departed(&mut self, db: usize, key: &[u8]) -> bool {
        let key = self.keyspace.hasher().key(key);
        let Some(removed) = self.keyspace.databases[db].remove(&key) else { return false };
        self.discard(removed);
        self.changes += 1;
        self.key_changed(db, &key, None);
        true
    }

    pub(crate) fn propagate_deletion(&mut self, db: usize, key: &[u8]) {
        in_own_batch(self, |engine| engine.effects.push(db, &[b"UNLINK", key]));
    }
}
