//! Compresses the values of a database, and makes them plain again. As with cold values, that is no change: expiry, access
//! clock and the mark of a snapshot stay as they are.

use super::{Database, SLOT_BITS};
use crate::flex::compressed::Compressor;
use crate::keyspace::key::{Key, SLOT_COUNT};
use crate::keyspace::ledger::Figures;
use crate::types::{EntryRef, Object, table};

#[doc(hidden)]
impl Database {
    /// Compresses a value with the present dictionary, if that pays. Returns the bytes that this has freed.
    pub fn compress(&mut self, key: &Key<'_>, compressor: &mut Compressor) -> usize {
        // A value that has a record can become cold without a write, which it could not afterwards.
        let is_backed = self.tier().is_some_and(|tier| tier.backing(key.hash).is_some());
        let Some(entry) = self.get(key).filter(|_| !is_backed) else { return 0 };
        let bytes = entry.memory_bytes();
        self.decompress(key);
        let Some(shrunk) = self.get(key).and_then(|entry| compressor.compress(entry)) else { return 0 };
        let left_bytes = self.recode(key, |occupied| {
            occupied.set_compressed(shrunk.compressed, shrunk.plain_bytes, shrunk.decompressor);
        });
        bytes.saturating_sub(left_bytes)
    }

    /// Makes a value plain, if it is compressed.
    pub fn decompress(&mut self, key: &Key<'_>) {
        if self.get(key).is_some_and(|entry| entry.is_compressed()) {
            self.recode(key, |occupied| occupied.make_plain());
        }
    }

    /// Frees the plain copy that a reader has left with a compressed value. The copy is not counted as memory.
    pub fn close(&mut self, key: &Key<'_>) {
        let entry = self.tables.get_mut(usize::from(key.slot)).map(|table| table.entry(key.hash, key.bytes));
        if let Some(table::Entry::Occupied(mut occupied)) = entry {
            occupied.close();
        }
    }

    /// [`Database::scan`] for a walk that reads each entry, and takes its next step soon.
    pub fn scan_ahead(&self, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        let (slot, within) = match self.slots() {
            Some(_) => (cursor as usize % usize::from(SLOT_COUNT), cursor >> SLOT_BITS),
            None => (0, cursor),
        };
        self.tables.get(slot).into_iter().for_each(|table| table.prefetch_after(within));
        self.scan(cursor, each)
    }

    /// Lets `change` store a hot value in another way, and counts that. Returns the memory of the new entry.
    fn recode(&mut self, key: &Key<'_>, change: impl FnOnce(&mut table::Occupied<'_, Object>)) -> usize {
        let Key { slot, hash, bytes } = *key;
        let table::Entry::Occupied(mut occupied) = self.tables[usize::from(slot)].entry(hash, bytes) else {
            unreachable!("the caller has just found the key")
        };
        let before = Figures::of_entries(occupied.table());
        let mut tier = self.ledger.as_mut().and_then(|ledger| ledger.tier.as_mut());
        tier.iter_mut().for_each(|tier| tier.before_change(slot, hash, occupied.entry()));
        change(&mut occupied);
        tier.iter_mut().for_each(|tier| tier.after_change(slot, hash, Some(occupied.entry())));
        let after = Figures::of_entries(occupied.table());
        self.ledger.iter_mut().for_each(|ledger| ledger.after_change(slot, before, after));
        occupied.entry().memory_bytes()
    }
}
