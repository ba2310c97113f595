//! Moves an entry and its value to new allocations.

use std::ptr;

use super::{RawEntry, Stored};
use crate::types::Payload;
use crate::types::reallocation::Reallocations;
use crate::types::table::heap::HeapParts;
use crate::types::table::layout::{self, HEAP, KIND, OBJECT, Shape};
use crate::types::table::slabs;

impl<V: Payload> RawEntry<V> {
    /// Moves the entry, and the allocation that it points to. The old pointer is invalid afterwards.
    pub(in crate::types::table) fn reallocate(self, counts: &mut Reallocations) -> Self {
        self.reallocate_string(counts);
        self.reallocate_object(counts);
        let shape = self.shape();
        if Self::is_in_slab(shape) {
            let entry = self.compact();
            counts.count(entry.at != self.at);
            return entry;
        }
        if counts.admit(Self::class(shape)) { self.moved(shape) } else { self }
    }

    /// [`RawEntry::replace`] with a new entry, if the old and the new value lie within their entries. Also returns the
    /// change of bytes, wrapped.
    #[inline(always)]
    pub(in crate::types::table) fn resized(
        self,
        value: Stored<'_, V>,
        expiry: Option<i64>,
    ) -> Option<(Self, usize)> {
        let old = Some(self.shape()).filter(|old| old.flags & KIND < HEAP)?;
        let new = Shape::new(value.kind(), old.key_len, value.len(), expiry.is_some(), false);
        debug_assert!(new.flags & KIND < HEAP);
        // SAFETY: the key is copied before the entry is freed.
        let entry = Self::create(unsafe { self.key() }, value, expiry, self.clock(), self.is_marked());
        self.deallocate(old);
        Some((entry, Self::class(new).wrapping_sub(Self::class(old))))
    }

    /// Moves the entry if its slab is to be freed. The old pointer is invalid then.
    pub(in crate::types::table) fn compact(self) -> Self {
        let shape = self.shape();
        // SAFETY: a live entry of such a shape has its place in a slab.
        if Self::is_in_slab(shape) && unsafe { slabs::is_to_move(self.at, Self::class(shape)) } {
            self.moved(shape)
        } else {
            self
        }
    }

    fn moved(self, shape: Shape) -> Self {
        let moved = Self::allocate(shape);
        // SAFETY: both allocations have at least this size. The old one is freed without its value, which so keeps one owner.
        unsafe { ptr::copy_nonoverlapping(self.pointer(), moved.pointer(), Self::HEAD_BYTES + shape.size()) };
        self.deallocate(shape);
        moved
    }

    /// A shared string stays, since a copy would take more memory.
    fn reallocate_string(self, counts: &mut Reallocations) {
        if self.heap_parts().is_some_and(|parts| parts.shared().is_none())
            && let Some(mut bytes) = self.take_heap()
        {
            counts.move_vec(&mut bytes);
            self.put_heap(bytes);
        }
    }

    fn reallocate_object(self, counts: &mut Reallocations) {
        if self.flags() & KIND == OBJECT && counts.admit(size_of::<V>()) {
            let at = self.part(self.shape().value_at()).cast::<*mut V>();
            // SAFETY: the pointer of a Box is here, and it is replaced at once.
            unsafe { at.write_unaligned(Box::into_raw(Box::new(*Box::from_raw(at.read_unaligned())))) };
        }
    }

    #[inline]
    pub(super) fn heap_parts(self) -> Option<HeapParts> {
        // SAFETY: the kind says what was written here.
        layout::is_heap(self.flags())
            .then(|| unsafe { self.part(self.shape().value_at()).cast::<HeapParts>().read_unaligned() })
    }
}
