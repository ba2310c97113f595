//! What holds for the metadata after every record, whatever clients, peers and injected bugs do.
//!
//! Only builds with assertions check it. Nothing here walks through keys or elements.

use super::head::Head;
use super::state::{Pending, Store};
use super::tables::STAGED;

impl Store {
    /// Checks the state of merges and adoptions.
    #[doc(hidden)]
    pub fn check_invariants(&self) {
        debug_assert!(
            self.pending.is_none() || self.staged_parts == 0,
            "a lookup would take the staged parts of a merge for committed ones"
        );
        debug_assert!(
            self.tables.all.databases[STAGED].is_empty() || self.staged_parts > 0 || self.has_pending_merge(),
            "operations that are left from one merge would be applied with the next"
        );
        debug_assert!(
            self.spool.is_none() || self.staged_parts > 0 || self.has_pending_merge(),
            "the file of a merge ends with it"
        );
        if let Some(Pending::Adoption(dot)) = self.pending {
            debug_assert!(
                self.vector.covers(dot),
                "a merge would not send adopted keys whose dot is not covered"
            );
        }
    }
}

impl Head {
    /// Checks the head of a key that has been written here, or has got the operations of another server.
    #[inline]
    pub(super) fn check_invariants(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        match self.shown {
            Some(kind) => debug_assert!(self.part(kind).is_some(), "the real value has cells"),
            None => {
                debug_assert!(self.parts.is_empty(), "a key that has cells of some type shows one of them")
            }
        }
        for (at, part) in self.parts.iter().enumerate() {
            debug_assert!(self.parts[..at].iter().all(|it| it.kind != part.kind), "a type has one part");
        }
        for (at, (dot, _)) in self.ttls.iter().enumerate() {
            debug_assert!(
                self.ttls[..at].iter().all(|(it, _)| it != dot),
                "a batch leaves one cell of the TTL"
            );
        }
    }
}
