//! A primary replicates its log, commits entries, confirms output, and changes the membership.
//!
//! **Rounds** (§6.4). Output waits for the next round. A round is confirmed when a majority has answered a message
//! that was sent after it began, and all entries from before it are committed. So no other primary can have
//! committed anything before the output was made, and the output shows nothing that could still be undone.

use std::collections::VecDeque;

use bytes::Bytes;
use seawall_base::sometimes;

use super::common::Common;
use super::io::{Appended, Body};
use super::progress::{Progress, Supply};
use crate::group::entry::{Entry, Note};
use crate::group::membership::{DiskId, Membership};

/// A round that is not confirmed yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Round {
    number: u64,
    /// The end of the log when it began.
    end: u64,
}

/// A planned failover (§3.10).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Handover {
    to: DiskId,
    /// When this round is confirmed, all earlier requests have been answered.
    round: u64,
    is_ordered: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Primary {
    pub followers: Vec<Progress>,
    /// Where the first entry of this epoch ends.
    first_end: u64,
    rounds: VecDeque<Round>,
    wants_round: bool,
    handover: Option<Handover>,
}

/// Replication.
impl Primary {
    /// Begins the epoch with an entry, whose commit also commits all earlier ones (§3.6.2).
    pub fn new(common: &mut Common) -> Primary {
        let mut primary = Primary {
            followers: Vec::new(),
            first_end: 0,
            rounds: VecDeque::new(),
            wants_round: false,
            handover: None,
        };
        primary.append_note(common, common.log.membership(), Supply::Streaming);
        primary.first_end = common.log.end().offset;
        primary
    }

    /// Whether its log is known to contain all that is committed.
    pub fn is_established(&self, common: &Common) -> bool {
        common.commit >= self.first_end
    }

    pub fn on_propose(&mut self, common: &mut Common, effects: Bytes) {
        common.append(Entry::of_effects(effects));
        self.wants_round = true;
    }

    pub fn on_confirm(&mut self) {
        self.wants_round = true;
    }

    /// Entries are sent before they are on the primary's own disk (§10.2.1).
    pub fn on_flush(&mut self, common: &mut Common) {
        let has_begun = self.begin_round(common);
        for follower in &mut self.followers {
            if !follower.send_entries(common) && has_begun && follower.is_heard {
                follower.send_heartbeat(common);
            }
        }
        self.advance(common);
    }

    /// Reads share the next round while one is under way. Writes do not wait for that.
    fn begin_round(&mut self, common: &mut Common) -> bool {
        let end = common.log.end().offset;
        let begins = self.wants_round && self.rounds.back().is_none_or(|last| last.end < end);
        if begins {
            (common.round, self.wants_round) = (common.round + 1, false);
            self.rounds.push_back(Round { number: common.round, end });
        }
        begins
    }

    pub fn on_heartbeat(&mut self, common: &mut Common) {
        self.followers.iter_mut().for_each(|follower| follower.on_heartbeat(common));
        if let Some(Handover { to, is_ordered: true, .. }) = self.handover {
            common.send(to, Body::TakeOver);
        }
    }

    pub fn on_appended(&mut self, common: &mut Common, from: DiskId, answer: Appended) {
        if let Some(follower) = self.follower_mut(from) {
            follower.on_appended(common, answer);
            self.advance(common);
        }
    }

    pub fn follower_mut(&mut self, disk: DiskId) -> Option<&mut Progress> {
        self.followers.iter_mut().find(|follower| follower.disk == disk)
    }

    fn follower(&self, disk: DiskId) -> Option<&Progress> {
        self.followers.iter().find(|follower| follower.disk == disk)
    }

    /// Without a majority it steps down, so that its clients look for another primary (§6.2).
    pub fn hears_majority(&self, common: &Common) -> bool {
        common
            .log
            .membership()
            .has_majority(|voter| self.follower(voter).is_none_or(|follower| follower.is_heard))
    }
}

