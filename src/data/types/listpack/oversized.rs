//! Small values with a few long elements.
//!
//! Redis turns a hash, set or sorted set into a table as soon as one element is longer than its limit. A table costs some
//! hundred bytes, which is most of the memory of such a value. So it stays a lean listpack here while it is small as a
//! whole, and is marked as *oversized*. Clients and files see what Redis would show: it reports the encoding of a table,
//! and is saved as one. The mark stays when the long element has gone, as a table stays in Redis.

use super::{Listpack, ListpackRef, lean};

/// The limits of an oversized value. Within them, a lookup or a change takes about as long as in a table.
const BYTES_MAX: usize = 4096;
const ENTRIES_MAX: usize = 24;

impl Listpack {
    /// Marks a value that has `entries` fields or members, and gets one of `bytes` that exceeds the limit. False if it
    /// has to become a table. `is_name` says by their index which elements may be shared.
    #[inline(never)]
    pub(in crate::types) fn admit_long(
        &mut self,
        entries: usize,
        bytes: usize,
        is_name: fn(usize) -> bool,
    ) -> bool {
        let fits = lean::is_enabled() && entries <= ENTRIES_MAX && self.0.len() + bytes <= BYTES_MAX;
        if fits {
            self.mark_oversized(is_name);
        }
        fits
    }

    pub(in crate::types) fn mark_oversized(&mut self, is_name: fn(usize) -> bool) {
        if !self.view().is_lean() {
            lean::convert(&mut self.0, is_name);
        }
        lean::mark_oversized(&mut self.0);
    }
}

impl ListpackRef<'_> {
    /// Whether the value stands for a table.
    #[inline]
    pub(crate) fn is_oversized(self) -> bool {
        lean::is_oversized(self.0)
    }

    /// Whether files and payloads get the value in the form of a table.
    #[inline]
    pub(crate) fn is_saved_as_table(self) -> bool {
        self.is_oversized() || self.has_ambiguous()
    }

    /// Whether a value that has `entries` fields or members takes no further one, with this limit from the parameters.
    #[inline]
    pub(in crate::types) fn is_full(self, entries: usize, limit: usize) -> bool {
        entries >= limit || entries >= ENTRIES_MAX && self.is_oversized()
    }
}
