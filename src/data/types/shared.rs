//! Large values that a snapshot reads while their owner continues to change them.
//!
//! A [`Shared`] owns a value as a `Box` does. There is one owner, which reads through `Deref` and changes the
//! value through [`Shared::edit`]. A [`Watcher`] is a second handle on the value. It keeps working when the
//! owner is moved or dropped. A watcher only reads, and never during a change.
#![allow(unsafe_code)]

use std::cell::{Cell, UnsafeCell};
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::rc::Rc;

use super::size_class;
use crate::types::reallocation::Reallocations;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Use {
    Free,
    /// An [`Edit`] exists, so no watcher may read.
    Changed,
    /// A watcher is reading, so no change is allowed.
    Watched,
}

struct Inner<T> {
    at: Cell<Use>,
    value: UnsafeCell<T>,
}

/// Owns a value that watchers can read between changes.
pub struct Shared<T>(Rc<Inner<T>>);

impl<T> Shared<T> {
    /// Bytes that it allocates, by size class, without what the value itself allocates.
    pub(super) const BYTES: usize = size_class(size_of::<Inner<T>>() + 2 * size_of::<usize>());

    pub(super) fn new(value: T) -> Shared<T> {
        Shared(Rc::new(Inner { at: Cell::new(Use::Free), value: UnsafeCell::new(value) }))
    }

    /// Access to change the value. Panics if a watcher is reading, which cannot happen as long as watchers
    /// are only called between changes.
    #[inline]
    pub(super) fn edit(&mut self) -> Edit<'_, T> {
        assert!(self.0.at.get() == Use::Free, "watchers look between changes");
        self.0.at.set(Use::Changed);
        Edit(&self.0)
    }

    /// Moves the value to a new allocation, unless a watcher needs the old one. `empty` is dropped in its place.
    pub(super) fn reallocate(&mut self, empty: T, counts: &mut Reallocations) {
        if !self.is_watched() && counts.admit(Self::BYTES) {
            let value = std::mem::replace(&mut *self.edit(), empty);
            *self = Shared::new(value);
        }
    }

    /// Creates another handle on the value.
    pub(super) fn watch(&self) -> Watcher<T> {
        Watcher(self.0.clone())
    }

    /// Whether a watcher exists, which will then free the value.
    #[inline]
    pub(super) fn is_watched(&self) -> bool {
        Rc::strong_count(&self.0) > 1
    }
}

impl<T> Deref for Shared<T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        // SAFETY: only two places make exclusive references. `Edit` borrows the only `Shared` mutably, which
        // excludes this borrow of it. `Watcher::own` makes one only when the `Shared` no longer exists.
        unsafe { &*self.0.value.get() }
    }
}

impl<T: Clone> Clone for Shared<T> {
    /// Copies the value. The copy has no watchers.
    fn clone(&self) -> Shared<T> {
        Shared::new(T::clone(self))
    }
}

impl<T: fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}

/// Exclusive access to a value. It ends when this is dropped.
pub struct Edit<'a, T>(&'a Rc<Inner<T>>);

impl<T> Deref for Edit<'_, T> {
    type Target = T;

    #[inline]
    fn deref(&self) -> &T {
        // SAFETY: the argument in `deref_mut` applies.
        unsafe { &*self.0.value.get() }
    }
}

impl<T> DerefMut for Edit<'_, T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        // SAFETY: this borrows the only `Shared` mutably. Watchers only read while `at` is `Free`. It is
        // `Changed` from the creation of this `Edit` until its drop, or for ever if it is forgotten.
        unsafe { &mut *self.0.value.get() }
    }
}

impl<T> Drop for Edit<'_, T> {
    #[inline]
    fn drop(&mut self) {
        self.0.at.set(Use::Free);
    }
}

impl<'a, T> Edit<'a, T> {
    /// Splits the access into a reference and a guard. The value counts as being changed until the guard is
    /// dropped.
    ///
    /// # Safety
    /// After the guard has been dropped, the reference may only be used for reading.
    pub(super) unsafe fn split(self) -> (&'a mut T, Held<'a>) {
        let inner = self.0;
        std::mem::forget(self);
        // SAFETY: the argument in `deref_mut` applies. The state stays `Changed` until the guard is dropped,
        // and the caller guarantees that nothing is changed afterwards.
        (unsafe { &mut *inner.value.get() }, Held(&inner.at))
    }
}

/// Ends a change or a read when it is dropped, also during a panic.
pub(super) struct Held<'a>(&'a Cell<Use>);

impl Drop for Held<'_> {
    #[inline]
    fn drop(&mut self) {
        self.0.set(Use::Free);
    }
}

/// A second handle on a value, for reading between changes.
pub(super) struct Watcher<T>(Rc<Inner<T>>);

impl<T> Watcher<T> {
    /// Reads the value. Panics if it is called during a change of the value.
    pub(super) fn look<R>(&self, look: impl FnOnce(&T) -> R) -> R {
        assert!(self.0.at.get() == Use::Free, "watchers look between changes");
        self.0.at.set(Use::Watched);
        let looking = Held(&self.0.at);
        // SAFETY: no `Edit` exists, and none can be made before `looking` is dropped. `own` needs `&mut
        // self`.
        let result = look(unsafe { &*self.0.value.get() });
        drop(looking);
        result
    }

    /// Whether the value is neither being changed nor read.
    pub(super) fn is_free(&self) -> bool {
        self.0.at.get() == Use::Free
    }

    /// The value, if its owner has been dropped and there is no other watcher.
    pub(super) fn own(&mut self) -> Option<&mut T> {
        Rc::get_mut(&mut self.0).map(|inner| inner.value.get_mut())
    }

    /// Whether the owner has been dropped.
    pub(super) fn is_alone(&self) -> bool {
        Rc::strong_count(&self.0) == 1
    }
}

#[cfg(test)]
mod tests {
    use super::Shared;

    #[test]
    fn a_watcher_keeps_what_its_owner_lets_go_of() {
        let mut shared = Shared::new(vec![1]);
        let mut watcher = shared.watch();
        shared.edit().push(2);
        assert!(watcher.own().is_none() && shared.is_watched());
        assert_eq!(watcher.look(Vec::len), 2);
        drop(shared);
        assert!(watcher.is_alone());
        watcher.own().expect("there is no owner").push(3);
        assert_eq!(watcher.look(Vec::len), 3);
    }

    #[test]
    #[should_panic(expected = "between changes")]
    fn nobody_looks_within_a_change() {
        let mut shared = Shared::new(1);
        let watcher = shared.watch();
        let _edit = shared.edit();
        watcher.look(|_| ());
    }

    #[test]
    #[should_panic(expected = "between changes")]
    fn nobody_changes_what_is_looked_at() {
        let mut shared = Shared::new(1);
        let watcher = shared.watch();
        watcher.look(|_| *shared.edit() = 2);
    }
}
