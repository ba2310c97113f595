//! Moves the allocations of a table, a bucket at a time. Nothing else changes: no content, order, mark or count of bytes.
#![allow(unsafe_code)]

use super::bucket::Bucket;
use super::chain::{self, Place};
use super::store::Table;
use crate::types::Payload;
use crate::types::reallocation::Reallocations;

impl<V: Payload> Table<V> {
    /// Moves the chain with this number, and returns the next number if there is one. `each` gets every key, with its object if
    /// that has an allocation of its own. It must not change the object's size.
    pub(crate) fn defrag(
        &mut self,
        index: usize,
        counts: &mut Reallocations,
        mut each: impl FnMut(&[u8], Option<&mut V>, &mut Reallocations),
    ) -> Option<usize> {
        let next = Some(index + 1).filter(|next| *next < self.directory.len());
        next.into_iter().for_each(|next| self.prefetch_entries(next));
        if index == 0 && !self.is_empty() {
            self.directory.reallocate(counts);
        }
        let mut rest = (index < self.directory.len()).then(|| self.directory.bucket(index));
        while let Some(bucket) = rest {
            // SAFETY: the bucket is in a chain of this table, which is held exclusively.
            rest = unsafe {
                self.reallocate_entries(bucket, counts, &mut each);
                chain::reallocate_next(bucket)
            };
        }
        next
    }

    /// # Safety
    /// The bucket must belong to this table.
    unsafe fn reallocate_entries(
        &mut self,
        bucket: *mut Bucket,
        counts: &mut Reallocations,
        each: &mut impl FnMut(&[u8], Option<&mut V>, &mut Reallocations),
    ) {
        // SAFETY: occupied places hold live entries. Each gets its new address before anything else can read it.
        unsafe {
            for index in (*bucket).occupied() {
                let entry = self.entry_at(Place { bucket, index }).reallocate(counts);
                (*bucket).readdress(index, entry.pointer());
                each(entry.key(), entry.object_mut(), counts);
            }
        }
    }

    /// Moves those entries of a chain whose slabs are to be freed.
    pub(crate) fn compact(&mut self, index: usize) {
        if index + 1 < self.directory.len() {
            self.prefetch_entries(index + 1);
        }
        let mut rest = (index < self.directory.len()).then(|| self.directory.bucket(index));
        while let Some(bucket) = rest {
            // SAFETY: as in `reallocate_entries`.
            unsafe {
                for index in (*bucket).occupied() {
                    let entry = self.entry_at(Place { bucket, index }).compact();
                    (*bucket).readdress(index, entry.pointer());
                }
                rest = (*bucket).link();
            }
        }
    }

    /// The object of a key, if it has an allocation of its own. The caller must not change the object's size.
    pub(crate) fn object_to_defrag(&mut self, hash: u64, key: &[u8]) -> Option<&mut V> {
        // SAFETY: the place was just found, and the table is held exclusively.
        unsafe { self.entry_at(self.find(hash, key)?).object_mut() }
    }
}
