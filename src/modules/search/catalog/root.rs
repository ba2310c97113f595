//! Indexes, aliases and dictionaries by their names.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::time::Monotonic;
use seawall_engine::state::Databases;
use seawall_search_query::error::{Error, shown};
use seawall_search_query::schema::Vector;
use seawall_search_vectors::Loading;

use super::indexes::Indexes;
use super::versions::{Item, Version, Versions};
use crate::cursors::Cursors;
use crate::definition::{Dictionaries, Dictionary};
use crate::index::{Handle, Index};

/// The state of search.
#[derive(Default, Debug)]
pub struct Catalog {
    pub(crate) indexes: Indexes,
    /// The name of the index for each alias.
    aliases: BTreeMap<Vec<u8>, Vec<u8>>,
    pub(crate) dictionaries: Dictionaries,
    pub(super) dictionary_bytes: usize,
    alias_bytes: usize,
    pub(crate) versions: Versions,
    /// Indexes that the next step drops if they still have these versions. A request that waits cannot write.
    pub(crate) requested_drops: Vec<(Item, Version)>,
    pub(crate) cursors: Cursors,
    /// The graph whose parts are being read from a snapshot.
    pub(crate) loading: Option<Box<(Vector, Loading)>>,
    /// When the timeouts are checked next.
    pub(crate) check_at: Monotonic,
    /// Outside database 0, where RediSearch's commands and its format cannot name an index.
    pub(crate) has_only_notes: bool,
}

/// What a word of a dictionary or a name takes.
pub(super) fn word_bytes(word: &[u8]) -> usize {
    word.len() + 48
}

impl Catalog {
    pub(crate) fn of(states: &Databases, db: usize) -> Option<&Catalog> {
        states.get(db)
    }

    /// The name of the index that a name or an alias stands for.
    pub(crate) fn resolve<'a>(&'a self, name: &'a [u8]) -> &'a [u8] {
        self.aliased(name).filter(|_| self.indexes.get(name).is_none()).unwrap_or(name)
    }

    pub(crate) fn aliased(&self, alias: &[u8]) -> Option<&[u8]> {
        self.aliases.get(alias).map(Vec::as_slice)
    }

    /// The index of a name or an alias.
    pub(crate) fn find(&mut self, name: &[u8]) -> Result<&mut Index, Error> {
        let aliased = self.aliases.get(name).filter(|_| self.indexes.get(name).is_none());
        let index = self.indexes.get_mut(aliased.map_or(name, Vec::as_slice));
        index.ok_or_else(|| format!("SEARCH_INDEX_NOT_FOUND Index not found: {}", shown(name)).into())
    }

    /// The index on which a query has begun.
    pub(crate) fn find_again(&mut self, handle: &Handle) -> Result<&mut Index, Error> {
        let index = self.indexes.get_mut(handle.name()).filter(|it| it.handle() == handle);
        index.ok_or_else(|| "The index was dropped before the query could be executed".into())
    }

    /// Replaces an index of the same name, and takes over its aliases.
    pub(super) fn add_index(&mut self, mut index: Index) {
        index.aliases = self.remove_index(index.handle().name());
        self.versions.on_added(Item::Index(index.handle().name().into()));
        self.indexes.insert(index);
    }

    pub(crate) fn drop_index(&mut self, name: &[u8]) {
        for alias in self.remove_index(name) {
            self.remove_alias(&alias);
            self.versions.advance(&Item::Alias(alias));
        }
        self.versions.on_removed(&Item::Index(name.into()));
    }

    /// Returns its aliases.
    fn remove_index(&mut self, name: &[u8]) -> BTreeSet<Vec<u8>> {
        let Some(index) = self.indexes.get_mut(name) else { return BTreeSet::new() };
        let aliases = std::mem::take(&mut index.aliases);
        self.cursors.close_all(index.handle());
        self.indexes.remove(name);
        aliases
    }

    /// Takes the alias from the index that has it.
    pub(super) fn set_alias(&mut self, alias: &[u8], name: &[u8]) {
        self.remove_alias(alias);
        let Some(index) = self.indexes.get_mut(name) else { return };
        index.aliases.insert(alias.into());
        self.aliases.insert(alias.into(), name.into());
        self.versions.on_added(Item::Alias(alias.into()));
        self.alias_bytes += 2 * word_bytes(alias) + name.len();
    }

    pub(super) fn remove_alias(&mut self, alias: &[u8]) {
        let Some(name) = self.aliases.remove(alias) else { return };
        self.versions.on_removed(&Item::Alias(alias.into()));
        self.alias_bytes -= 2 * word_bytes(alias) + name.len();
        if let Some(index) = self.indexes.get_mut(&name) {
            index.aliases.remove(alias);
        }
    }

    pub(crate) fn set_dictionary(&mut self, name: &[u8], words: Option<Dictionary>) {
        let bytes =
            |words: &Dictionary| word_bytes(name) + words.iter().map(|it| word_bytes(it)).sum::<usize>();
        self.dictionary_bytes -= self.dictionaries.remove(name).as_ref().map_or(0, bytes);
        let Some(words) = words else { return self.versions.on_removed(&Item::Dictionary(name.into())) };
        self.dictionary_bytes += bytes(&words);
        self.dictionaries.insert(name.into(), words);
        self.versions.on_added(Item::Dictionary(name.into()));
    }

    /// Drops all indexes and dictionaries, and forgets that they have existed.
    pub(crate) fn clear(&mut self) {
        self.cursors.clear();
        self.indexes.clear();
        self.versions.clear();
        (self.aliases, self.alias_bytes, self.dictionaries, self.dictionary_bytes) = Default::default();
    }

    /// All memory but that of the indexes.
    pub(crate) fn own_bytes(&self) -> usize {
        self.alias_bytes + self.dictionary_bytes + self.versions.memory_bytes() + self.cursors.memory_bytes()
    }
}
