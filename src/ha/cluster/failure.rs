//! Which nodes have failed: in this node's own view (PFAIL), and by agreement of the voters (FAIL).

use seawall_base::sometimes;
use tracing::{debug, info};

use super::id::NodeId;
use super::member::{Health, Member};
use super::message::{Body, Status};
use super::state::Cluster;

impl Cluster {
    pub(super) fn detect_failures(&mut self) {
        for id in self.others(|member| member.health == Health::Up && self.is_silent(member)) {
            debug!("NODE {id} possibly failing.");
            self.set_health(id, Health::Suspected);
            sometimes!("cluster: node is suspected");
            // Gossip that is stuck on this link would be outdated, and could bring forgotten nodes back.
            self.members[&id].contact.inbound.into_iter().for_each(|link| self.close(link));
            self.due.announcement |= self.myself().is_voter();
            self.fail_if_agreed(id);
        }
    }

    fn is_silent(&self, member: &Member) -> bool {
        let since = member.contact.awaited_since.map(|since| since.max(member.contact.heard_at));
        member.has_joined() && since.is_some_and(|since| self.age(since) > self.timeout())
    }

    /// The number of other voters that have said lately that they suspect a node.
    pub fn failure_reports(&self, member: &Member) -> usize {
        let recent = member.reports.iter().filter(|(_, at)| self.age(**at) <= 2 * self.timeout());
        recent.filter(|(id, _)| self.member(**id).is_some_and(Member::is_voter)).count()
    }

    pub(super) fn fail_if_agreed(&mut self, id: NodeId) {
        let Some(member) = self.member(id).filter(|member| !member.has_failed()) else { return };
        let is_suspected = member.health == Health::Suspected;
        let agreeing = self.failure_reports(member) + usize::from(is_suspected && self.myself().is_voter());
        // A replica may still reach a primary that the majority has lost.
        let is_useless = self.myself().primary() == Some(id) && member.says(Status::LACKS_LEASE);
        if (is_suspected || is_useless) && agreeing >= self.quorum() {
            info!("Marking node {id} as failing (quorum reached).");
            sometimes!("cluster: replica fails a primary that it can reach", !is_suspected);
            sometimes!("cluster: node is marked as failed");
            self.set_health(id, Health::Failed(self.now.mono));
            self.broadcast(Body::Fail(id));
        }
    }

    pub(super) fn on_fail(&mut self, sender: NodeId, id: NodeId) {
        if id != self.id && self.member(id).is_some_and(|member| !member.has_failed()) {
            info!("FAIL message received from {sender} about {id}");
            sometimes!("cluster: learns of a failure");
            self.set_health(id, Health::Failed(self.now.mono));
        }
    }

    /// A node has answered. A failed voter stays marked as long as a replica may still replace it.
    pub(super) fn note_recovery(&mut self, id: NodeId) {
        let Some(member) = self.member(id) else { return };
        let is_back = match member.health {
            Health::Up => return,
            Health::Failed(since) if member.is_voter() => match self.is_all_seawall() {
                true => !member.says(Status::LACKS_LEASE | Status::EMPTY),
                false => self.age(since) > 2 * self.timeout(),
            },
            _ => true,
        };
        if is_back {
            if member.has_failed() {
                info!("Clear FAIL state for node {id}: is reachable again.");
                sometimes!("cluster: failed node is back");
            }
            self.set_health(id, Health::Up);
        }
    }

    /// Whether no voter has been heard that is of another kind. Those vote without regard to leases.
    pub(super) fn is_all_seawall(&self) -> bool {
        self.voters().all(|voter| voter.status.is_some() || voter.contact.answered_at.is_none())
    }

    fn set_health(&mut self, id: NodeId, health: Health) {
        self.members.entry(id).and_modify(|member| member.health = health);
        self.due.save = true;
    }
}
