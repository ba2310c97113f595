//! Active defragmentation of objects.

use super::hash::{Hash, Large};
use super::list::List;
use super::moves::{Movable, Moves, Next};
use super::object::Object;
use super::reallocation::Reallocations;
use super::set::Set;
use super::sorted_set::SortedSet;
use super::table::Walked;

impl Movable for Object {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if moves.is_first_visit() {
            self.reallocate(moves.counts);
        }
        match self {
            Object::Set(Set::Large(table)) => {
                each_bucket(moves, |at, counts| table.edit().defrag(at, counts))
            }
            Object::Hash(Hash::Large(hash)) => {
                each_bucket(moves, |at, counts| hash.edit().defrag(at, counts))
            }
            Object::List(List::Large(list)) => list.edit().defrag(moves),
            Object::SortedSet(SortedSet::Large(set)) => set.edit().defrag(moves),
            Object::Stream(stream) => stream.defrag(moves),
            Object::Module(module) => module.defrag(moves),
            Object::List(_) | Object::Set(_) | Object::SortedSet(_) | Object::Hash(_) => true,
        }
    }
}

impl Object {
    /// Moves a small object, or the first allocation of a large one.
    fn reallocate(&mut self, counts: &mut Reallocations) {
        match self {
            Object::List(List::Small(pack))
            | Object::Set(Set::Small(pack))
            | Object::SortedSet(SortedSet::Small(pack))
            | Object::Hash(Hash::Small(pack) | Hash::Timed(pack)) => pack.defrag(counts),
            Object::Set(Set::Ints(ints)) => ints.defrag(counts),
            Object::Set(Set::Large(table)) => table.reallocate(Walked::new(table.hash_key()), counts),
            Object::Hash(Hash::Large(hash)) => hash.reallocate(Large::new(hash.table().hash_key()), counts),
            Object::List(List::Large(list)) => list.reallocate(list.without_elements(), counts),
            Object::SortedSet(SortedSet::Large(set)) => set.reallocate(set.without_elements(), counts),
            Object::Stream(_) | Object::Module(_) => {}
        }
    }
}

/// `visit` moves one bucket of a table, and returns the next.
fn each_bucket(
    moves: &mut Moves<'_>,
    mut visit: impl FnMut(usize, &mut Reallocations) -> Option<usize>,
) -> bool {
    moves.walk(|at, moves| visit(at as usize, moves.counts).map_or(Next::End, |next| Next::At(next as u128)))
}
