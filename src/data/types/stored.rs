//! The table of a database. Its values may be [`Object`]s, which the general table knows nothing of.

use super::object::{Object, ObjectRef};
use super::{table, value};

/// A hash table with the keys and values of a database.
pub type Table<V = Object> = table::Table<V>;
/// A view of an entry of a [`Table`].
pub type EntryRef<'a, V = Object> = table::EntryRef<'a, V>;
/// An entry that is in no table.
pub type OwnedEntry<V = Object> = table::OwnedEntry<V>;
/// A view of a stored value.
pub type Value<'a, R = ObjectRef<'a>> = value::Value<'a, R>;
/// A value to be stored.
pub type NewValue<'a, V = Object> = value::NewValue<'a, V>;
