//! Cold values for a module's state (`enable-flex`).
//!
//! A step that may wait asks for a batch of keys, and ends. The next step comes when they are hot, and they stay pinned
//! until it asks for others. Any other cold value is read while the whole node waits, and stays cold.

use std::cell::{Cell, RefCell};

use seawall_base::{sometimes, tuned};
use seawall_data::flex::stored_bytes;
use seawall_data::keyspace::tiering::WaiterId;
use seawall_data::keyspace::{EntryRef, Key, Value};
use seawall_data::types::OwnedEntry;

use super::data::Data;
use crate::Engine;
use crate::flex::STATE_WAITER;

const BATCH_KEYS: usize = 128;
const BATCH_BYTES: usize = 1 << 20;
/// A batch is at most this part of `maxmemory`, since many reads may have one each.
const MEMORY_DIVISOR: usize = 512;
/// Pins the changed keys that the state has not read yet. It never waits.
const CHANGES_WAITER: WaiterId = STATE_WAITER - 1;

/// The keys that the present step has asked for.
#[derive(Default)]
pub(crate) struct Wanted {
    keys: RefCell<Vec<Box<[u8]>>>,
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
        entry.hot_value().unwrap_or_else(|| self.read_blocking(entry, copy))
    }

    #[cold]
    fn read_blocking<'c>(&self, entry: EntryRef<'c>, copy: &'c mut ColdCopy) -> Value<'c> {
        copy.0 = self.keyspace.databases[0].read_cold(entry);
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
        wanted.keys.borrow_mut().push(entry.key().into());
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

impl Engine {
    /// Fetches the batch of the last step, if it has asked for one, in place of the waiter's earlier batch.
    pub(crate) fn fetch_wanted(&mut self, waiter: WaiterId) {
        let Some(flex) = self.flex.as_mut().filter(|it| !it.wanted.keys.borrow().is_empty()) else { return };
        sometimes!("flex: search waits for values");
        flex.tiering.waiters.remove(waiter);
        for name in flex.wanted.keys.take() {
            flex.tiering.fetch(waiter, &self.keyspace.databases[0], &self.keyspace.hasher().key(&name));
        }
    }

    pub(crate) fn unpin(&mut self, waiter: WaiterId) {
        self.flex.iter_mut().for_each(|flex| _ = flex.tiering.waiters.remove(waiter));
    }

    /// A value whose TTL has changed keeps its record, so it could become cold without a spill.
    pub(crate) fn pin_changed(&mut self, key: &Key<'_>) {
        self.flex.iter_mut().for_each(|flex| flex.tiering.waiters.pin(CHANGES_WAITER, key.hash));
    }

    pub(super) fn unpin_changed(&mut self) {
        if self.flex.is_some() && !self.is_state_behind() {
            self.unpin(CHANGES_WAITER);
        }
    }

    /// Whether the state reads a key's value after each change.
    #[inline(never)]
    pub(crate) fn state_follows(&self, db: usize, key: &Key<'_>) -> bool {
        db == 0 && self.keyspace.databases[0].get(key).is_some_and(|entry| self.state().follows(entry))
    }

    /// Whether the state's own work waits for cold values.
    #[doc(hidden)]
    pub fn state_waits_for_disk(&self) -> bool {
        self.flex.as_ref().is_some_and(|flex| flex.tiering.waiters.is_waiting(STATE_WAITER))
    }
}
