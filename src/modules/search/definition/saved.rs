//! What search keeps in files, apart from graphs.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use seawall_search_query::error::Error;
use seawall_search_query::schema::Definition;

/// All that is needed to make an index again from the keys.
#[derive(Clone, PartialEq, Debug)]
pub struct SavedIndex {
    /// Its definition.
    pub definition: Rc<Definition>,
    /// Its aliases.
    pub aliases: Vec<Vec<u8>>,
}

/// An index of another server that this one cannot serve.
#[derive(Clone, PartialEq, Debug)]
pub struct Skipped {
    /// Its name.
    pub name: Vec<u8>,
    /// What FT.CREATE would answer.
    pub reason: Error,
}

/// The words of FT.DICTADD. There is at least one.
pub type Dictionary = Rc<BTreeSet<Vec<u8>>>;
/// Dictionaries by name.
pub type Dictionaries = BTreeMap<Vec<u8>, Dictionary>;
