//! What holds after every input, whatever servers, other sentinels, operators and injected bugs do.
//!
//! Only builds with assertions check it. A tick checks all groups, any other input the group that it
//! concerns.

use super::Sentinel;
use super::context::Context;
use super::group::Group;
use super::stage::{Failover, Request, Stage};

impl Sentinel {
    /// Checks all groups, and their ties to the other sentinels.
    pub(super) fn check_invariants(&self) {
        if !cfg!(debug_assertions) {
            return;
        }
        let context = &self.context;
        for group in self.groups.values() {
            group.check_invariants(context);
            debug_assert!(!group.has_member(&context.id), "a sentinel's own vote counts once");
            debug_assert!(
                group.members.keys().all(|id| context.peers.contains_key(id)),
                "each sentinel that counts for a majority can be asked"
            );
        }
    }
}

impl Group {
    /// Checks what takes no walk over the group's servers and sentinels.
    pub(super) fn check_invariants(&self, context: &Context) {
        debug_assert!(self.servers.contains_key(&self.primary), "the primary is a server of the group");
        debug_assert!(
            self.down_since.is_none() || self.primary().down_since.is_some(),
            "a primary is objectively down only while this sentinel considers it down"
        );
        debug_assert!(
            self.vote.epoch <= context.epoch(),
            "no vote is from a later epoch than the sentinel's"
        );
        if let Some(claim) = &self.claim {
            debug_assert!(self.servers.contains_key(&claim.id), "a server that is being examined is known");
            debug_assert_ne!(claim.id, self.primary, "the end of a claim would remove the primary");
        }
        if let Some(failover) = &self.failover {
            self.check_failover(context, failover);
        }
    }

    fn check_failover(&self, context: &Context, failover: &Failover) {
        let Failover { epoch, stage, request, replaced, .. } = *failover;
        debug_assert!(
            self.vote.epoch > epoch
                || self.vote.epoch == epoch && self.vote.leader.as_ref() == Some(&context.id),
            "a sentinel has its own vote in the epoch of its failover"
        );
        debug_assert_ne!(stage.chosen(), Some(self.primary), "the primary is not the replica to promote");
        debug_assert_ne!(replaced, Some(self.primary), "the new primary is not the replaced one");
        let fits_request = match stage {
            Stage::Election { .. } => matches!(request, None | Some(Request::Coordinated)),
            Stage::Handover { .. } => request.is_some(),
            Stage::CatchingUp { .. } => matches!(request, Some(Request::Best | Request::Given(_))),
            Stage::Promotion { .. } => request != Some(Request::Coordinated),
            Stage::Selection | Stage::Reconfiguring => true,
        };
        debug_assert!(fits_request, "{stage:?} is no stage of a failover with the request {request:?}");
    }

    /// Whether the epoch of the failover in progress is on disk, and with it this sentinel's own vote.
    pub(super) fn is_failover_saved(&self, context: &Context) -> bool {
        self.failover.as_ref().is_some_and(|failover| context.saves.has(failover.change))
    }
}
