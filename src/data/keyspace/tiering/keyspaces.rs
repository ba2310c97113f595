//! The databases that have values in the file.

use crate::flex::Extent;
use crate::flex::extent::Owner;
use crate::keyspace::database::Database;
use crate::keyspace::databases::Keyspace;
use crate::keyspace::key::Key;
use crate::keyspace::tier::Backing;

/// The node's data, and those that are being loaded beside them. Both use the same IDs for their databases.
pub struct Keyspaces<'a> {
    /// What clients see.
    pub live: &'a mut Keyspace,
    /// What will replace that.
    pub incoming: Option<&'a mut Keyspace>,
}

impl Keyspaces<'_> {
    /// The databases of both have one numbering here.
    pub(super) fn get(&mut self, number: usize) -> Option<&mut Database> {
        match number.checked_sub(self.live.databases.len()) {
            None => Some(&mut self.live.databases[number]),
            Some(at) => {
                self.incoming.as_mut().filter(|it| at < it.databases.len()).map(|it| &mut it.databases[at])
            }
        }
    }

    pub(super) fn find(&mut self, owner: Owner, is_it: impl Fn(&Database) -> bool) -> Option<&mut Database> {
        [Some(&mut *self.live), self.incoming.as_deref_mut()].into_iter().flatten().find_map(|keyspace| {
            let number =
                keyspace.databases.number_of(owner.database).filter(|it| is_it(&keyspace.databases[*it]))?;
            Some(&mut keyspace.databases[number])
        })
    }

    /// The database in which a cold entry has this record.
    pub(super) fn with_cold(&mut self, owner: Owner, extent: Extent) -> Option<&mut Database> {
        self.find(owner, |database| database.cold_entry(owner, extent).is_some())
    }

    /// The database in which a hot value still has this backing.
    pub(super) fn with_backing(&mut self, owner: Owner, backing: Backing) -> Option<&mut Database> {
        self.find(owner, |database| database.tier().and_then(|it| it.backing(owner.hash)) == Some(backing))
    }
}

/// So many entries are prefetched together.
pub(super) const KEYS_AHEAD: usize = 16;

/// Has the processor fetch the entries for the first of these hashes and hash slots.
pub(super) fn prefetch(database: &Database, places: impl Iterator<Item = (u64, u16)> + Clone) {
    let keys = places.take(KEYS_AHEAD).map(|(hash, slot)| Key { bytes: &[], hash, slot });
    keys.clone().for_each(|key| database.prefetch_bucket(&key));
    database.prefetch_entries(keys);
}
