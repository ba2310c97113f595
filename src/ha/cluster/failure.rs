//! Which nodes have failed: in this node's own view (PFAIL), and by agreement of the voters (FAIL).

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{debug, info};

use super::id::NodeId;
use super::member::{Health, Member, Number};
use super::message::{Body, Status};
use super::state::Cluster;

impl Cluster {
    pub(super) fn detect_failures(&mut self) {
        for id in self.in_turn(|member| member.health == Health::Up && self.is_silent(member)) {
            debug!("NODE {id} possibly failing.");
            self.set_health(id, Health::Suspected);
            sometimes!("cluster: node is suspected");
            // Gossip that is stuck on this link would be outdated, and could bring forgotten nodes back.
            self.members[&id].contact.inbound.into_iter().for_each(|link| self.close(link));
            if self.myself().is_voter() {
                self.note_news();
            }
            self.fail_if_agreed(id);
        }
    }

    fn is_silent(&self, member: &Member) -> bool {
        let since = member.contact.awaited_since.map(|since| since.max(member.contact.heard_at));
        member.has_joined() && since.is_some_and(|since| self.age(since) > self.timeout())
    }

    /// The number of other voters that have said lately that they suspect a node.
    pub fn failure_reports(&self, member: &Member) -> usize {
        member.reports.iter().filter(|(voter, at)| self.is_valid_report(**voter, **at)).count()
    }

    fn is_valid_report(&self, voter: Number, at: Monotonic) -> bool {
        self.age(at) <= 2 * self.timeout() && self.members.visit(voter).is_voter()
    }

    /// Gossip says that a node is suspected, or has failed. `voter` is the sender, if it is one.
    pub(super) fn on_report(&mut self, voter: Option<Number>, id: NodeId, has_failed: bool) {
        let is_large = self.is_large();
        let is_open = |member: &&mut Member| member.id != self.id && !(is_large && member.has_failed());
        let Some(member) = self.members.get_mut(id).filter(is_open) else { return };
        member.reports.extend(voter.map(|voter| (voter, self.now.mono)));
        // Only a few nodes send FAIL, so one that has missed it must learn of it otherwise.
        // One voter's mark may be outdated. So it is not passed on, and a collector waits for a majority.
        let is_marked = is_large && has_failed && voter.is_some();
        if is_marked && self.misses(&self.members[&id]) && !self.collects_for(id) {
            info!("Marking node {id} as failing (a primary has done so).");
            self.set_health(id, Health::Failed(self.now.mono));
        } else {
            self.fail_if_agreed(id);
        }
    }

    /// Whether a node is of no use to this one. A replica may still reach a primary that the majority has lost.
    fn misses(&self, member: &Member) -> bool {
        member.health == Health::Suspected
            || self.myself().primary() == Some(member.id) && member.says(Status::LACKS_LEASE)
    }

    fn fail_if_agreed(&mut self, id: NodeId) {
        let Some(member) = self.member(id).filter(|it| !it.has_failed() && self.misses(it)) else { return };
        let is_suspected = member.health == Health::Suspected;
        let needed = self.quorum() - usize::from(is_suspected && self.myself().is_voter());
        if member.reports.len() >= needed && self.drop_invalid_reports(id) >= needed {
            info!("Marking node {id} as failing (quorum reached).");
            sometimes!("cluster: replica fails a primary that it can reach", !is_suspected);
            sometimes!("cluster: node is marked as failed");
            self.set_health(id, Health::Failed(self.now.mono));
            self.tell_failure(id);
        }
    }

    /// Returns how many are left. They are not looked at again before they could be a majority.
    fn drop_invalid_reports(&mut self, id: NodeId) -> usize {
        let mut reports = self.members.update(id, |it| std::mem::take(&mut it.reports)).unwrap_or_default();
        reports.retain(|voter, at| self.is_valid_report(*voter, *at));
        let left = reports.len();
        self.members.update(id, |member| member.reports = reports);
        left
    }

    fn tell_failure(&mut self, id: NodeId) {
        let is_voter = self.myself().is_voter();
        if !self.is_large() || self.collects_for(id) {
            self.broadcast(Body::Fail(id));
        } else if is_voter {
            self.tell_own_replicas(id);
            let wait = self.timeout() / 4 + self.jitter(self.timeout() / 4);
            self.due.untold_failures.insert(id, self.now.mono + wait);
        }
    }

    /// A replica of Redis or Valkey asks for votes once, and then waits for four node timeouts. So it must not learn
    /// of the failure before the voters do.
    fn tell_own_replicas(&mut self, id: NodeId) {
        let replicas: Vec<NodeId> =
            self.replicas_of(id).filter(|it| it.status.is_some()).map(|it| it.id).collect();
        if !replicas.is_empty() {
            self.send(&replicas, &self.message(Body::Fail(id)));
        }
    }

    /// The collectors may still reach the failed node, or be cut off themselves. Each voter waits for them for another
    /// time, so the first one that sends FAIL spares most of the others.
    pub(super) fn tell_overdue_failures(&mut self) {
        let now = self.now.mono;
        let overdue: Vec<_> = self.due.untold_failures.extract_if(.., |_, due_at| *due_at <= now).collect();
        for (id, _) in overdue {
            if self.member(id).is_some_and(Member::has_failed) {
                self.broadcast(Body::Fail(id));
            }
        }
    }

    pub(super) fn on_fail(&mut self, sender: NodeId, id: NodeId) {
        self.due.untold_failures.remove(&id);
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
        self.members.census().foreign_voters == 0
    }

    fn set_health(&mut self, id: NodeId, health: Health) {
        let drops_reports = self.is_large() && matches!(health, Health::Failed(_));
        self.members.edit(id, |member| {
            member.health = health;
            if drops_reports {
                member.reports.clear();
            }
        });
        self.due.save = true;
    }
}
