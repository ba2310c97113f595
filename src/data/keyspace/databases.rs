//! All databases of a node together.

use super::database::Database;
use super::database_list::Databases;
use super::key::Hasher;
use super::snapshot::{Shown, SnapshotStep};

/// All databases of a node. They hash keys with the same secret.
pub struct Keyspace {
    /// The databases; the index is the number that SELECT takes.
    pub databases: Databases,
    hasher: Hasher,
}

impl Keyspace {
    /// Creates `databases` empty databases.
    pub fn new(databases: usize, hasher: Hasher) -> Self {
        let new = |number| if number == 0 { Database::new(hasher) } else { Database::unused(hasher) };
        Self { databases: (0..databases).map(new).collect(), hasher }
    }

    /// The hasher that makes the keys for all databases.
    #[inline]
    pub fn hasher(&self) -> &Hasher {
        &self.hasher
    }

    /// Exchanges two databases, including snapshots under way (SWAPDB). Both numbers must exist.
    pub fn swap(&mut self, a: usize, b: usize) {
        self.databases.swap(a, b);
    }

    /// Continues the point-in-time iterations of all databases, one database after the other, as
    /// [`Database::snapshot_step`] does. `sink` also gets the label of the database that an entry comes from.
    /// Returns `Done` when all iterations are done.
    pub fn snapshot_step(&mut self, buckets: usize, mut sink: impl FnMut(usize, Shown<'_>)) -> SnapshotStep {
        // The parts of one value must not be mixed with other entries, even if SWAPDB has reordered the
        // databases. So a database that is in the middle of a value goes first.
        let within = self.databases.iter().position(Database::snapshot_is_within_value);
        for database in self.databases.iter_mut().skip(within.unwrap_or_default()) {
            let label = database.snapshot_label().unwrap_or_default();
            let step = database.snapshot_step(buckets, |shown| sink(label, shown));
            if step != SnapshotStep::Done {
                return step;
            }
        }
        if within.is_some_and(|first| first > 0) { SnapshotStep::More } else { SnapshotStep::Done }
    }

    /// The number of keys in all databases.
    pub fn len(&self) -> usize {
        self.databases.iter().map(Database::len).sum()
    }

    /// The number of keys of a hash slot in all databases; 0 outside a cluster.
    #[doc(hidden)]
    pub fn slot_len(&self, slot: u16) -> usize {
        self.databases.iter().map(|database| database.slot_len(slot)).sum()
    }

    /// The hash slots that have keys, once for each database in which they have some.
    #[doc(hidden)]
    pub fn slots_with_keys(&self) -> impl Iterator<Item = u16> {
        self.databases.iter().filter(|database| !database.is_empty()).flat_map(Database::slots_with_keys)
    }

    /// Whether no database holds a key.
    pub fn is_empty(&self) -> bool {
        self.databases.iter().all(Database::is_empty)
    }

    /// Bytes allocated by all databases, by size class.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.databases.memory_bytes()
    }
}
