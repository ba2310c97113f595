//! Active defragmentation of objects. Large lists and sorted sets, streams and the values of modules stay where they
//! are: most of their memory is in blocks with many elements.

use super::hash::{Hash, Large};
use super::list::List;
use super::object::Object;
use super::reallocation::Reallocations;
use super::set::Set;
use super::sorted_set::SortedSet;
use super::table::Walked;

impl Object {
    /// Moves a small object, or one bucket of a large one. Returns the next bucket, if there is one.
    pub(crate) fn defrag(&mut self, bucket: usize, counts: &mut Reallocations) -> Option<usize> {
        if bucket == 0 {
            self.reallocate(counts);
        }
        match self {
            Object::Set(Set::Large(table)) => table.edit().defrag(bucket, counts),
            Object::Hash(Hash::Large(hash)) => hash.edit().defrag(bucket, counts),
            _ => None,
        }
    }

    fn reallocate(&mut self, counts: &mut Reallocations) {
        match self {
            Object::List(List::Small(pack))
            | Object::Set(Set::Small(pack))
            | Object::SortedSet(SortedSet::Small(pack))
            | Object::Hash(Hash::Small(pack) | Hash::Timed(pack)) => pack.defrag(counts),
            Object::Set(Set::Ints(ints)) => ints.defrag(counts),
            Object::Set(Set::Large(table)) => table.reallocate(Walked::new(table.hash_key()), counts),
            Object::Hash(Hash::Large(hash)) => hash.reallocate(Large::new(hash.table().hash_key()), counts),
            _ => {}
        }
    }
}
