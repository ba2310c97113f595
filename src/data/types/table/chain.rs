//! Chains: a bucket and its overflow buckets. Every bucket of a chain but the last holds six entries and the
//! link. An overflow bucket is never empty, because a removal fills the gap with the last entry of the chain.
//!
//! The safety contract is the same for all functions here. They take a pointer to the first bucket of a
//! chain. The bucket must be in memory that a table owns. The caller must hold that table exclusively or, for
//! functions that only read, at least shared.
#![allow(unsafe_code)]

use std::alloc::{Layout, alloc_zeroed, dealloc, handle_alloc_error};
use std::ptr;

use super::bucket::{Bucket, Cell, LINK};

/// Where an entry is: a bucket, and the index within it.
#[derive(Clone, Copy)]
pub(super) struct Place {
    pub bucket: *mut Bucket,
    pub index: usize,
}

/// Iterates over the buckets of a chain, first to last.
pub(super) struct Buckets(Option<*mut Bucket>);

impl Iterator for Buckets {
    type Item = *mut Bucket;

    #[inline]
    fn next(&mut self) -> Option<*mut Bucket> {
        let bucket = self.0?;
        // SAFETY: the contract of `buckets` says that the chain is alive.
        self.0 = unsafe { (*bucket).link() };
        Some(bucket)
    }
}

/// # Safety
/// The chain must stay alive and unchanged while the iterator is used.
#[inline]
pub(super) unsafe fn buckets(first: *mut Bucket) -> Buckets {
    Buckets(Some(first))
}

/// Counts the entries of a chain, and those of them that have an expiry.
///
/// # Safety
/// The contract in the head of this module applies.
pub(super) unsafe fn count(first: *mut Bucket) -> (usize, usize) {
    // SAFETY: the chain is alive and does not change here.
    unsafe {
        buckets(first).fold((0, 0), |(all, volatile), bucket| {
            (all + (*bucket).occupied().len(), volatile + (*bucket).volatile_len())
        })
    }
}

/// Adds a cell at the end of a chain. `overflow` is the table's count of overflow buckets.
///
/// # Safety
/// The contract in the head of this module applies.
#[inline]
pub(super) unsafe fn push(first: *mut Bucket, cell: Cell, overflow: &mut usize) -> Place {
    // SAFETY: the chain is alive and held exclusively. Nothing else refers to a new overflow bucket.
    unsafe {
        let mut bucket = first;
        while let Some(next) = (*bucket).link() {
            bucket = next;
        }
        if let Some(index) = (*bucket).free_slot() {
            (*bucket).put(index, cell);
            return Place { bucket, index };
        }
        extend(bucket, cell, overflow)
    }
}

#[cold]
unsafe fn extend(last: *mut Bucket, cell: Cell, overflow: &mut usize) -> Place {
    let layout = Layout::new::<Bucket>();
    // SAFETY: a bucket is not zero-sized, a bucket of all zeros is empty, and `last` is alive and held
    // exclusively.
    unsafe {
        let next = alloc_zeroed(layout).cast::<Bucket>();
        if next.is_null() {
            handle_alloc_error(layout);
        }
        *overflow += 1;
        (*next).put(0, (*last).take(LINK));
        (*next).put(1, cell);
        (*last).set_link(next);
        Place { bucket: next, index: 1 }
    }
}

/// Removes the cell at `place`, which must hold an entry of this chain.
///
/// # Safety
/// The contract in the head of this module applies.
#[inline]
pub(super) unsafe fn remove(first: *mut Bucket, place: Place, overflow: &mut usize) -> Cell {
    // SAFETY: the chain is alive and held exclusively.
    unsafe {
        let cell = (*place.bucket).take(place.index);
        if (*first).link().is_some() {
            fill_hole(first, place, overflow);
        }
        cell
    }
}

unsafe fn fill_hole(first: *mut Bucket, hole: Place, overflow: &mut usize) {
    // SAFETY: the chain is alive and held exclusively. The last bucket is freed only when it is empty and
    // unlinked.
    unsafe {
        let (mut before, mut last) = (first, first);
        while let Some(next) = (*last).link() {
            (before, last) = (last, next);
        }
        if hole.bucket != last
            && let Some(index) = (*last).occupied().last()
        {
            (*hole.bucket).put(hole.index, (*last).take(index));
        }
        if (*last).occupied().len() == 0 {
            (*before).clear_link();
            dealloc(last.cast(), Layout::new::<Bucket>());
            *overflow -= 1;
        }
    }
}

/// Moves the overflow bucket behind this bucket to a new allocation, and returns it.
///
/// # Safety
/// The contract in the head of this module applies, but to any bucket of a chain.
pub(super) unsafe fn reallocate_next(bucket: *mut Bucket) -> Option<*mut Bucket> {
    // SAFETY: `extend` allocates an overflow bucket with the layout of a Box. The only link to it is replaced at once.
    unsafe {
        let moved = Box::into_raw(Box::new(*Box::from_raw((*bucket).link()?)));
        (*bucket).clear_link();
        (*bucket).set_link(moved);
        Some(moved)
    }
}

/// Empties a chain, and returns what its first bucket held. The caller must [take](take_overflow) the others.
///
/// # Safety
/// The contract in the head of this module applies.
#[inline]
pub(super) unsafe fn take_first(first: *mut Bucket) -> Bucket {
    // SAFETY: the caller holds the bucket exclusively. It is left as all zeros, which is an empty bucket.
    unsafe {
        let old = ptr::read(first);
        ptr::write_bytes(first, 0, 1);
        old
    }
}

/// Frees an overflow bucket, and returns what it held.
///
/// # Safety
/// `bucket` must be the link of a bucket that was taken, and must not be used afterwards.
pub(super) unsafe fn take_overflow(bucket: *mut Bucket, overflow: &mut usize) -> Bucket {
    *overflow -= 1;
    // SAFETY: `extend` allocated it with this layout, and it is read before it is freed.
    unsafe {
        let old = ptr::read(bucket);
        dealloc(bucket.cast(), Layout::new::<Bucket>());
        old
    }
}
