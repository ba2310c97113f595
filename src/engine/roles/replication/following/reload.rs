//! DEBUG RELOAD replaces the data by an RDB file, or adds the file's keys. DEBUG LOADAOF replaces the data by
//! an AOF.
//!
//! An RDB file is loaded beside the data, as a replica may load its primary's snapshot. An AOF consists of
//! commands, so a second engine runs them. In both cases a file that cannot be read changes nothing.

use seawall_base::time::Now;
use seawall_data::keyspace::{Database, Keyspace};

use crate::activity::Activity;
use crate::clients::access::shared::applying as users;
use crate::command::flow::Reload;
use crate::roles::regions::files as region_files;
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
        self.following.incoming = Some(self.keyspace.empty_like());
        self.states.set_incoming(Some(self.table.new_state()));
        self.begin_load(bytes, now);
    }

    /// Completes the load: the file's data and libraries take effect. Nothing is propagated to the AOF and
    /// the replicas.
    pub fn end_reload(&mut self, how: Reload, libraries: &[Vec<u8>], now: Now) -> Result<(), Failure> {
        let Some(incoming) = self.following.incoming.take() else { return Ok(()) };
        if how.keeps_data && !how.merges && self.shares_key_with(&incoming) {
            self.discard_incoming(incoming);
            return Err(TWICE);
        }
        self.lose_exactness();
        self.note_unlogged_change();
        for (db, database) in incoming.databases.into_iter().enumerate() {
            if how.keeps_data {
                self.add_all(db, database);
            } else {
                if let Some((_, cleared)) = self.clear_database(db, now) {
                    self.discard_later(cleared);
                }
                let emptied = self.keyspace.databases[db].take_over(database);
                self.discard_later(emptied);
            }
        }
        self.tracked_keys_flushed();
        if how.keeps_data {
            self.states.set_incoming(None);
            self.shared_users.give_up_load();
        } else {
            self.states.adopt_incoming();
            // Only a plain server reloads, but its file may be that of a region.
            region_files::adopt_incoming(self);
            region_files::drop_metadata(self);
            users::end_load(self);
            self.flush_libraries();
        }
        let existing = if how.keeps_data { Existing::Goes } else { Existing::Stays };
        libraries.iter().try_for_each(|library| self.load_library(library, existing).map(drop))
    }

    /// Gives up a file that cannot be read. The data stays as it was.
    pub fn fail_reload(&mut self) {
        if let Some(incoming) = self.following.incoming.take() {
            self.discard_incoming(incoming);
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
        twin.hosted = self.hosted.as_ref().map(|hosted| hosted.twin());
        twin.scripts.is_simulated = self.scripts.is_simulated;
        twin
    }

    /// Replaces the data by what a twin has loaded. Nothing is propagated to the AOF and the replicas.
    pub fn take_over(&mut self, twin: &mut Engine, now: Now) -> Result<(), Failure> {
        region_files::drop_metadata(twin);
        let loaded = std::mem::replace(&mut twin.keyspace, Keyspace::new(1, *self.keyspace.hasher()));
        self.following.incoming = Some(loaded);
        self.states.take_incoming_from(&mut twin.states);
        self.shared_users.load_from(&mut twin.shared_users);
        let libraries: Vec<Vec<u8>> =
            twin.scripts.libraries().iter().map(|(_, library)| library.text.to_vec()).collect();
        let ended = self.end_reload(Reload::default(), &libraries, now);
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
        ended
    }

    fn shares_key_with(&self, incoming: &Keyspace) -> bool {
        let hasher = self.keyspace.hasher();
        self.keyspace
            .databases
            .iter()
            .zip(&incoming.databases)
            .any(|(here, there)| keys(there).iter().any(|key| here.get(&hasher.key(key)).is_some()))
    }

    fn add_all(&mut self, db: usize, mut database: Database) {
        for key in keys(&database) {
            let key = self.keyspace.hasher().key(&key);
            let read = database.get(&key).and_then(|entry| database.read_cold(entry));
            if let Some(entry) = read.or_else(|| database.remove(&key)) {
                let old = self.keyspace.databases[db].insert_removed(&key, entry);
                self.discard(old);
                self.key_changed(db, &key, None);
            }
        }
    }

    fn discard_incoming(&mut self, incoming: Keyspace) {
        self.imports.fail_snapshot();
        self.states.set_incoming(None);
        self.shared_users.give_up_load();
        for mut database in incoming.databases {
            let cleared = database.clear();
            self.discard_later(cleared);
        }
    }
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
