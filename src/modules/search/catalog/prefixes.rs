//! Finds the indexes of a key, with one lookup for each length that prefixes have.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The name of an index.
pub type Name = Rc<[u8]>;

#[derive(Default, Debug)]
pub struct Prefixes {
    by_length: BTreeMap<usize, BTreeMap<Vec<u8>, BTreeSet<Name>>>,
}

impl Prefixes {
    pub fn insert(&mut self, prefix: &[u8], name: &Name) {
        self.by_length
            .entry(prefix.len())
            .or_default()
            .entry(prefix.into())
            .or_default()
            .insert(name.clone());
    }

    pub fn remove(&mut self, prefix: &[u8], name: &[u8]) {
        let Some(prefixes) = self.by_length.get_mut(&prefix.len()) else { return };
        if prefixes.get_mut(prefix).is_some_and(|names| names.remove(name) && names.is_empty()) {
            prefixes.remove(prefix);
        }
        if prefixes.is_empty() {
            self.by_length.remove(&prefix.len());
        }
    }

    /// An index comes once for each of its prefixes that the key has.
    pub fn indexes_of(&self, key: &[u8]) -> impl Iterator<Item = &Name> {
        self.by_length.range(..=key.len()).filter_map(|(len, prefixes)| prefixes.get(&key[..*len])).flatten()
    }
}
