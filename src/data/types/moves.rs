//! Walks through the allocations of a value for defragmentation, a few in each step.
//!
//! The walk notes its place at each level of the value, and goes on from there. The value may have changed in between, or
//! be another one. The walk then misses some allocations, which does no harm. No content, capacity or count of bytes changes.

use std::rc::Rc;

use seawall_base::tuned;

use super::reallocation::Reallocations;

/// The items that one step visits.
const STEP_ITEMS: usize = 16;

/// A part of a value whose allocations can move.
pub trait Movable {
    /// Moves them, from where the last step has ended. False if this one ends before the last.
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool;
}

/// What follows the item at one place.
pub(super) enum Next {
    /// The step has ended within the item.
    Same,
    At(u128),
    End,
}

/// One step.
#[derive(Debug)]
pub struct Moves<'a> {
    pub(super) counts: &'a mut Reallocations,
    /// The place at each level, from the top.
    path: &'a mut Vec<u128>,
    depth: usize,
    left_items: usize,
}

impl<'a> Moves<'a> {
    /// `path` is empty at the first step.
    pub(crate) fn new(path: &'a mut Vec<u128>, counts: &'a mut Reallocations) -> Moves<'a> {
        Moves { counts, path, depth: 0, left_items: tuned!(STEP_ITEMS, 1..=2) }
    }

    /// False on the way down to where the last step has ended. Those allocations have moved already.
    pub(super) fn is_first_visit(&self) -> bool {
        self.path.len() <= self.depth
    }

    fn admits(&mut self, bytes: usize) -> bool {
        self.is_first_visit() && self.counts.admit(bytes)
    }

    /// Moves a vector, without what its items refer to.
    pub fn vec<T>(&mut self, items: &mut Vec<T>) {
        if self.is_first_visit() && items.capacity() > 0 {
            self.counts.move_vec(items);
        }
    }

    /// A copy of the value stands in for it while it moves, since a copy may have other capacities.
    pub(super) fn moved<T: Clone>(&mut self, value: &mut T) -> Option<Box<T>> {
        let mut fresh = self.admits(size_of::<T>()).then(|| Box::new(value.clone()))?;
        std::mem::swap(&mut *fresh, value);
        Some(fresh)
    }

    /// Moves an `Rc`, without what its content refers to. `None` if it is shared, and has to stay.
    pub fn rc<'r, T: Clone>(&mut self, shared: &'r mut Rc<T>) -> Option<&'r mut T> {
        let old = Rc::get_mut(shared)?;
        if self.admits(size_of::<T>()) {
            let mut fresh = Rc::new(old.clone());
            std::mem::swap(Rc::get_mut(&mut fresh)?, old);
            *shared = fresh;
        }
        Rc::get_mut(shared)
    }

    /// Visits the parts of a value, one after the other. A value calls this or [`Moves::each`] once, and last.
    pub fn parts<const N: usize>(&mut self, parts: [&mut dyn Movable; N]) -> bool {
        let mut parts = parts;
        self.each(&mut parts, |part, moves| part.defrag(moves))
    }

    /// Visits items, one after the other.
    pub fn each<T>(
        &mut self,
        items: &mut [T],
        mut visit: impl FnMut(&mut T, &mut Moves<'_>) -> bool,
    ) -> bool {
        self.up_to(items.len(), |at, moves| visit(&mut items[at], moves))
    }

    pub(super) fn up_to(
        &mut self,
        count: usize,
        mut visit: impl FnMut(usize, &mut Moves<'_>) -> bool,
    ) -> bool {
        self.walk(|at, moves| match at < count as u128 {
            true if visit(at as usize, moves) => Next::At(at + 1),
            true => Next::Same,
            false => Next::End,
        })
    }

    /// Visits the places of one level, from 0 on.
    pub(super) fn walk(&mut self, mut visit: impl FnMut(u128, &mut Moves<'_>) -> Next) -> bool {
        let level = self.depth;
        self.path.resize(self.path.len().max(level + 1), 0);
        self.depth += 1;
        let is_done = loop {
            match if self.left_items == 0 { Next::Same } else { visit(self.path[level], self) } {
                Next::Same => break false,
                Next::End => break true,
                Next::At(next) => {
                    self.path.truncate(level + 1);
                    (self.path[level], self.left_items) = (next, self.left_items.saturating_sub(1));
                }
            }
        };
        self.depth = level;
        self.path.truncate(if is_done { level } else { usize::MAX });
        is_done
    }
}

impl<T: Movable + Clone> Movable for Rc<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.rc(self).is_none_or(|content| content.defrag(moves))
    }
}

/// What the items refer to stays.
impl<T: Clone> Movable for Rc<[T]> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if Rc::get_mut(self).is_some() && moves.admits(size_of_val(&**self)) {
            *self = Rc::from(&**self);
        }
        true
    }
}

/// What the items refer to stays.
impl<T: Copy> Movable for Vec<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(self);
        true
    }
}

impl Movable for Box<[u8]> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        if !self.is_empty() && moves.admits(self.len()) {
            *self = self.clone();
        }
        true
    }
}

impl<T: Movable> Movable for Option<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        self.as_mut().is_none_or(|part| part.defrag(moves))
    }
}
