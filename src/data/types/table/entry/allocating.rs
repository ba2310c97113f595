//! Where an entry gets its memory: from a slab, or from the allocator.

use std::alloc::{Layout, alloc, dealloc, handle_alloc_error};
use std::marker::PhantomData;
use std::ptr::NonNull;

use super::RawEntry;
use crate::types::table::layout::Shape;
use crate::types::table::places::{DENSE_BYTES_MAX, PLACE_BYTES_MAX, QUANTUM_BYTES, place_bytes};
use crate::types::table::slabs;
use crate::types::{Payload, size_class};

impl<V: Payload> RawEntry<V> {
    /// The bytes to allocate for an entry with its head, rounded up to the size class.
    #[inline(always)]
    pub(super) fn class(shape: Shape) -> usize {
        match Self::HEAD_BYTES + shape.size() {
            bytes @ ..=DENSE_BYTES_MAX if V::SLABS.is_some() => {
                (bytes + QUANTUM_BYTES - 1) & !(QUANTUM_BYTES - 1)
            }
            bytes @ ..=PLACE_BYTES_MAX if V::SLABS.is_some() => place_bytes(bytes),
            bytes => size_class(bytes),
        }
    }

    /// A sanitizer sees the bounds of an entry only if it is an allocation.
    #[inline(always)]
    pub(super) fn is_in_slab(shape: Shape) -> bool {
        V::SLABS.is_some()
            && Self::HEAD_BYTES + shape.size() <= PLACE_BYTES_MAX
            && !cfg!(any(sanitized, miri))
    }

    /// Allocates an uninitialised entry of this shape.
    #[inline(always)]
    pub(super) fn allocate(shape: Shape) -> Self {
        let at = if Self::is_in_slab(shape) {
            slabs::allocate(Self::class(shape))
        } else {
            Self::allocate_alone(shape)
        };
        assert!(
            at.addr().get() >> 48 == 0,
            "user space ends below 2^48, which leaves the table's tags their room"
        );
        Self { at, holds: PhantomData }
    }

    #[inline]
    fn allocate_alone(shape: Shape) -> NonNull<u8> {
        assert!(shape.key_len <= u32::MAX as usize, "the protocol admits no key of 4 GiB");
        let layout = Self::allocation(shape);
        // SAFETY: an entry is never empty, so neither is the layout.
        NonNull::new(unsafe { alloc(layout) }).unwrap_or_else(|| handle_alloc_error(layout))
    }

    #[inline]
    fn allocation(shape: Shape) -> Layout {
        // Never fails: sizes are sums of a key below 4 GiB and a few bytes, the alignment is a power of two.
        Layout::from_size_align(Self::class(shape), 8).expect("an entry is far smaller than isize::MAX")
    }

    #[inline(always)]
    pub(super) fn deallocate(self, shape: Shape) {
        // SAFETY: `allocate` made the same choice, because an entry keeps its size class for as long as it stays in place.
        unsafe {
            match Self::is_in_slab(shape) {
                true => slabs::free(self.at, Self::HEAD_BYTES + shape.size()),
                false => dealloc(self.at.as_ptr(), Self::allocation(shape)),
            }
        }
    }
}
