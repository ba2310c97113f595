//! What a module's state may read.

use seawall_base::time::Monotonic;
use seawall_config::Config;
use seawall_data::keyspace::{EntryRef, HashKey, Keyspace, hash_slot};

use super::cold::Wanted;
use crate::roles::routes::Routes;
use crate::roles::transfer::state::Hidden;

/// The database of a state, the time and the parameters. Nothing counts as an access, and expired keys are still there.
#[derive(Clone, Copy)]
pub struct Data<'a> {
    pub(super) keyspace: &'a Keyspace,
    pub(super) db: usize,
    pub(super) config: &'a Config,
    pub(super) hidden: Hidden<'a>,
    pub(super) routes: Option<Routes<'a>>,
    pub(super) now_ms: i64,
    pub(super) monotonic: Monotonic,
    pub(super) room: Room,
    /// Present if the step may wait for cold values.
    pub(super) wanted: Option<&'a Wanted>,
}

impl<'a> Data<'a> {
    pub(crate) fn of_database(self, db: usize) -> Data<'a> {
        Data { db, ..self }
    }

    /// The number of the database.
    pub fn db_index(&self) -> usize {
        self.db
    }

    /// The entry of a key. It may be cold, so only `Data::value` gives its value.
    #[inline]
    pub fn get(&self, key: &[u8]) -> Option<EntryRef<'a>> {
        self.keyspace.databases[self.db].get(&self.keyspace.hasher().key(key))
    }

    /// Shows the entries of a bucket, and returns the next cursor. A walk begins and ends with 0. It shows each key that is
    /// there throughout at least once.
    pub fn scan(&self, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        self.keyspace.databases[self.db].scan(cursor, each)
    }

    /// The number of keys.
    pub fn key_count(&self) -> usize {
        self.keyspace.databases[self.db].len()
    }

    /// Unix time. A key or field whose expiry is less has expired.
    pub fn now_ms(&self) -> i64 {
        self.now_ms
    }

    /// The time for timeouts. It stands still within a transaction or a script.
    pub fn monotonic(&self) -> Monotonic {
        self.monotonic
    }

    /// Whether any key may be [hidden](Data::is_hidden).
    pub fn hides_keys(&self) -> bool {
        self.hidden.is_any()
    }

    /// Whether a key is in a hash slot that is being imported, or has been handed off.
    pub fn is_hidden(&self, key: &[u8]) -> bool {
        self.hides_keys() && self.hidden.contains(hash_slot(key))
    }

    /// The slots whose keys are hidden.
    pub fn hidden_slots(&self) -> Vec<u16> {
        self.hidden.slots().iter().flat_map(|slots| slots.iter()).collect()
    }

    /// [`Data::scan`] for one hash slot.
    pub fn scan_slot(&self, slot: u16, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        self.keyspace.databases[self.db].scan_slot(slot, cursor, each)
    }

    /// Whether a key belongs into this node's answer: its slot is the shard's, or is being moved here.
    pub fn serves(&self, key: &[u8]) -> bool {
        self.routes.is_none_or(|routes| routes.serves(hash_slot(key)))
    }

    /// Whether this node still has keys of hash slots that another node has taken.
    pub fn has_foreign_keys(&self) -> bool {
        let has_keys = |slot| self.keyspace.databases[self.db].slot_len(slot) > 0;
        let Some((routes, cluster)) = self.routes.zip(self.routes.and_then(Routes::bus)) else {
            return false;
        };
        cluster.lost.iter().any(|slot| has_keys(slot) && !routes.serves(slot) && !self.hidden.contains(slot))
    }

    /// Whether MIGRATE may be moving keys to or from this node.
    pub fn is_moving_slots(&self) -> bool {
        self.routes.is_some_and(Routes::has_open_slots)
    }

    /// Whether this node's keys are part of an answer for all shards. Those of a replica are not: its primary is asked.
    pub fn has_own_part(&self) -> bool {
        self.routes.is_none_or(Routes::is_primary)
    }

    /// Whether the node is part of a cluster.
    pub fn is_in_cluster(&self) -> bool {
        self.routes.is_some()
    }

    /// Whether the state may grow by work that can wait.
    pub fn room(&self) -> Room {
        self.room
    }

    /// The parameters in force.
    pub fn config(&self) -> &'a Config {
        self.config
    }

    /// The server's secret, for hash tables over names that users choose.
    pub fn hash_key(&self) -> HashKey {
        self.keyspace.hasher().hash_key()
    }
}

/// What the memory allows when a step begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Room {
    /// The state may grow.
    Free,
    /// Growth evicts keys, so work that frees memory goes first.
    Tight,
    /// Values are being spilled. Work in the background waits for that.
    Spilling,
    /// Growth would make writes fail, or take the process too far beyond `maxmemory`.
    Full,
}
