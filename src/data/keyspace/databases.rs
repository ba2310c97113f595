//! All databases of a node together.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::cold_snapshot::ColdSnapshot;
use super::database::Database;
use super::database_list::Databases;
use super::key::Hasher;
use super::snapshot::{Shown, SnapshotStep};
use crate::flex::Store;

/// All databases of a node. They hash keys with the same secret.
pub struct Keyspace {
    /// The databases; the index is the number that SELECT takes.
    pub databases: Databases,
    hasher: Hasher,
    /// Present if values may be cold.
    cold: Option<Box<ColdSnapshot>>,
}

impl Keyspace {
    /// Creates `databases` empty databases.
    pub fn new(databases: usize, hasher: Hasher) -> Self {
        let new = |number| if number == 0 { Database::new(hasher) } else { Database::unused(hasher) };
        Self { databases: (0..databases).map(new).collect(), hasher, cold: None }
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
        self.cold.iter_mut().for_each(|cold| cold.waits = false);
        if let Some(cold) = self.cold.as_mut().filter(|_| within.is_none())
            && cold.step((&mut self.databases, &self.hasher), buckets, &mut sink)
        {
            return SnapshotStep::More;
        }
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

#[doc(hidden)]
impl Keyspace {
    /// [`Keyspace::snapshot_step`]. `sink` also learns whether the key that begins was blessed when the iteration began.
    pub fn snapshot_step_with_blessings(
        &mut self,
        buckets: usize,
        mut sink: impl FnMut(usize, Shown<'_>, bool),
    ) -> SnapshotStep {
        let blessed: BTreeMap<_, _> = self.databases.iter().filter_map(Database::snapshot_blessed).collect();
        self.snapshot_step(buckets, |label, shown| {
            let is_blessed = blessed.get(&label).is_some_and(|keys| match shown {
                Shown::Whole(entry) => keys.contains(entry.key()),
                Shown::Begin(begun) => keys.contains(begun.key),
                Shown::Part(_) => false,
            });
            sink(label, shown, is_blessed);
        })
    }

    /// The number of blessed keys in all databases.
    pub fn blessed_len(&self) -> usize {
        self.databases.iter().map(Database::blessed_len).sum()
    }

    /// Lets values be spilled to this file.
    pub fn attach(&mut self, store: &Rc<Store>) {
        (0..).zip(&mut self.databases).for_each(|(id, database)| database.attach(store.clone(), id));
        self.cold = Some(Box::new(ColdSnapshot::new(store.clone())));
    }

    /// As many empty databases, with the same hasher and the same file.
    pub fn empty_like(&self) -> Keyspace {
        let mut empty = Keyspace::new(self.databases.len(), self.hasher);
        self.databases[0].tier().into_iter().for_each(|tier| empty.attach(&tier.store));
        empty
    }

    /// The iterations that have just begun are for all keys, so it pays to read the whole file.
    pub fn read_in_order(&mut self) {
        self.cold.iter_mut().for_each(|cold| cold.read_in_order());
    }

    pub(super) fn is_read_in_order(&self) -> bool {
        self.cold.as_ref().is_some_and(|cold| cold.is_reading_in_order())
    }

    /// Whether the snapshot under way can only be aborted, since values cannot be read.
    pub fn has_failed_snapshot(&mut self) -> bool {
        self.snapshot_waits()
            && self.databases.iter_mut().filter_map(Database::snapshot_mut).any(|it| it.has_failed())
    }

    /// Whether the last step of a snapshot could do nothing until a read ends.
    pub fn snapshot_waits(&self) -> bool {
        self.cold.as_ref().is_some_and(|cold| cold.waits)
    }
}
