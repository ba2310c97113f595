//! Shows a large sorted set in slices, as it was at one moment, while it is being changed.
//!
//! The walk goes from the greatest element down. Elements at its position or above are *passed*. An element
//! ahead of the walk is saved before it leaves its place for the first time. An element that comes to a place
//! ahead of the walk is recorded by its cell, and skipped later.
//!
//! So every element of that moment is shown once. Nearly all come in order, and saved ones in between. This
//! makes loading such a snapshot slightly slower, but has no other effect.

use std::collections::{BTreeSet, VecDeque};

use super::arena::CellId;
use crate::types::size_class;

/// Estimated bytes for each element of a `BTreeSet` of cells.
const NEW_BYTES: usize = 12;

/// The score and the member of a saved element.
pub(super) type Saved = (f64, Box<[u8]>);

/// A walk through a sorted set as it was at one moment.
#[derive(Default)]
pub(super) struct Walk {
    /// The element that was passed last. `None` before the first.
    pub(super) position: Option<Saved>,
    /// Whether all elements have been passed.
    pub(super) over: bool,
    /// Cells ahead of the walk that were elsewhere at that moment, or did not exist.
    pub(super) new: BTreeSet<CellId>,
    /// Saved elements that were ahead of the walk.
    pub(super) saved: VecDeque<Saved>,
    saved_bytes: usize,
}

fn saved_bytes((_, member): &Saved) -> usize {
    size_class(member.len())
}

impl Walk {
    fn is_ahead(&self, member: &[u8], score: f64) -> bool {
        !self.over
            && self
                .position
                .as_ref()
                .is_none_or(|(least, name)| score < *least || (score == *least && *member < **name))
    }

    /// Must be called before an element leaves its place.
    pub(super) fn before_leave(&mut self, cell: CellId, member: &[u8], score: f64) {
        if !self.new.remove(&cell) && self.is_ahead(member, score) {
            let saved = (score, member.into());
            self.saved_bytes += saved_bytes(&saved);
            self.saved.push_back(saved);
        }
    }

    /// Must be called after an element has come to a new place.
    pub(super) fn after_enter(&mut self, cell: CellId, member: &[u8], score: f64) {
        if self.is_ahead(member, score) {
            self.new.insert(cell);
        }
    }

    /// Removes and returns the saved element that was saved first.
    pub(super) fn take_saved(&mut self) -> Option<Saved> {
        let saved = self.saved.pop_front()?;
        self.saved_bytes -= saved_bytes(&saved);
        Some(saved)
    }

    pub(super) fn memory_bytes(&self) -> usize {
        size_class(size_of::<Walk>())
            + size_class(self.saved.capacity() * size_of::<Saved>())
            + self.saved_bytes
            + self.new.len() * NEW_BYTES
    }
}
