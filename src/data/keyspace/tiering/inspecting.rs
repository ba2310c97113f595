//! Reads a cold value in the background without making it hot.

use crate::flex::Store;
use crate::flex::reading::{Progress, Reader, Reading};
use crate::keyspace::cold_copies::Attributes;
use crate::keyspace::database::Database;
use crate::keyspace::key::Key;
use crate::types::{EntryRef, OwnedEntry};

/// A cold entry as it was when this was made. Its record stays in the file for as long as this exists.
pub struct Inspection {
    reading: Reading,
    attributes: Attributes,
    has_ended: bool,
    entry: Option<OwnedEntry>,
}

impl Inspection {
    /// `None` unless the key is cold.
    pub fn begin(store: &Store, database: &Database, key: &Key<'_>) -> Option<Inspection> {
        let attributes = Attributes::of(database.get(key)?);
        let reading = Reading::begin(store, database.cold_record(key)?, Reader::Request);
        Some(Inspection { reading, attributes, has_ended: false, entry: None })
    }

    /// True if it has done some work.
    pub fn step(&mut self, store: &Store) -> bool {
        match (!self.has_ended).then(|| self.reading.step(store)) {
            None | Some(Progress::Waiting) => return false,
            Some(Progress::Working) => {}
            Some(Progress::Lost) => self.has_ended = true,
            Some(Progress::Done(entry)) => {
                (self.entry, self.has_ended) = (Some(self.attributes.give_to(entry)), true)
            }
        }
        true
    }

    /// Whether the value is read or lost.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// The size of the record.
    pub fn bytes(&self) -> usize {
        self.reading.record.extent.bytes()
    }

    /// The entry, once it is read.
    pub fn entry(&self) -> Option<EntryRef<'_>> {
        self.entry.as_ref().map(OwnedEntry::entry)
    }

    /// Whether this key still has the value and the expiry that were read.
    pub fn is_of(&self, database: &Database, key: &Key<'_>) -> bool {
        let record = &self.reading.record;
        record.owner.hash == key.hash
            && database.cold_record(key).is_some_and(|it| it.extent == record.extent)
            && database.get(key).map(|it| it.expiry()) == self.entry().map(|it| it.expiry())
    }
}

impl std::fmt::Debug for Inspection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.reading.record.extent.fmt(f)
    }
}
