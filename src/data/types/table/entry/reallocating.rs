//! Moves an entry and its value to new allocations.

use std::ptr;

use super::RawEntry;
use crate::types::Payload;
use crate::types::reallocation::Reallocations;
use crate::types::table::heap::HeapParts;
use crate::types::table::layout::{HEAP, KIND, OBJECT};

impl<V: Payload> RawEntry<V> {
    /// Moves the entry, and the allocation that it points to. The old pointer is invalid afterwards.
    pub(in crate::types::table) fn reallocate(self, counts: &mut Reallocations) -> Self {
        self.reallocate_string(counts);
        self.reallocate_object(counts);
        let shape = self.shape();
        if !counts.admit(shape.class(Self::HEAD_BYTES)) {
            return self;
        }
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

    fn heap_parts(self) -> Option<HeapParts> {
        // SAFETY: the kind says what was written here.
        (self.flags() & KIND == HEAP)
            .then(|| unsafe { self.part(self.shape().value_at()).cast::<HeapParts>().read_unaligned() })
    }
}
