//! A map by name that counts its memory, and that can be shown in slices as it was at one moment. It holds
//! the consumer groups and the idempotent producers of a stream.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Bound, Deref, DerefMut};

use super::named_walk::NamedWalk;
use super::weight::{Weight, map_bytes, weight};
use crate::types::shared::Held;

/// A map of named parts.
pub struct ByName<T> {
    parts: BTreeMap<Box<[u8]>, Box<T>>,
    /// Bytes allocated for the parts and their names.
    bytes: usize,
    elements: usize,
    /// The walk that shows the parts as they were at one moment, if one is under way.
    walk: RefCell<Option<Box<NamedWalk<T>>>>,
}

impl<T> Default for ByName<T> {
    fn default() -> ByName<T> {
        ByName { parts: BTreeMap::new(), bytes: 0, elements: 0, walk: RefCell::default() }
    }
}

impl<T: fmt::Debug> fmt::Debug for ByName<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.parts.fmt(f)
    }
}

impl<T: Weight + Clone> Clone for ByName<T> {
    fn clone(&self) -> ByName<T> {
        let parts = self.parts.clone();
        // The copy has no unused space, so it may take fewer bytes than the original.
        let bytes = parts.iter().map(|(name, part)| weight(name, &**part)).sum();
        ByName { parts, bytes, elements: self.elements, walk: RefCell::default() }
    }
}

impl<T> ByName<T> {
    /// The number of parts.
    pub fn len(&self) -> usize {
        self.parts.len()
    }

    /// Whether there are no parts.
    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// The parts with their names, in the order of names.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&[u8], &T)> {
        self.parts.iter().map(|(name, part)| (&**name, &**part))
    }

    /// The part with this name.
    pub fn get(&self, name: &[u8]) -> Option<&T> {
        self.parts.get(name).map(|part| &**part)
    }

    /// Begins a walk over the parts as they are now.
    pub(super) fn begin_walk(&self) {
        self.walk.replace(Some(Box::default()));
    }

    pub(super) fn end_walk(&self) {
        self.walk.replace(None);
    }
}

impl<T: Weight> ByName<T> {
    /// The number of elements of all parts together.
    pub fn elements(&self) -> usize {
        self.elements
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        self.bytes + map_bytes(self.parts.len(), size_of::<(Box<[u8]>, Box<T>)>())
    }

    /// Shows the next part of a walk. Returns false when there is none.
    pub(super) fn walk(&self, each: &mut dyn FnMut(&[u8], &T)) -> bool {
        let mut held = self.walk.borrow_mut();
        let Some(walk) = held.as_mut() else { return false };
        loop {
            let above = walk.position.as_deref().map_or(Bound::Unbounded, Bound::Excluded);
            let live = self.parts.range::<[u8], _>((above, Bound::Unbounded)).next();
            let (name, was_there) = match (walk.take_saved(live.map(|(name, _)| &**name)), live) {
                (Some((name, Some(part))), _) => {
                    each(&name, &part);
                    (name, true)
                }
                (Some((name, None)), _) => (name, false),
                (None, Some((name, part))) => {
                    each(name, part);
                    (name.clone(), true)
                }
                (None, None) => {
                    *held = None;
                    return false;
                }
            };
            walk.position = Some(name);
            if was_there {
                return true;
            }
        }
    }

    pub(super) fn walk_bytes(&self) -> usize {
        self.walk.borrow().as_ref().map_or(0, |walk| walk.memory_bytes())
    }

    /// Adds a part. Returns false if the name exists already.
    pub fn create(&mut self, name: &[u8], part: T) -> bool {
        if self.parts.contains_key(name) {
            return false;
        }
        self.bytes += weight(name, &part);
        self.elements += part.elements();
        if let Some(walk) = self.walk.get_mut()
            && walk.wants(name)
        {
            walk.save(name, None);
        }
        self.parts.insert(name.into(), Box::new(part));
        true
    }

    /// Removes a part. Returns false if the name does not exist.
    pub fn remove(&mut self, name: &[u8]) -> bool {
        let Some(part) = self.parts.remove(name) else { return false };
        self.bytes -= weight(name, &*part);
        self.elements -= part.elements();
        if let Some(walk) = self.walk.get_mut()
            && walk.wants(name)
        {
            walk.save(name, Some(part));
        }
        true
    }

    /// Frees up to `elements` elements. Returns true when the rest can be dropped at once.
    pub(super) fn dismantle(&mut self, elements: usize) -> bool {
        let Some(mut last) = self.parts.last_entry() else { return true };
        if last.get_mut().dismantle(elements) {
            last.remove();
        }
        self.parts.is_empty()
    }
}

impl<T: Weight + Clone> ByName<T> {
    /// Access to a part, to change it. `held` is dropped when the access ends.
    pub(super) fn edit<'a>(&'a mut self, name: &[u8], held: Option<Held<'a>>) -> Option<NamedEdit<'a, T>> {
        let part = self.parts.get_mut(name)?;
        if let Some(walk) = self.walk.get_mut()
            && walk.wants(name)
        {
            walk.save(name, Some(part.clone()));
        }
        let before = (part.memory_bytes(), part.elements());
        Some(NamedEdit { part, before, bytes: &mut self.bytes, elements: &mut self.elements, _held: held })
    }
}

/// Exclusive access to a part. When it is dropped, it updates the memory and elements counted by the map.
pub struct NamedEdit<'a, T: Weight> {
    part: &'a mut T,
    before: (usize, usize),
    bytes: &'a mut usize,
    elements: &'a mut usize,
    _held: Option<Held<'a>>,
}

impl<T: Weight> Deref for NamedEdit<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.part
    }
}

impl<T: Weight> DerefMut for NamedEdit<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.part
    }
}

impl<T: Weight> Drop for NamedEdit<'_, T> {
    fn drop(&mut self) {
        *self.bytes = *self.bytes + self.part.memory_bytes() - self.before.0;
        *self.elements = *self.elements + self.part.elements() - self.before.1;
    }
}
