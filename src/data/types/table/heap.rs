//! Strings that have an allocation of their own, and what their entry stores of them.
//!
//! An entry owns its string or shares it. Other holders are replies that a client has not read yet, and
//! copies of the entry. A shared string never changes. An entry that wants to change it copies it first,
//! unless the other holders are gone.
//!
//! COPY and snapshots share a string of 16 KB and more. So does a reply that waits behind other output, and any
//! reply from 256 KB on. APPEND and SETRANGE are among the commands that change a string in place.
#![allow(unsafe_code)]

use std::mem::ManuallyDrop;
use std::ptr;
use std::sync::Arc;

/// The parts of an owned `Vec<u8>`, or of an `Arc` of one. Copying the parts does not copy the ownership:
/// only one of all copies may be turned back into the string or freed.
#[derive(Clone, Copy)]
#[repr(C)]
pub(super) struct HeapParts {
    pub at: *mut u8,
    /// The capacity of the `Vec<u8>` that `at` belongs to. Or, if the bit [`SHARED`] is set, the pointer of
    /// an `Arc` of it.
    owner: *mut Vec<u8>,
    pub len: usize,
}

/// Marks the pointer of an `Arc`. No capacity and no address has this bit.
const SHARED: usize = 1 << (usize::BITS - 1);

impl HeapParts {
    pub fn from_vec(bytes: Vec<u8>) -> Self {
        let mut bytes = ManuallyDrop::new(bytes);
        Self {
            at: bytes.as_mut_ptr(),
            owner: ptr::without_provenance_mut(bytes.capacity()),
            len: bytes.len(),
        }
    }

    pub fn from_arc(string: Arc<Vec<u8>>) -> Self {
        let (at, len) = (string.as_ptr().cast_mut(), string.len());
        Self { at, owner: Arc::into_raw(string).cast_mut().map_addr(|address| address | SHARED), len }
    }

    /// The pointer of the `Arc`, if the string is shared.
    pub fn shared(self) -> Option<*const Vec<u8>> {
        (self.owner.addr() & SHARED != 0)
            .then(|| self.owner.map_addr(|address| address & !SHARED).cast_const())
    }

    /// # Safety
    /// The string must not have been freed.
    pub unsafe fn capacity(self) -> usize {
        // SAFETY: the caller guarantees that the string is alive.
        self.shared().map_or(self.owner.addr(), |string| unsafe { (*string).capacity() })
    }

    /// Returns the string, or a copy of it if it has other holders.
    ///
    /// # Safety
    /// The parts must own the string, and must not be used afterwards.
    pub unsafe fn into_vec(self) -> Vec<u8> {
        match self.shared() {
            // SAFETY: `from_vec` made these parts, and the caller guarantees that they own the string.
            None => unsafe { Vec::from_raw_parts(self.at, self.len, self.owner.addr()) },
            // SAFETY: `from_arc` made these parts, and the caller guarantees that they own a reference to the
            // string.
            Some(string) => Arc::unwrap_or_clone(unsafe { Arc::from_raw(string) }),
        }
    }

    /// Gives up the entry's hold on the string. The string is freed if it has no other holder.
    ///
    /// # Safety
    /// The parts must own the string, and must not be used afterwards.
    pub unsafe fn free(self) {
        match self.shared() {
            // SAFETY: the caller guarantees it.
            None => drop(unsafe { self.into_vec() }),
            // SAFETY: `from_arc` made these parts, and the caller guarantees that they own a reference to the
            // string.
            Some(string) => drop(unsafe { Arc::from_raw(string) }),
        }
    }

    /// Makes the string shareable. Its bytes do not move.
    ///
    /// # Safety
    /// The parts must own the string, and must not be used afterwards.
    pub unsafe fn into_arc(self) -> Arc<Vec<u8>> {
        match self.shared() {
            // SAFETY: the caller guarantees it.
            None => Arc::new(unsafe { self.into_vec() }),
            // SAFETY: `from_arc` made these parts, and the caller guarantees that they own a reference to the
            // string.
            Some(string) => unsafe { Arc::from_raw(string) },
        }
    }
}
