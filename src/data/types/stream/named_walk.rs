//! A walk over the groups or producers of a stream as they were at one moment. A part is saved before it
//! changes.

use std::collections::BTreeMap;

use super::weight::{Weight, map_bytes, weight};
use crate::types::size_class;

/// The name of a part, and a copy of it. `None` for a part that did not exist when the walk began.
type Saved<T> = (Box<[u8]>, Option<Box<T>>);

/// A walk over parts that have names: groups or producers.
pub(super) struct NamedWalk<T> {
    /// The name of the part that was shown last.
    pub(super) position: Option<Box<[u8]>>,
    /// Saved copies of parts that have not been shown yet. `None` for parts that did not exist when the walk
    /// began.
    saved: BTreeMap<Box<[u8]>, Option<Box<T>>>,
    saved_bytes: usize,
}

impl<T> Default for NamedWalk<T> {
    fn default() -> NamedWalk<T> {
        NamedWalk { position: None, saved: BTreeMap::new(), saved_bytes: 0 }
    }
}

fn saved_weight<T: Weight>(name: &[u8], part: Option<&T>) -> usize {
    part.map_or(size_class(name.len()), |part| weight(name, part))
}

impl<T: Weight> NamedWalk<T> {
    /// Whether the part with this name must be saved before it changes.
    pub(super) fn wants(&self, name: &[u8]) -> bool {
        self.position.as_ref().is_none_or(|last| *name > **last) && !self.saved.contains_key(name)
    }

    /// Saves the part with this name. `None` means that it did not exist.
    pub(super) fn save(&mut self, name: &[u8], part: Option<Box<T>>) {
        self.saved_bytes += saved_weight(name, part.as_deref());
        self.saved.insert(name.into(), part);
    }

    /// Removes and returns the first saved part, if it comes next. `live` is the name of the next part that
    /// still exists.
    pub(super) fn take_saved(&mut self, live: Option<&[u8]>) -> Option<Saved<T>> {
        let first = self.saved.first_entry()?;
        if live.is_some_and(|live| live < &**first.key()) {
            return None;
        }
        let (name, part) = first.remove_entry();
        self.saved_bytes -= saved_weight(&name, part.as_deref());
        Some((name, part))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.saved_bytes + map_bytes(self.saved.len(), size_of::<(Box<[u8]>, Option<Box<T>>)>())
    }
}
