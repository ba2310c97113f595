//! Cold values for a module's state (`enable-flex`).
//!
//! A step that may wait asks for a batch of keys, and ends. The next step comes when they are hot, and they stay pinned
//! until it asks for others. Any other cold value is read while the whole node waits, and stays cold.

use std::cell::{Cell, RefCell};

use seawall_base::tuned;
use seawall_data::flex::stored_bytes;
use seawall_data::keyspace::{EntryRef, Value};
use seawall_data::types::OwnedEntry;

use super::data::Data;

const BATCH_KEYS: usize = 128;
const BATCH_BYTES: usize = 1 << 20;
/// A batch is at most this part of `maxmemory`, since many reads may have one each.
const MEMORY_DIVISOR: usize = 512;

/// The keys that the present step has asked for.
#[derive(Default)]
pub(crate) struct Wanted {
    /// Each with its database.
    pub(super) keys: RefCell<Vec<(usize, Box<[u8]>)>>,
    bytes: Cell<usize>,
}

impl Wanted {
    pub(super) fn emptied(&self) -> &Wanted {
        self.keys.take();
        self.bytes.take();
        self
    }
}

/// Owns a cold value while it is looked at.
#[derive(Default)]
pub struct ColdCopy(Option<OwnedEntry>);

#[doc(hidden)]
impl Data<'_> {
    /// The value of an entry. If that is cold, the whole node waits for the disk.
    #[inline]
    pub fn value<'c>(&self, entry: EntryRef<'c>, copy: &'c mut ColdCopy) -> Value<'c> {
        entry.plain_value().unwrap_or_else(|| self.read_blocking(entry, copy))
    }

    #[cold]
    fn read_blocking<'c>(&self, entry: EntryRef<'c>, copy: &'c mut ColdCopy) -> Value<'c> {
        copy.0 = self.keyspace.databases[self.db].read_cold(entry);
        copy.0.as_ref().map_or(entry, OwnedEntry::entry).value()
    }

    /// Whether values may be cold, and this step can end to wait for them.
    #[inline]
    pub fn may_fetch(&self) -> bool {
        self.wanted.is_some()
    }

    /// Asks that an entry be hot at the next step, even if the batch is full.
    pub fn fetch(&self, entry: EntryRef<'_>) {
        let Some(wanted) = self.wanted else { return };
        wanted.keys.borrow_mut().push((self.db, entry.key().into()));
        wanted.bytes.update(|bytes| bytes + stored_bytes(entry));
    }

    /// Whether the batch has room for keys that are needed later.
    pub fn may_fetch_ahead(&self) -> bool {
        let bytes_max =
            tuned!(BATCH_BYTES, 1..=4096).min(self.config.maxmemory_bytes as usize / MEMORY_DIVISOR);
        self.wanted.is_some_and(|it| {
            it.keys.borrow().len() < tuned!(BATCH_KEYS, 1..=8) && it.bytes.get() < bytes_max
        })
    }

    pub(crate) fn has_asked(&self) -> bool {
        self.wanted.is_some_and(|it| it.bytes.get() > 0)
    }
}
