//! A voter's side of an election. It has one vote in an epoch, and sends it when it is on disk.

use std::time::Duration;

use seawall_base::sometimes;
use tracing::{info, warn};

use super::attempt::Vote;
use super::election::is_of_same_stream;
use super::link::LinkId;
use super::member::{Dismissal, Health, Member};
use super::message::{Body, Header, Status, flag};
use super::state::Cluster;

/// How long a replica that is known to lack writes gets no vote. The primary may come back with them.
const PATIENCE: Duration = Duration::from_secs(10);

impl Cluster {
    pub(super) fn on_vote_request(&mut self, link: LinkId, header: &Header) {
        self.note_rival(header.current_epoch);
        self.extend_handover(header.sender);
        if !self.myself().is_voter() && !self.faults.all_nodes_vote {
            return;
        }
        let is_repeated =
            |vote: &&mut Vote| vote.candidate == header.sender && self.vote_epoch == header.current_epoch;
        if let Some(vote) = self.vote.as_mut().filter(is_repeated) {
            vote.is_sent = false;
            sometimes!("cluster: vote is repeated");
        } else if let Some(reason) = self.objection(header) {
            self.note_refusal(format!(
                "{} in epoch {} because {reason}",
                header.sender, header.current_epoch
            ));
            self.correct(link, header);
        } else {
            self.grant(header);
        }
    }

    fn objection(&self, header: &Header) -> Option<&'static str> {
        let primary = self.member(header.sender).and_then(Member::primary).and_then(|id| self.member(id));
        let Some(primary) = primary.filter(|primary| Some(primary.id) == header.claim.primary) else {
            return Some("it is not known as a replica of that primary");
        };
        if header.current_epoch < self.current_epoch {
            sometimes!("cluster: no vote in a past epoch");
            Some("that epoch is over")
        } else if self.vote_epoch >= header.current_epoch && !self.faults.votes_twice {
            sometimes!("cluster: no second vote in an epoch");
            Some("this node has voted in that epoch")
        } else if self.newer_owner(&header.claim).is_some() {
            sometimes!("cluster: no vote for an outdated claim");
            Some("its slots have an owner with a higher epoch")
        } else if primary
            .voted_out
            .is_some_and(|vote| vote.candidate != header.sender && self.now.mono < vote.until)
        {
            sometimes!("cluster: no vote for a second replica");
            Some("this node has just voted for another replica of that primary")
        } else if header.flags & flag::FORCED != 0 || self.is_resigning(primary) {
            None
        } else {
            self.objection_to_replacing(primary, header)
        }
    }

    fn objection_to_replacing(&self, primary: &Member, header: &Header) -> Option<&'static str> {
        let Health::Failed(since) = primary.health else { return Some("its primary is up") };

        if self.age(primary.contact.heard_at) < self.timeout() {
            sometimes!("cluster: no vote while the primary is heard");
            Some("its primary was heard within the node timeout")
        } else if self.age(self.service.lease_from) < self.timeout() {
            // The vote comes with the slots, and so do the leases that their last owner has granted.
            Some("this node's predecessor may have heard its primary within the node timeout")
        } else {
            // A primary at whose address another node answers has been replaced, and is not waited for.
            let is_patient = self.age(since) < PATIENCE
                && self.settings.replica_validity_factor != 0
                && !primary.is_displaced;
            (is_patient && self.lacks_writes(primary, header))
                .then_some("it lacks writes that may still be recovered")
        }
    }

    fn lacks_writes(&self, primary: &Member, candidate: &Header) -> bool {
        let is_current =
            |replica: &Member| replica.status.is_some() && is_of_same_stream(primary, replica.status);
        primary.says(Status::UNREPLICATED)
            || !is_of_same_stream(primary, candidate.status) && self.replicas_of(primary.id).any(is_current)
    }

    fn note_refusal(&mut self, text: String) {
        if self.report.refused_vote != text {
            warn!("Failover auth denied to {text}");
            self.report.refused_vote = text;
        }
    }

    fn grant(&mut self, header: &Header) {
        let candidate = header.sender;
        debug_assert!(header.current_epoch == self.current_epoch, "a vote is given in the current epoch");
        debug_assert!(
            self.vote_epoch < self.current_epoch || self.faults.votes_twice,
            "an epoch has one vote"
        );
        self.vote_epoch = header.current_epoch;
        self.vote = Some(Vote { candidate, change: self.saves.note(), is_sent: false });
        sometimes!("cluster: votes");
        let until = self.now.mono + self.election_time();
        let is_forced = header.flags & flag::FORCED != 0;
        if let Some(primary) = header.claim.primary.and_then(|id| self.members.get_mut(id)) {
            primary.voted_out = Some(Dismissal { candidate, until, is_forced });
        }
        info!("Failover auth granted to {candidate} for epoch {}", self.vote_epoch);
    }

    pub(super) fn send_vote(&mut self) {
        let is_due =
            |vote: &Vote| !vote.is_sent && (self.saves.has(vote.change) || self.faults.votes_before_save);
        let Some(vote) = self.vote.filter(|vote| is_due(vote) && self.link_to(vote.candidate).is_some())
        else {
            return;
        };
        self.vote = Some(Vote { is_sent: true, ..vote });
        let mut message = self.message(Body::Vote);
        message.header.current_epoch = self.vote_epoch;
        self.send(&[vote.candidate], &message);
        sometimes!("cluster: vote is sent");
    }
}
