//! What holds for the state of modules whenever none of their code runs, whatever modules and injected bugs have done.
//!
//! Only builds with assertions check it, before each step of background work.

use super::hosted::Hosted;

impl Hosted {
    pub(super) fn check_invariants(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        self.waits.check_invariants();
        debug_assert!(
            !self.is_lent,
            "the node's thread would use the allocator's state of a module's thread"
        );
        debug_assert!(
            !self.has_stray_write,
            "a write that no replica gets has led to a reload at the end of its hold"
        );
        debug_assert!(
            self.calls.audiences.is_empty(),
            "the writes of clients would go only where a module's call wanted"
        );
        debug_assert!(
            self.calls.reader.is_none(),
            "the reads of others would be tracked for a module's client"
        );
        debug_assert!(!self.calls.is_direct, "the keys of clients would be propagated twice");
        debug_assert!(!self.calls.is_quiet, "the writes of clients would cause no keyspace events");
    }
}
