//! The table of a hash slot that has left its database.

use std::rc::Rc;

use super::cleared::Cleared;
use crate::types::{EntryRef, Table};

/// The keys that a hash slot had when it was trimmed. A snapshot or an index that still needs them holds a clone.
#[doc(hidden)]
#[derive(Clone)]
pub struct Trimmed {
    pub(super) slot: u16,
    pub(super) table: Rc<Table>,
}

impl Trimmed {
    /// Shows the entries of a bucket, and returns the next cursor. A walk begins and ends with 0.
    pub fn scan(&self, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        self.table.scan(cursor, each)
    }

    /// Bytes allocated, by size class.
    pub fn memory_bytes(&self) -> usize {
        self.table.memory_bytes()
    }

    /// Whether another clone exists.
    pub fn is_shared(&self) -> bool {
        Rc::strong_count(&self.table) > 1
    }

    /// The last clone gives the keys, to be freed in steps.
    pub fn into_cleared(self) -> Cleared {
        Cleared::new(Rc::into_inner(self.table).into_iter().collect())
    }
}

impl std::fmt::Debug for Trimmed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Trimmed({})", self.slot)
    }
}
