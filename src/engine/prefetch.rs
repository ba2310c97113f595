//! Prepares requests, and has the processor fetch their keys before they run.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::Key;

use super::prepared::{CommandId, Prepared};
use super::{Engine, lookup};

impl Engine {
    /// Looks up the command, hashes the first key and prefetches its bucket.
    #[inline]
    pub fn prepare(&self, db: usize, request: Request<'_>) -> Prepared {
        self.prepare_found(self.table.find(request.arg(0)), db, request)
    }

    #[inline]
    pub(super) fn prepare_found(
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
    pub(super) fn prefetch_first(&self, db: usize, prepared: &Prepared) {
        let Some((hash, slot)) = prepared.key else { return };
        let (database, key) = (&self.keyspace.databases[db], Key { bytes: &[], hash, slot });
        if self.keyspace.hasher().is_cluster() {
            database.prefetch_table(&key)
        } else {
            database.prefetch_bucket(&key)
        }
    }

    /// Prefetches the entries of a batch of prepared requests. In a cluster, only their tables have been fetched so
    /// far, so the buckets come first.
    #[inline]
    pub fn prefetch_all(&self, db: usize, batch: &[Prepared]) {
        if self.keyspace.hasher().is_cluster() {
            for (hash, slot) in batch.iter().filter_map(|prepared| prepared.key) {
                self.keyspace.databases[db].prefetch_bucket(&Key { bytes: &[], hash, slot });
            }
        }
        batch.iter().for_each(|prepared| self.prefetch(db, prepared));
    }

    /// Prefetches the entry to which the bucket points. Call it some time after [`Engine::prepare`], when the
    /// bucket has arrived.
    #[inline]
    pub fn prefetch(&self, db: usize, prepared: &Prepared) {
        if let Some((hash, slot)) = prepared.key {
            self.keyspace.databases[db].prefetch_entry(&Key { bytes: &[], hash, slot });
        }
    }
}
