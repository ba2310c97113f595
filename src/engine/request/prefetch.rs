//! Prepares requests, and has the processor fetch their keys before they run.

use seawall_base::protocol::request::{Batch, Request};
use seawall_data::keyspace::{Database, Hasher, Key, Unhashed};

use super::lookup;
use super::prepared::{CommandId, Prepared};
use crate::Engine;

impl Engine {
    /// Looks up the command, hashes the first key and prefetches its bucket.
    pub fn prepare(&self, db: usize, request: Request<'_>) -> Prepared {
        self.prepare_found(self.table.find(request.arg(0)), db, request)
    }

    /// [`Engine::prepare`] for a request that runs at once, so that a prefetch would be of no use.
    #[inline(always)]
    pub(crate) fn prepare_at_once(&self, request: Request<'_>) -> Prepared {
        let name = request.name();
        let found = if self.is_applying() { self.table.find_original(name) } else { self.table.find(name) };
        found.map_or_else(Prepared::default, |id| {
            lookup::prepare(&self.table, self.keyspace.hasher(), id, request)
        })
    }

    /// [`Engine::prepare`] for all requests of a batch, into `prepared`. It also prefetches their entries.
    pub fn prepare_all(&self, db: usize, batch: &Batch, input: &[u8], prepared: &mut Vec<Prepared>) {
        self.prepare_all_found(|name| self.table.find(name), db, (batch, batch.len(), input), prepared);
    }

    /// [`Engine::prepare_all`] for the first requests of a batch, whose commands `find` looks up.
    #[inline(always)]
    pub(crate) fn prepare_all_found(
        &self,
        find: impl Fn(&[u8]) -> Option<CommandId>,
        db: usize,
        (batch, count, input): (&Batch, usize, &[u8]),
        prepared: &mut Vec<Prepared>,
    ) {
        prepared.clear();
        prepared.reserve(count);
        let (database, hasher) = (&self.keyspace.databases[db], self.keyspace.hasher());
        let mut keys = Unhashed::default();
        for index in 0..count {
            let request = batch.request(index, input);
            let found = find(request.name()).map(|id| lookup::resolve(&self.table, id, &request));
            prepared.push(Prepared { command: found.map(|(id, _)| id), key: None });
            if let Some((_, Some(key))) = found {
                keys.push(index, key, hasher, |index, key| {
                    note_key(&mut prepared[index], &key, database, hasher)
                });
            }
        }
        keys.finish(hasher, |index, key| note_key(&mut prepared[index], &key, database, hasher));
        if count > 1 {
            self.prefetch_all(db, prepared);
            self.prefetch_elements(db, batch, input, prepared);
        }
    }

    #[inline]
    pub(crate) fn prepare_found(
        &self,
        found: Option<CommandId>,
        db: usize,
        request: Request<'_>,
    ) -> Prepared {
        let Some(id) = found else { return Prepared::default() };
        let prepared = lookup::prepare(&self.table, self.keyspace.hasher(), id, request);
        self.prefetch_first(db, &prepared);
        prepared
    }

    /// Prefetches the bucket of a request's first key, or in a cluster its table.
    #[inline(always)]
    pub(crate) fn prefetch_first(&self, db: usize, prepared: &Prepared) {
        let Some((hash, slot)) = prepared.key else { return };
        prefetch_first(&self.keyspace.databases[db], self.keyspace.hasher(), &Key { bytes: &[], hash, slot });
    }

    /// Prefetches the entries of a batch of prepared requests. In a cluster, only their tables have been fetched so
    /// far, so the buckets come first.
    pub fn prefetch_all(&self, db: usize, batch: &[Prepared]) {
        let database = &self.keyspace.databases[db];
        let keys = || batch.iter().filter_map(|it| it.key).map(|(hash, slot)| Key { bytes: &[], hash, slot });
        if self.keyspace.hasher().is_cluster() {
            keys().for_each(|key| database.prefetch_bucket(&key));
        }
        database.prefetch_entries(keys());
        database.prefetch_values(keys());
    }
}

#[inline(always)]
fn prefetch_first(database: &Database, hasher: &Hasher, key: &Key<'_>) {
    if hasher.is_cluster() { database.prefetch_table(key) } else { database.prefetch_bucket(key) }
}

#[inline(always)]
fn note_key(prepared: &mut Prepared, key: &Key<'_>, database: &Database, hasher: &Hasher) {
    prepared.key = Some((key.hash, key.slot));
    prefetch_first(database, hasher, key);
}