/// Commit.
impl Primary {
    pub fn advance(&mut self, common: &mut Common) {
        self.advance_commit(common);
        self.advance_rounds(common);
        self.advance_handover(common);
    }

    /// An entry of an earlier epoch can still be replaced although a majority has it (§3.6.2, figure 3.7).
    fn advance_commit(&self, common: &mut Common) {
        let own = common.log.synced();
        let acknowledged =
            |voter| self.follower(voter).map_or(own, |follower| self.counted(common, follower));
        let reached = common.log.membership().reached_by_majority(acknowledged);
        if reached >= self.first_end || common.faults.commits_earlier_epoch {
            sometimes!("group: commit without the primary's own disk", reached > own);
            common.commit_to(reached);
        }
    }

    fn counted(&self, common: &Common, voter: &Progress) -> u64 {
        if !common.faults.learner_counts {
            return voter.acknowledged;
        }
        let learners = self.followers.iter().filter(|other| !common.log.membership().is_voter(other.disk));
        learners.fold(voter.acknowledged, |most, learner| most.max(learner.acknowledged))
    }

    fn advance_rounds(&mut self, common: &mut Common) {
        let answered = |voter| self.follower(voter).map_or(common.round, |follower| follower.round);
        let answered = common.log.membership().reached_by_majority(answered);
        let answered = if common.faults.reads_without_round { common.round } else { answered };
        while let Some(round) =
            self.rounds.pop_front_if(|it| it.number <= answered && it.end <= common.commit)
        {
            common.confirmed = round.number;
        }
    }
}

/// Changes of the membership, and of the primary.
impl Primary {
    /// One change at a time (§4.1). None begins before an entry of this epoch is committed, since an earlier
    /// primary may have written another one (Ongaro, "bug in single-server membership changes", 2015).
    pub fn may_change(&self, common: &Common) -> bool {
        let awaited = if common.faults.changes_twice { self.first_end } else { common.log.last_note_end() };
        common.commit >= awaited && self.handover.is_none()
    }

    /// A primary never removes itself. It hands its role over first (§4.2.2). No voter becomes a learner, which
    /// could then have the only complete log, and would not stand for election.
    pub fn on_change(&mut self, common: &mut Common, new: Membership) {
        if new.iter().any(|member| !member.is_voter && common.log.membership().is_voter(member.disk)) {
            return;
        }
        if self.may_change(common)
            && new.is_one_step_from(&common.log.membership())
            && new.is_voter(common.disk)
        {
            sometimes!("group: membership changes");
            self.append_note(common, new, Supply::Probing);
        }
    }

    /// The membership is in force as soon as it is written (§4.1). New followers are supplied as `supply` says.
    fn append_note(&mut self, common: &mut Common, membership: Membership, supply: Supply) {
        self.followers.retain(|follower| membership.get(follower.disk).is_some());
        for member in membership.iter().filter(|member| member.disk != common.disk) {
            if self.follower(member.disk).is_none() {
                self.followers.push(Progress::new(member.disk, supply, common.log.end().offset));
            }
        }
        common.append(Entry::of_note(Note { epoch: common.ballot.epoch, membership }));
    }

    pub fn on_hand_over(&mut self, common: &Common, to: Option<DiskId>) {
        let to = to.filter(|to| *to != common.disk && common.log.membership().is_voter(*to));
        self.handover = to.map(|to| Handover { to, round: common.round + 1, is_ordered: false });
        self.wants_round |= to.is_some();
    }

    fn advance_handover(&mut self, common: &mut Common) {
        let Some(Handover { to, round, is_ordered: false }) = self.handover else { return };
        let has_all =
            self.follower(to).is_some_and(|follower| follower.acknowledged == common.log.end().offset);
        if has_all && common.confirmed >= round {
            self.handover = Some(Handover { to, round, is_ordered: true });
            common.send(to, Body::TakeOver);
        }
    }

    pub fn has_ordered_takeover(&self) -> bool {
        self.handover.as_ref().is_some_and(|handover| handover.is_ordered)
    }
}
