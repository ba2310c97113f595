//! All that search keeps beside the keys.

use std::collections::BTreeMap;

use seawall_search_query::error::{Error, shown};

use crate::cursors::Cursors;
use crate::index::{Handle, Index};

#[derive(Default, Debug)]
pub struct Catalog {
    pub indexes: BTreeMap<Vec<u8>, Index>,
    /// The name of the index for each alias.
    pub aliases: BTreeMap<Vec<u8>, Vec<u8>>,
    /// What is still to be freed.
    pub dropped: Vec<Index>,
    pub cursors: Cursors,
}

impl Catalog {
    /// The index of a name or an alias.
    pub fn find(&mut self, name: &[u8]) -> Result<&mut Index, Error> {
        let aliased = self.aliases.get(name).filter(|_| !self.indexes.contains_key(name));
        let index = self.indexes.get_mut(aliased.map_or(name, Vec::as_slice));
        index.ok_or_else(|| format!("SEARCH_INDEX_NOT_FOUND Index not found: {}", shown(name)).into())
    }

    /// The index on which a query has begun.
    pub fn find_again(&mut self, handle: &Handle) -> Result<&mut Index, Error> {
        let index = self.indexes.get_mut(handle.name()).filter(|it| it.handle() == handle);
        index.ok_or_else(|| "The index was dropped before the query could be executed".into())
    }
}
