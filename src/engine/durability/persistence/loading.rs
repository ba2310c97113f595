//! Loads: the entries of a file, and what is known about them meanwhile.

use std::borrow::Cow;

use seawall_base::time::Now;
use seawall_data::dump::{self, Loaded};
use seawall_data::keyspace::{Entry, Key, Keyspace, NewValue, Place, Vacant};
use seawall_data::persistence::rdb::Activity;
use seawall_data::types::Object;
use seawall_data::types::stream::Stream;

use super::{LoadFigures, Loading};
use crate::changes::KeyChange;
use crate::changes::listeners::announce;
use crate::host::contract::Stage;
use crate::host::events;
use crate::{Engine, stored};

/// A loaded string of this size keeps the buffer that it has.
const UNCOPIED_BYTES_MIN: usize = 256 << 10;

impl Engine {
    /// Notes that the data loaded from now on comes from an AOF.
    pub fn begin_replay(&mut self, now: Now) {
        self.persistence.replaying = Some(now.wall.millis());
    }

    /// Notes that a load begins. The data is incomplete until it ends.
    pub fn begin_load(&mut self, total_bytes: u64, now: Now) {
        self.persistence.loading = Some(Loading { since: now, total_bytes, loaded_bytes: 0 });
        self.persistence.loaded = LoadFigures::default();
        self.persistence.saved_memory_bytes = None;
        self.fail_export("The source loads its data again");
        self.imports.begin_load();
        stored::begin_load(self);
        self.big_keys.on_load();
        events::begin_load(self);
        self.following.writers.on_load();
    }

    /// Notes the AUX field `used-mem`.
    #[doc(hidden)]
    pub fn note_saved_memory(&mut self, text: &[u8]) {
        self.persistence.saved_memory_bytes = std::str::from_utf8(text).ok().and_then(|it| it.parse().ok());
    }

    /// How far the load is, from 0 to 1. For a snapshot of unknown length it is estimated from memory, as in Redis.
    pub(crate) fn loaded_part(&self) -> Option<f64> {
        let load = self.persistence.loading?;
        if load.total_bytes > 0 {
            return Some(load.loaded_bytes as f64 / load.total_bytes as f64);
        }
        let loaded = self.following.incoming.as_ref().unwrap_or(&self.keyspace).memory_bytes() as f64;
        Some(self.persistence.saved_memory_bytes.map_or(0.0, |all| (loaded / all.max(1) as f64).min(0.9999)))
    }

    /// Notes how many bytes have been read.
    pub fn note_loaded(&mut self, bytes: u64) {
        if let Some(loading) = &mut self.persistence.loading {
            loading.loaded_bytes = bytes;
        }
    }

    /// Notes the end of a load. The data is complete, and equals what is on disk.
    pub fn end_load(&mut self, now: Now) {
        let stage = self.persistence.loading.take().map(|load| ("loading", load.since.wall));
        self.trace_work("loading", stage.as_slice(), false, now.wall);
        stored::end_load(self);
        self.hosting.end_load(Stage::Ended);
        self.persistence.replaying = None;
        self.persistence.last.changes = self.changes;
        self.persistence.last.ended = now.wall.seconds();
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
    }

    /// Notes that the load of a primary's snapshot has ended or was given up.
    pub(crate) fn end_sync_load(&mut self) {
        (self.persistence.loading, self.following.is_loading_snapshot) = (None, false);
        stored::end_load(self);
        self.hosting.end_load(Stage::Ended);
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
    }

    /// Sets the time of commands that have happened before, in Unix milliseconds. `None`: there are no more
    /// of them.
    #[inline]
    pub(crate) fn note_replay(&mut self, at_ms: Option<i64>) {
        self.persistence.replaying = at_ms;
    }

    /// The keyspace into which data is loaded.
    fn loading_keyspace(&mut self) -> &mut Keyspace {
        self.following.incoming.as_mut().unwrap_or(&mut self.keyspace)
    }

    /// Whether data is loaded beside the current data, which it replaces only when it is complete.
    #[inline]
    pub fn is_loading_beside(&self) -> bool {
        self.following.incoming.is_some()
    }

