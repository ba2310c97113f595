//! What holds for a region's state whenever no handler runs, whatever clients, peers, files and injected bugs do.
//!
//! Only builds with assertions check it: after each atomic batch, record and change of role, and in each tick.

use super::state::{RegionState, Source};

impl RegionState {
    #[inline]
    pub(super) fn check_invariants(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        self.check_no_handler_runs();
        self.check_writer();
        debug_assert!(
            self.unsaved_adoption.is_none() || self.store.is_some(),
            "an adoption that is gone would keep the links closed"
        );
        debug_assert!(self.loading.is_none() || self.incoming.is_none(), "a file has the metadata only once");
        if let Some(store) = &self.store {
            store.check_invariants();
        }
    }

    fn check_no_handler_runs(&self) {
        debug_assert!(
            self.source == Source::Other,
            "a change after the handler would count as the handler's"
        );
        debug_assert!(
            self.aside.is_empty(),
            "a key that stays aside is lost here, and lives on at the peers"
        );
        debug_assert!(self.changed.is_empty(), "the next handler would record these keys as replaced");
    }

    fn check_writer(&self) {
        debug_assert!(self.peers.is_none() || self.store.is_some(), "a writer ends with its metadata");
        let Some(dot) = self.batch.dot() else { return };
        debug_assert!(
            self.peers.as_ref().is_some_and(|peers| peers.writer == dot.writer),
            "an open batch ends with its writer"
        );
        debug_assert!(
            self.store.as_ref().is_some_and(|store| !store.vector.covers(dot)),
            "peers would skip a batch whose dot has been used"
        );
    }
}
