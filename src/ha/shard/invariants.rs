//! What holds after each record of a shard's log.
//!
//! A state or a record may come from a damaged file, or from a primary with an injected bug. So nothing is asserted of
//! a state by itself, only of what a record does to any state. Only builds with assertions check it.

use super::state::{Record, ShardState};
use crate::cluster::SlotSet;

impl ShardState {
    /// The state before a record, in builds with assertions.
    pub(super) fn copy_for_check(&self) -> Option<ShardState> {
        cfg!(debug_assertions).then(|| self.clone())
    }

    /// Checks the state that `record` has made of the state `before`.
    pub(super) fn check_invariants(&self, before: &ShardState, record: &Record) {
        // This record replaces the whole state.
        if matches!(record, Record::State(_)) {
            return;
        }
        debug_assert!(
            matches!(record, Record::Learn(_)) || self.revision > before.revision,
            "a repair that was planned before a record is refused after it"
        );
        debug_assert!(self.needs_repair || !before.needs_repair, "only a repair ends the need for one");
        self.check_slots(before, record);
        self.check_versions(before, record);
    }

    /// Checks which slots the shard owns, and of which it keeps the keys.
    fn check_slots(&self, before: &ShardState, record: &Record) {
        match (record, &self.job) {
            (Record::Give, Some(job)) => {
                debug_assert!(
                    !self.owned.overlaps(&job.moved.slots),
                    "a source does not own what it has given"
                )
            }
            (Record::Take, _) => {
                debug_assert!(self.owned == before.stored(), "a target owns what it has taken")
            }
            _ => debug_assert!(self.owned == before.owned, "only GIVE and TAKE change the owner of a slot"),
        }
        let may_delete_keys = match record {
            Record::Begin(_) | Record::Import(_) | Record::Done | Record::Abort => true,
            Record::Drop(moved) => before.job.as_ref().is_some_and(|job| job.moved == *moved),
            _ => false,
        };
        debug_assert!(
            may_delete_keys || self.stored() == before.stored(),
            "keys are deleted only with the job that they belong to"
        );
    }

    /// Checks that the versions remember each move, so that a late request for it is recognised.
    fn check_versions(&self, before: &ShardState, record: &Record) {
        let has_reached = |slots: &SlotSet, version| self.versions.values_of(slots).all(|own| own >= version);
        match (record, &before.job) {
            (Record::Begin(moved) | Record::Import(moved), _) => {
                debug_assert!(
                    has_reached(&moved.slots, moved.version),
                    "no two moves of a slot share a version"
                )
            }
            (Record::Drop(moved), _) => debug_assert!(
                has_reached(&moved.slots.without(&self.owned), moved.version),
                "an IMPORT that arrives after its DROP is refused"
            ),
            (Record::Take, Some(job)) => debug_assert!(
                has_reached(&job.moved.slots, job.moved.version.saturating_add(1)),
                "a repeated TAKE finds that the slots were taken"
            ),
            _ => {}
        }
    }
}
