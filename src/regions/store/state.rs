//! All that a server of a region keeps beside its keys: the cells, the version vector, and the backlog for peers.

use std::rc::Rc;

use seawall_data::keyspace::{Cleared, Database, Key, Keyspace, Removed};

use super::head::Head;
use super::spool::Spool;
use super::tables::{HEADS, STAGED, TOMBSTONES, Tables};
use crate::backlog::Backlog;
use crate::format::codec::Dot;
use crate::format::kind::PartKind;
use crate::vector::Vector;

/// A change of many keys that the vector covers already. Each key gets it when it is used, or in the background.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pending {
    /// The staged operations have been committed.
    Merge,
    /// A key without a head has this dot.
    Adoption(Dot),
}

/// The metadata of all keys of one server.
pub struct Store {
    /// For each writer, the time of its last batch that this server has applied.
    pub vector: Vector,
    /// The last batches, from which peers resume without a merge.
    pub backlog: Backlog,
    /// How often an arriving value has met a different concurrent one, or one of another type, since the data were
    /// loaded.
    pub conflicts: u64,
    pub(super) tables: Tables,
    /// Present while a merge or an adoption has not reached all keys.
    pub(super) pending: Option<Pending>,
    /// The database and the cursor at which the search for pending keys goes on.
    pub(super) pending_cursor: (usize, u64),
    /// The keys that have got a slice of their staged items in the last step, each with its database.
    pub(super) sliced: Vec<(usize, Vec<u8>)>,
    /// The cursor of SCAN at which the collection of tombstones goes on.
    pub(super) tombstone_cursor: u64,
    /// The number of parts of a merge that has not been committed.
    pub(crate) staged_parts: u64,
    /// The file that has staged operations of the present merge, and the one that a snapshot still has to copy.
    pub(super) spool: Option<Rc<Spool>>,
    pub(super) saved_spool: Option<Rc<Spool>>,
    /// The head of the key that is being changed. It is kept for its allocations.
    pub(super) head: Head,
    /// Room to encode heads and cells. It is kept for its allocation.
    pub(super) scratch: Vec<u8>,
}

impl Store {
    /// Empty metadata for as many databases as the keyspace has.
    pub fn new(keyspace: &Keyspace) -> Store {
        Store {
            vector: Vector::default(),
            backlog: Backlog::default(),
            conflicts: 0,
            tables: Tables::new(keyspace.databases.len(), *keyspace.hasher()),
            pending: None,
            pending_cursor: (0, 0),
            sliced: Vec::new(),
            tombstone_cursor: 0,
            staged_parts: 0,
            spool: None,
            saved_spool: None,
            head: Head::default(),
            scratch: Vec::new(),
        }
    }

    /// The number of databases of the keyspace.
    pub(super) fn databases(&self) -> usize {
        self.tables.all.databases.len() - HEADS
    }

    /// The memory of the cells, without that of the backlog.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.tables.all.memory_bytes() + self.tables.definitions.memory_bytes()
    }

    /// Whether a merge or an adoption has not reached all keys yet.
    #[inline]
    pub fn has_pending_keys(&self) -> bool {
        self.pending.is_some()
    }

    /// Whether a committed merge has not reached all keys yet. The real values alone are then no state that a client
    /// could have seen, so they must not be used without the metadata.
    pub fn has_pending_merge(&self) -> bool {
        self.pending == Some(Pending::Merge)
    }

    /// Whether parts of a merge have arrived, and have been neither committed nor dropped.
    pub fn has_staged_parts(&self) -> bool {
        self.staged_parts > 0
    }

    /// The number of keys that a merge has staged or not yet updated, and of those that wait for their adoption. The
    /// latter are the keys without a head.
    pub fn pending_keys(&self, keyspace: &Keyspace) -> usize {
        let heads = self.tables.all.databases.iter().skip(HEADS).map(Database::len).sum();
        self.tables.all.databases[STAGED].len() + keyspace.len().saturating_sub(heads)
    }

    /// The number of elements with resets, and of absent keys with a TTL.
    pub fn tombstones(&self) -> usize {
        self.tables.all.databases[TOMBSTONES].len()
    }

    /// A time, in Unix microseconds, before which the key has no cell. A peer that was sent nothing as late cannot know
    /// the key, and so cannot have extended its TTL. 0 for a key without cells.
    pub fn earliest_time(&mut self, db: usize, key: &Key<'_>) -> u64 {
        self.head.load(self.tables.bytes(HEADS + db, key), &self.tables.numbers, || None);
        let of_ttls = self.head.ttls.iter().map(|(dot, _)| dot.time);
        self.head.parts.iter().map(|part| part.earliest_time).chain(of_ttls).min().unwrap_or(0)
    }

    /// Covers each batch that may have extended the TTL of a key here.
    pub(crate) fn extensions(&self) -> &Vector {
        &self.tables.extensions
    }

    /// The type that the cells of a key show.
    #[doc(hidden)]
    pub fn shown_kind(&self, keyspace: &Keyspace, db: usize, key: &Key<'_>) -> Option<PartKind> {
        self.tables.head(&keyspace.databases[db], db, key).shown
    }

    /// The tables, for defragmentation, which changes no content.
    pub fn tables_mut(&mut self) -> &mut Keyspace {
        &mut self.tables.all
    }

    /// The next large value that was removed from the tables. The caller frees it in slices.
    #[inline]
    pub fn take_garbage(&mut self) -> Option<Removed> {
        self.tables.garbage.pop()
    }

    /// The contents of all tables, to be freed in slices.
    pub fn into_garbage(self) -> impl Iterator<Item = Cleared> {
        self.tables.all.databases.into_iter().filter(|it| !it.is_empty()).map(|mut table| table.clear())
    }
}
