//! What holds for a node's handoffs after each input, whatever other nodes, files, operators and injected bugs do.
//!
//! Only builds with assertions check it. A node without a record has nothing to check.

use super::progress::Progress;
use super::rules::Stage;
use crate::cluster::state::Cluster;

impl Cluster {
    /// Checks each handoff, and that requests wait for it. Call it when the conclusions from an input have been drawn.
    pub(in crate::cluster) fn check_handoff_invariants(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        for (name, progress) in &self.handoffs.open {
            debug_assert!(*name == progress.record.name, "a question about a job finds that job's record");
            progress.check_invariants();
            let owned = progress.record.slots.and(&self.myself().slots);
            debug_assert!(
                progress.is_served || owned.without(&self.handoffs.held).is_empty(),
                "no request runs for a slot whose handoff is undecided"
            );
        }
    }
}

impl Progress {
    /// Checks that what this node has learnt fits its record, and is not older than its last step.
    fn check_invariants(&self) {
        let stage = self.record.stage;
        debug_assert!(
            !self.is_served || stage == Stage::Ready,
            "a source does not serve slots that it has given"
        );
        debug_assert!(!self.is_withdrawn || stage == Stage::Given, "only a source withdraws");
        debug_assert!(
            self.heard.is_none_or(|heard| heard.asked_at >= self.since),
            "no step rests on an answer from before the last step"
        );
    }
}
