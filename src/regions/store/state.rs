//! All that a server of a region keeps beside its keys.

use seawall_data::keyspace::{Cleared, Database, Key, Keyspace, Removed};

use super::head::Head;
use super::tables::{HEADS, STAGED, TOMBSTONES, Tables};
use crate::backlog::Backlog;
use crate::format::codec::Dot;
use crate::vector::Vector;

/// A change of many keys that the vector covers already. Each key gets it when it is used, or in the background.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pending {
    /// The staged operations have been committed.
    Merge,
    /// A key without a head has this dot.
    Adoption(Dot),
}

pub struct Store {
    pub vector: Vector,
    pub backlog: Backlog,
    /// How many values have lost to a different one, since the data were loaded.
    pub conflicts: u64,
    pub(super) tables: Tables,
    pub(super) pending: Option<Pending>,
    /// The database and the cursor at which the search for pending keys goes on.
    pub(super) pending_cursor: (usize, u64),
    pub(super) tombstone_cursor: u64,
    /// The number of parts of a merge that has not been committed.
    pub(crate) staged_parts: u64,
    /// The head of the key that is being changed, and room to encode it. They are kept for their allocations.
    pub(super) head: Head,
    pub(super) scratch: Vec<u8>,
}

impl Store {
    pub fn new(keyspace: &Keyspace) -> Store {
        Store {
            vector: Vector::default(),
            backlog: Backlog::default(),
            conflicts: 0,
            tables: Tables::new(keyspace.databases.len(), *keyspace.hasher()),
            pending: None,
            pending_cursor: (0, 0),
            tombstone_cursor: 0,
            staged_parts: 0,
            head: Head::default(),
            scratch: Vec::new(),
        }
    }

    pub(super) fn databases(&self) -> usize {
        self.tables.all.databases.len() - HEADS
    }

    /// Without the backlog.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.tables.all.memory_bytes()
    }

    #[inline]
    pub fn has_pending_keys(&self) -> bool {
        self.pending.is_some()
    }

    /// Whether the values alone are no state that clients could have seen.
    pub fn has_pending_merge(&self) -> bool {
        self.pending == Some(Pending::Merge)
    }

    pub fn has_staged_parts(&self) -> bool {
        self.staged_parts > 0
    }

    /// The keys that a merge has staged or not yet updated, and those that wait for their adoption.
    pub fn pending_keys(&self, keyspace: &Keyspace) -> usize {
        let heads = self.tables.all.databases.iter().skip(HEADS).map(Database::len).sum();
        self.tables.all.databases[STAGED].len() + keyspace.len().saturating_sub(heads)
    }

    pub fn tombstones(&self) -> usize {
        self.tables.all.databases[TOMBSTONES].len()
    }

    /// No cell of the key is from before this time.
    pub fn earliest_time(&mut self, db: usize, key: &Key<'_>) -> u64 {
        self.head.load(self.tables.bytes(HEADS + db, key));
        let of_ttls = self.head.ttls.iter().map(|(dot, _)| dot.time);
        self.head.parts.iter().map(|part| part.earliest_time).chain(of_ttls).min().unwrap_or(0)
    }

    /// For defragmentation, which changes no content.
    pub fn tables_mut(&mut self) -> &mut Keyspace {
        &mut self.tables.all
    }

    #[inline]
    pub fn take_garbage(&mut self) -> Option<Removed> {
        self.tables.garbage.pop()
    }

    /// Its contents, to be freed in slices.
    pub fn into_garbage(self) -> impl Iterator<Item = Cleared> {
        self.tables.all.databases.into_iter().filter(|it| !it.is_empty()).map(|mut table| table.clear())
    }
}