    /// Makes a database large enough for about `count` entries, if it is empty.
    pub fn expect_entries(&mut self, db: usize, count: usize) {
        if let Some(database) = self.loading_keyspace().databases.get_mut(db) {
            database.expect(count);
        }
    }

    /// Prefetches the bucket of a key that is about to be loaded.
    #[inline]
    pub fn expect_entry(&self, db: usize, name: &[u8]) -> Place {
        let key = self.keyspace.hasher().key(name);
        let keyspace = self.following.incoming.as_ref().unwrap_or(&self.keyspace);
        if let Some(database) = keyspace.databases.get(db) {
            database.prefetch_bucket(&key);
        }
        key.place()
    }

    /// Adds an entry of a file to a database. An expired one is left out. Fails if the database does not
    /// exist or already has the key.
    pub fn load_entry(
        &mut self,
        db: usize,
        key: Key<'_>,
        loaded: Loaded<'_>,
        expiry_ms: Option<i64>,
        clock: u32,
        now: Now,
    ) -> Result<(), &'static str> {
        let is_blessed = self.persistence.next_blessed.take().is_some_and(|name| name == key.bytes);
        let is_late =
            expiry_ms.is_some_and(|at_ms| at_ms < now.wall.millis()) && !self.hosting.has_read(&loaded);
        if is_late
            && (self.persistence.replaying.is_none() && !self.keeps_expired()
                || seawall_base::injected!("region-load-drops-expired"))
        {
            self.persistence.loaded.expired += 1;
            return Ok(());
        }
        let missing = match self.cluster {
            Some(_) if self.keyspace.databases.len() > 1 => {
                "the file uses more databases than cluster-databases allows"
            }
            Some(_) => {
                "the file has keys in another database than 0, which cluster mode does not allow without cluster-databases"
            }
            None => "the file uses more databases than are configured",
        };
        let database = self.loading_keyspace().databases.get_mut(db).ok_or(missing)?;
        let Entry::Vacant(vacant) = database.entry(&key) else { return Err("duplicate key") };
        let may_be_indexed = matches!(
            &loaded,
            Loaded::Object(Object::Hash(_) | Object::Set(_) | Object::Stream(_) | Object::Module(_))
        );
        insert(vacant, loaded, expiry_ms, clock);
        if may_be_indexed {
            database.note_fields(&key);
        }
        if is_blessed {
            database.set_blessed(&key, true);
        }
        if let Some(value) = may_be_indexed.then(|| database.get(&key)?.hot_value()).flatten() {
            let format = dump::Format::of(value, dump::VERSION_MIN);
            self.replication.serving.newer_keys.note(format, key.bytes);
        }
        announce(self, KeyChange::Loaded { db, key: &key });
        self.persistence.loaded.keys += 1;
        self.settle_garbage(true);
        Ok(())
    }

    /// Sets when a consumer of a loaded stream was last active.
    pub fn load_activity(&mut self, db: usize, activity: &Activity) {
        let key = self.keyspace.hasher().key(&activity.key);
        let Some(database) = self.loading_keyspace().databases.get_mut(db) else { return };
        let Entry::Occupied(mut occupied) = database.entry(&key) else { return };
        if occupied.entry().is_cold() {
            return;
        }
        occupied.edit(|stream: &mut Stream| {
            let Some(mut group) = stream.edit_group(&activity.group) else { return };
            if let Some(consumer) = group.find_consumer(&activity.consumer) {
                group.consumer_mut(consumer).active_ms = activity.active_ms;
            }
        });
    }
}

/// Inserts a loaded value for a key that does not exist.
pub fn insert(vacant: Vacant<'_>, loaded: Loaded<'_>, expiry_ms: Option<i64>, clock: u32) {
    let text;
    let value = match loaded {
        Loaded::Int(number) => NewValue::Int(number),
        Loaded::Object(object) => NewValue::Object(object),
        Loaded::Text(Cow::Owned(large)) if large.len() >= UNCOPIED_BYTES_MIN => NewValue::Heap(large),
        Loaded::Text(loaded) => {
            text = loaded;
            NewValue::Bytes(&text)
        }
    };
    vacant.insert(value, expiry_ms, clock);
}
