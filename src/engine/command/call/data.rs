//! What handlers may know of the keyspace and the effects beyond single keys.

use std::collections::BTreeMap;

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::{Database, HashKey, Key, Removed, Value};

use crate::Call;
use crate::Failure;
use crate::command::Flag;
use crate::durability::effects::Reader;

#[doc(hidden)]
impl<'a> Call<'a> {
    /// The selected database, for reading keys that have been looked up already. No rule for expiry applies.
    #[inline]
    pub fn database(&self) -> &Database {
        &self.engine.keyspace.databases[self.db]
    }

    /// [`Call::database`] for a handler that replies while it reads.
    #[inline]
    pub fn database_and_reply(&mut self) -> (&Database, &mut Reply<'a>) {
        (&self.engine.keyspace.databases[self.db], &mut self.reply)
    }

    /// Call it before a handler holds the values of many keys at once. Each compressed one gets a plain copy then, so this
    /// fails unless the budget has room for them all.
    pub fn check_room_to_decompress<'k>(&self, keys: impl Iterator<Item = Key<'k>>) -> Result<(), Failure> {
        if !self.engine.background.compression.has_values() {
            return Ok(());
        }
        let compressed =
            keys.filter_map(|key| self.database().get(&key)).filter(|entry| entry.is_compressed());
        let sizes = BTreeMap::from_iter(compressed.map(|entry| (entry.key(), entry.plain_memory_bytes())));
        self.check_budget(sizes.values().sum())
    }

    /// Whether the command is declared as a write.
    pub fn is_write(&self) -> bool {
        self.engine.table.row(self.command).has(Flag::Write)
    }

    pub fn database_count(&self) -> usize {
        self.engine.keyspace.databases.len()
    }

    /// The server's secret, for hash tables over names that users choose.
    #[inline]
    pub fn hash_key(&self) -> HashKey {
        self.engine.keyspace.hasher().hash_key()
    }

    /// Puts an entry under a key of any database, and returns the one that was there. [`Call::changed_in`] must follow.
    pub fn insert_in(&mut self, db: usize, key: &Key<'_>, entry: Removed) -> Option<Removed> {
        self.engine.keyspace.databases[db].insert_removed(key, entry)
    }

    /// Whether what is propagated goes into a replication stream.
    pub fn has_replication_stream(&self) -> bool {
        self.engine.effects.readers().replicas
    }

    /// The bytes of effects that the AOF or the replicas have not taken yet.
    pub fn pending_effect_bytes(&self) -> usize {
        let effects = &self.engine.effects;
        effects.pending_bytes(Reader::Log).max(effects.pending_bytes(Reader::Replicas))
    }

    /// Propagates the bytes that a key has now instead of the request, or its deletion if it has none.
    pub fn propagate_bytes_of(&mut self, key: &Key<'_>) {
        let (engine, db) = (&mut *self.engine, self.db);
        match engine.keyspace.databases[db].get(key).map(|entry| entry.value()) {
            Some(Value::Bytes(bytes)) => engine.effects.push(db, &[b"SET", key.bytes, bytes]),
            _ => engine.effects.push(db, &[b"DEL", key.bytes]),
        }
        self.propagate_nothing();
    }
}
