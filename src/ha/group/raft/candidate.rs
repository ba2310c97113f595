//! A candidate collects pre-votes (§9.6), and then votes (§3.4).

use std::collections::BTreeSet;

use super::common::Common;
use super::io::{Ballot, Body};
use crate::group::membership::DiskId;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Candidate {
    /// It only asks whether it could win. So a member that is cut off does not raise its epoch, and does not depose
    /// the primary when it comes back.
    pub is_pre_vote: bool,
    votes: BTreeSet<DiskId>,
}

impl Candidate {
    pub fn ask_for_pre_votes(common: &mut Common) -> Candidate {
        ask(common, Body::AskPreVote(common.log.end()));
        Candidate { is_pre_vote: true, votes: BTreeSet::new() }
    }

    pub fn ask_for_votes(common: &mut Common) -> Candidate {
        common.set_ballot(Ballot { epoch: common.ballot.epoch + 1, vote: Some(common.disk) });
        ask(common, Body::AskVote(common.log.end()));
        Candidate { is_pre_vote: false, votes: BTreeSet::new() }
    }

    pub fn on_vote(&mut self, voter: DiskId, is_pre_vote: bool) {
        if is_pre_vote == self.is_pre_vote {
            self.votes.insert(voter);
        }
    }

    /// Like any other, its own vote counts only when it is on disk.
    pub fn has_won(&self, common: &Common) -> bool {
        let has_own = common.ballot == common.saved || common.faults.votes_before_save;
        has_own
            && common
                .log
                .membership()
                .has_majority(|voter| voter == common.disk || self.votes.contains(&voter))
    }
}

fn ask(common: &mut Common, request: Body) {
    let (own, membership) = (common.disk, common.log.membership());
    membership.voters().filter(|voter| *voter != own).for_each(|voter| common.send(voter, request.clone()));
}
