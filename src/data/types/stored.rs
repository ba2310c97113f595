//! The table of a database. Its values may be [`Object`]s, which the general table knows nothing of.

use super::hash::HashRef;
use super::object::{Object, ObjectRef};
use super::set::SetRef;
use super::sorted_set::SortedSetRef;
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

impl EntryRef<'_> {
    /// The memory that the value would take in addition, if it were neither compressed nor a lean listpack.
    #[inline(never)]
    pub(crate) fn saved_bytes(self) -> usize {
        match self.plain_value() {
            Some(Value::Object(
                ObjectRef::Hash(HashRef::Small(pack) | HashRef::Timed(pack))
                | ObjectRef::Set(SetRef::Small(pack))
                | ObjectRef::SortedSet(SortedSetRef::Small(pack)),
            )) => pack.saved_bytes(),
            _ => self.plain_memory_bytes().saturating_sub(self.memory_bytes()),
        }
    }
}
