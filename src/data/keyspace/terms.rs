//! An index from terms, such as the labels of time series, to the keys whose values have them.
//!
//! It holds only hashes. So it may name a key that lacks the term, and who asks has to look at the value.

use std::collections::BTreeSet;

use crate::types::{EntryRef, HashKey, ObjectRef, Value};

/// Estimated bytes for each element in the set: its nodes take 192 bytes and are about two thirds full.
const ELEMENT_BYTES: usize = 28;
const SLOT_MASK: u64 = u16::MAX as u64;

/// The terms of the values in a database.
pub(super) struct Terms {
    /// The hash of a term with the key's hash slot in its low bits, and the key's hash.
    elements: BTreeSet<(u64, u64)>,
    hash_key: HashKey,
}

/// Calls `each` with the terms of an entry's value.
pub(super) fn of_entry(entry: EntryRef<'_>, mut each: impl FnMut(&[u8])) {
    if let Some(Value::Object(ObjectRef::Module(module))) = entry.plain_value() {
        module.terms(&mut each);
    }
}

impl Terms {
    pub fn new(hash_key: HashKey) -> Terms {
        Terms { elements: BTreeSet::new(), hash_key }
    }

    pub fn is_empty(&self) -> bool {
        self.elements.is_empty()
    }

    pub fn memory_bytes(&self) -> usize {
        self.elements.len() * ELEMENT_BYTES
    }

    /// Frees this many elements. True when none is left.
    pub fn dismantle(&mut self, elements: usize) -> bool {
        (0..elements).any(|_| self.elements.pop_last().is_none())
    }

    pub fn add(&mut self, term: &[u8], slot: u16, hash: u64) {
        self.elements.insert((self.first_of(term) | u64::from(slot), hash));
    }

    #[cold]
    pub fn forget(&mut self, slot: u16, hash: u64, entry: EntryRef<'_>) {
        of_entry(entry, |term| _ = self.elements.remove(&(self.first_of(term) | u64::from(slot), hash)));
    }

    /// The hash slots and hashes of the keys that may have a term.
    pub fn keys(&self, term: &[u8]) -> impl Iterator<Item = (u16, u64)> {
        let first = self.first_of(term);
        let elements = self.elements.range((first, 0)..=(first | SLOT_MASK, u64::MAX));
        elements.map(|(term_and_slot, hash)| (*term_and_slot as u16, *hash))
    }

    fn first_of(&self, term: &[u8]) -> u64 {
        self.hash_key.hash(term) & !SLOT_MASK
    }
}
