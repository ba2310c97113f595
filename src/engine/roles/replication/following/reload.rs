//! DEBUG RELOAD replaces the data by an RDB file, or adds the file's keys. DEBUG LOADAOF replaces the data by
//! an AOF.
//!
//! An RDB file is loaded beside the data, as a replica may load its primary's snapshot. An AOF consists of
//! commands, so a second engine runs them. In both cases a file that cannot be read changes nothing.

use seawall_base::time::Now;
use seawall_data::keyspace::{Database, Keyspace};

use crate::activity::Activity;
use crate::command::flow::Reload;
use crate::roles::regions::files::drop_metadata;
use crate::stored::{self, Incoming};
use crate::{Engine, Existing, Failure};

const TWICE: Failure = Failure::fixed("ERR Error trying to load the RDB dump: a key already exists");

impl Engine {
    /// Whether the data must not be replaced now, since a script or a DEBUG RELOAD is using it.
    pub fn is_data_in_use(&self) -> bool {
        !self.may_run_since_tick(Activity::ApplyingLog)
    }

    /// Begins to load a file of `bytes` bytes beside the data. Clients see neither until
    /// [`Engine::end_reload`].
    pub fn begin_reload(&mut self, bytes: u64, now: Now) {
        self.following.serves_meanwhile = false;
        stored::begin_beside(self);
        self.begin_load(bytes, now);
    }

    /// Completes the load: the file's data and libraries take effect. Nothing is propagated to the AOF and
    /// the replicas.
    pub fn end_reload(&mut self, how: Reload, libraries: &[Vec<u8>], now: Now) -> Result<(), Failure> {
        let Some(keyspace) = &self.following.incoming else { return Ok(()) };
        if how.keeps_data && !how.merges && share_a_key(&self.keyspace, keyspace) {
            self.fail_reload();
            return Err(TWICE);
        }
        let databases = self.following.incoming.take().into_iter().flat_map(|it| it.databases).collect();
        let incoming = Incoming { databases, libraries: libraries.to_vec() };
        if how.keeps_data { self.add_to_data(incoming) } else { self.replace_data(incoming, now) }
    }

    fn replace_data(&mut self, incoming: Incoming, now: Now) -> Result<(), Failure> {
        self.lose_exactness();
        self.note_unlogged_change();
        stored::clear(self, now);
        self.tracked_keys_flushed();
        let adopted = stored::adopt(self, incoming);
        // Only a plain server reloads, but its file may be that of a region.
        drop_metadata(self);
        stored::end_load(self);
        adopted
    }

    /// NOFLUSH adds the keys and the libraries of the file, as in Redis. All else in the file is dropped.
    fn add_to_data(&mut self, Incoming { databases, libraries }: Incoming) -> Result<(), Failure> {
        self.lose_exactness();
        self.note_unlogged_change();
        for (db, database) in databases.into_iter().enumerate() {
            self.add_all(db, database);
        }
        self.tracked_keys_flushed();
        stored::give_up(self);
        libraries.iter().try_for_each(|library| self.load_library(library, Existing::Goes).map(drop))
    }

    /// Gives up a file that cannot be read. The data stays as it was.
    pub fn fail_reload(&mut self) {
        if self.is_loading_beside() {
            self.imports.fail_snapshot();
            stored::give_up(self);
        }
    }

    /// An engine with the same configuration but without data, to load an AOF.
    pub fn empty_twin(&mut self) -> Engine {
        let mut config = self.config.clone();
        // The renamed commands are in the table already.
        config.renames.clear();
        // Only at a start may an incomplete end of the AOF be cut off.
        config.aof_load_truncated = false;
        let mut twin = Engine::new(config, self.table.clone(), self.identity.clone(), self.random());
        twin.keyspace = Keyspace::new(self.keyspace.databases.len(), *self.keyspace.hasher());
        twin.stopwatch = self.stopwatch;
        twin.debug = self.debug;
        twin.background.names.twins = self.background.names.twins.clone();
        twin.background.compression = self.background.compression.twin();
        twin.hosting = self.hosting.twin();
        twin.scripts.is_simulated = self.scripts.is_simulated;
        twin
    }

    /// Replaces the data by what a twin has loaded. Nothing is propagated to the AOF and the replicas.
    pub fn take_over(&mut self, twin: &mut Engine, now: Now) -> Result<(), Failure> {
        // This also gives the keys the changes of a merge that has not reached them yet.
        drop_metadata(twin);
        let incoming = stored::take_from_twin(self, twin);
        let replaced = self.replace_data(incoming, now);
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
        replaced
    }

    fn add_all(&mut self, db: usize, mut database: Database) {
        for key in keys(&database) {
            let key = self.keyspace.hasher().key(&key);
            let read = database.get(&key).and_then(|entry| database.read_cold(entry));
            let is_blessed = database.is_blessed(key.bytes);
            if let Some(entry) = read.or_else(|| database.remove(&key)) {
                let old = self.keyspace.databases[db].insert_removed(&key, entry);
                self.keyspace.databases[db].set_blessed(&key, is_blessed);
                self.discard(old);
                self.key_changed(db, &key, None);
            }
        }
    }
}

fn share_a_key(present: &Keyspace, loaded: &Keyspace) -> bool {
    let hasher = present.hasher();
    let mut pairs = present.databases.iter().zip(&loaded.databases);
    pairs.any(|(here, there)| keys(there).iter().any(|key| here.get(&hasher.key(key)).is_some()))
}

fn keys(database: &Database) -> Vec<Vec<u8>> {
    let (mut keys, mut cursor) = (Vec::with_capacity(database.len()), 0);
    loop {
        cursor = database.scan(cursor, |entry| keys.push(entry.key().to_vec()));
        if cursor == 0 {
            return keys;
        }
    }
}
