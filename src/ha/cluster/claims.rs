//! Roles, epochs, and which node owns a slot. Of two claims on a slot, the one with the higher epoch wins.
//!
//! A change is believed only if it is provably new: its epoch is higher, or it answers a PING that was sent
//! after the last change. Each pair of nodes has two links, so an old message can arrive after a new one.

use std::cmp::Reverse;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::id::NodeId;
use super::link::LinkId;
use super::member::{Member, Role};
use super::message::{Body, Claim, Header, Status};
use super::slots::{OpenSlot, SlotSet};
use super::state::Cluster;

impl Cluster {
    pub(super) fn note_epoch(&mut self, epoch: u64) {
        if epoch > self.current_epoch {
            self.current_epoch = epoch;
            self.save_soon();
        }
    }

    /// Begins an epoch in which no known node has claimed slots, and this one has not voted.
    pub(super) fn begin_epoch(&mut self) {
        debug_assert!(self.has_highest_epoch(), "no epoch is above the current one");
        self.note_epoch(self.current_epoch.saturating_add(1));
    }

    /// Takes over what a node says about itself.
    ///
    /// Its messages come over two links, so an old one can arrive after a new one. A change counts only if its
    /// epoch is higher, or if it answers a PING that was sent after the last change. Otherwise the node is asked.
    pub(super) fn on_claim(&mut self, header: &Header, asked_at: Option<Monotonic>) {
        let id = header.sender;
        let claim = &header.claim;
        let Some(member) = self.member(id) else { return };
        let is_answer = asked_at.is_some_and(|at| at >= member.changed_at);
        let role = claim.primary.map_or(Role::Primary, |primary| Role::Replica(Some(primary)));
        if role == member.role && claim.epoch == member.config_epoch && !has_other_slots(member, claim) {
            return self.resolve_collision(id, claim);
        }
        if !is_answer && claim.epoch <= member.config_epoch {
            sometimes!("cluster: claim may be outdated");
            return self.ask_again(id);
        }
        if self.has_forgotten_election(header) || self.has_forgotten_import(header) {
            return;
        }
        match claim.primary {
            Some(primary) => self.note_replica(id, primary, claim),
            None => {
                self.note_primary(id, claim.epoch, &claim.slots);
                self.resolve_collision(id, claim);
            }
        }
    }

    /// Whether an owner of slots says that it follows a node that cannot have got them, in an epoch from before it was
    /// elected. It has started with an old nodes.conf. To believe it would leave the slots without an owner.
    fn has_forgotten_election(&self, Header { sender, claim, status, .. }: &Header) -> bool {
        // Only Seawall takes its role back. Other servers would keep slots that they do not serve.
        let is_no_successor = |followed: Option<&Member>| match status {
            Some(_) => !followed.is_some_and(Member::is_primary),
            None => followed.and_then(Member::primary) == Some(*sender),
        };
        claim.primary.is_some_and(|id| is_no_successor(self.member(id)))
            && self.member(*sender).is_some_and(|owner| owner.is_voter() && claim.epoch < owner.config_epoch)
    }

    /// Whether a primary lacks slots that it has claimed in a later epoch. It has started with a nodes.conf from before
    /// their import, and no other node claims them. Only Seawall takes them back when it is told.
    fn has_forgotten_import(&self, Header { sender, claim, status, .. }: &Header) -> bool {
        let had_more = |owner: &Member| {
            claim.epoch < owner.config_epoch && !claimed_by(owner).without(&claim.slots).is_empty()
        };
        status.is_some() && claim.primary.is_none() && self.member(*sender).is_some_and(had_more)
    }

    /// Others know a claim of this primary that its file lacks. To repeat exactly that claim takes no slot from a
    /// later owner.
    fn take_claim_back(&mut self, epoch: u64, slots: &SlotSet) {
        warn!("The other nodes know my slots of configEpoch {epoch}, so my configuration file was outdated");
        sometimes!("cluster: owner with an old file takes its slots back");
        self.note_epoch(epoch);
        self.set_config_epoch(self.id, epoch);
        self.assign(&self.myself().slots.without(slots), None);
        let won = self.won_by(self.id, epoch, slots);
        self.open.retain(|slot, _| !won.contains(*slot));
        self.assign(&won, Some(self.id));
        self.due.announcement = true;
    }

    /// Others know this replica as an owner of slots, in an epoch that its file lacks.
    fn take_role_back(&mut self, epoch: u64, slots: &SlotSet) {
        warn!(
            "The other nodes know me as a master with configEpoch {epoch}, so my configuration file was outdated"
        );
        sometimes!("cluster: owner with an old file takes its role back");
        self.note_epoch(epoch);
        // A node that it has followed since its start has replaced its data. Its own replicas may still have them.
        let has_lost_data = self.local.offset.is_none() || self.in_step_at.is_some();
        self.leave_former_primary(epoch, slots);
        self.assign(&self.won_by(self.id, epoch, slots), Some(self.id));
        self.service.empty_since = has_lost_data.then_some(self.now.mono);
        if has_lost_data {
            warn!("I no longer have the data of my slots. A replica that has them may take over");
        }
    }

    /// A primary that has none of these slots in the old file is of another shard, whose ID this node must not keep.
    fn leave_former_primary(&mut self, epoch: u64, slots: &SlotSet) {
        if self.my_head().slots.overlaps(slots) {
            self.assign(&self.my_head().slots.without(slots), None);
            return self.replace_primary(epoch, "a start with an outdated configuration file");
        }
        self.become_primary(epoch);
        self.open.clear();
        self.members.edit(self.id, |myself| myself.shard = NodeId::random(&mut self.random));
    }

    /// The PING waits for the next tick. Two nodes that disagree would otherwise ask each other without a break.
    fn ask_again(&mut self, id: NodeId) {
        self.members.update(id, |member| member.contact.is_in_doubt = true);
    }

    fn note_replica(&mut self, id: NodeId, primary: NodeId, claim: &Claim) {
        if self.member(id).is_some_and(|member| member.slots.overlaps(&claim.slots)) {
            sometimes!("cluster: replaced primary names its successor");
            // It has been replaced. Its slots must not be without an owner until the successor is heard.
            self.on_update(primary, claim.epoch, &claim.slots);
        }
        self.set_role(id, Role::Replica(Some(primary)));
        self.members.edit(id, |member| member.config_epoch = claim.epoch);
    }

    pub(super) fn set_role(&mut self, id: NodeId, role: Role) {
        let Some(shard) =
            self.member(id).filter(|member| member.role != role).map(|member| self.head_of(member).shard)
        else {
            return;
        };
        self.members.set_slots(id, SlotSet::default());
        self.members.edit(id, |member| {
            member.had_replicas = member.primary().is_some();
            member.shard = shard;
            member.role = role;
            member.changed_at = self.now.mono;
            member.voted_out = None;
            member.disclaimed = SlotSet::default();
        });
        if role == Role::Replica(Some(self.id)) {
            // It knows that its slots are gone. If it claims them again, it has been elected.
            self.imported.retain(|_, import| import.source != id);
        }
        self.changed();
    }

    /// A third node has said which slots a node owns.
    pub(super) fn on_update(&mut self, owner: NodeId, epoch: u64, slots: &SlotSet) {
        let is_news = |member: &Member| member.has_joined() && member.config_epoch < epoch;
        if owner != self.id && self.member(owner).is_some_and(is_news) {
            self.note_epoch(epoch);
            self.note_primary(owner, epoch, slots);
        } else if owner == self.id
            && is_news(self.myself())
            && self.my_primary().is_some_and(is_news)
            && !self.won_by(self.id, epoch, slots).is_empty()
        {
            self.take_role_back(epoch, slots);
        } else if owner == self.id && is_news(self.myself()) && self.myself().is_primary() {
            self.take_claim_back(epoch, slots);
        }
    }

    fn note_primary(&mut self, id: NodeId, epoch: u64, slots: &SlotSet) {
        let Some((former, known_epoch)) = self.member(id).map(|it| (it.primary(), it.config_epoch)) else {
            return;
        };
        self.set_role(id, Role::Primary);
        self.set_config_epoch(id, epoch);
        former.into_iter().for_each(|former| self.pass_migrations(former, id));
        self.defend_imports(id, epoch, slots);
        let won = self.won_by(id, epoch, slots);
        if !won.is_empty() {
            let lost = self.my_head().slots.and(&won);
            let is_successor =
                !self.members[&id].is_voter() && !lost.iter().all(|slot| self.is_migrating_to(slot, id));
            let is_replaced =
                |former: &NodeId| self.member(*former).is_some_and(|it| it.slots.overlaps(&won));
            former
                .filter(is_replaced)
                .into_iter()
                .for_each(|former| self.note_failover((former, id), epoch, None));
            self.assign(&won, Some(id));
            // Only the end of a handoff lets its keys go.
            let is_mate = self.members[&id].shard == self.my_head().shard;
            self.give_up(
                &if is_mate { lost } else { lost.without(&self.handoffs.slots()) },
                id,
                is_successor,
            );
        }
        self.note_disclaimed(id, slots);
        if epoch > known_epoch {
            self.follow_if_successor(id, former);
        }
    }

    /// Slots that a node has given away must never be passed on with its later epoch: their owner would delete its keys.
    fn note_disclaimed(&mut self, id: NodeId, claimed: &SlotSet) {
        let disclaimed = self.members[&id].slots.without(claimed);
        if disclaimed != self.members[&id].disclaimed {
            self.members.update(id, |member| member.disclaimed = disclaimed);
            self.save_soon();
        }
    }

    fn is_migrating_to(&self, slot: u16, id: NodeId) -> bool {
        self.open.get(&slot) == Some(&OpenSlot::Migrating(id))
    }

    pub(super) fn set_config_epoch(&mut self, id: NodeId, epoch: u64) {
        if self.member(id).is_some_and(|member| member.config_epoch != epoch) {
            self.members.edit(id, |member| {
                member.config_epoch = epoch;
                member.changed_at = self.now.mono;
                member.voted_out.take_if(|vote| vote.is_forced);
            });
            self.changed();
        }
    }

    /// The claimed slots that go to the claimant.
    fn won_by(&self, id: NodeId, epoch: u64, claimed: &SlotSet) -> SlotSet {
        let rivals = self.members.owners_of(claimed).into_iter().filter(|owner| owner.config_epoch >= epoch);
        rivals.fold(claimed.without(&self.members[&id].slots), |won, owner| won.without(&claimed_by(owner)))
    }

    /// Gives slots to a primary, or to none.
    pub(super) fn assign(&mut self, slots: &SlotSet, to: Option<NodeId>) {
        debug_assert!(
            to.is_none_or(|to| self.member(to).is_some_and(Member::is_primary)),
            "only primaries own slots"
        );
        let owners = self.members.owners_of(slots).into_iter().map(|owner| owner.id);
        for former in owners.filter(|id| Some(*id) != to).collect::<Vec<_>>() {
            self.change_slots(former, slots, SlotSet::without);
            if let Some(to) = to.filter(|_| !self.members[&former].is_voter()) {
                self.pass_migrations(former, to);
            }
        }
        to.into_iter().for_each(|to| self.change_slots(to, slots, SlotSet::or));
        self.changed();
    }

    fn change_slots(&mut self, id: NodeId, slots: &SlotSet, change: fn(&SlotSet, &SlotSet) -> SlotSet) {
        let Some(member) = self.members.get_mut(id) else { return };
        member.disclaimed = member.disclaimed.without(slots);
        member.changed_at = self.now.mono;
        let changed = change(&member.slots, slots);
        self.members.set_slots(id, changed);
    }

    /// This node's shard has lost slots to a node. A successor has got them by a failover.
    pub(super) fn give_up(&mut self, lost: &SlotSet, to: NodeId, is_successor: bool) {
        if lost.is_empty() {
            return;
        }
        if !self.my_head().is_voter()
            && (is_successor || self.settings.allow_replica_migration || self.heir().is_some())
        {
            let was_primary = self.myself().is_primary();
            let to = self.heir().filter(|_| !is_successor).unwrap_or(to);
            warn!("Configuration change detected. Reconfiguring myself as a replica of {to}");
            if is_successor {
                self.report.last_failover = format!(
                    "{to} replaced {} in epoch {}",
                    self.my_head().id,
                    self.members[&to].config_epoch
                );
            }
            self.follow(to, is_successor);
            self.is_drained = was_primary && !is_successor;
            sometimes!("cluster: primary has lost its last slot", self.is_drained);
            sometimes!("cluster: replica follows a new primary", !was_primary);
            sometimes!("cluster: primary follows its successor", was_primary && is_successor);
            return;
        }
        self.open.retain(|slot, _| !lost.contains(*slot));
        if self.myself().is_primary() {
            self.lost = self.lost.or(&lost.without(&self.handoffs.slots()));
            sometimes!("cluster: primary loses some slots");
        }
    }

    /// The node of this shard that has slots. A replaced primary may learn only afterwards that one slot had been moved
    /// to another shard. It must not follow that slot.
    fn heir(&self) -> Option<NodeId> {
        self.voters().find(|owner| owner.shard == self.my_head().shard).map(|owner| owner.id)
    }

    /// Makes this node a replica of a primary.
    pub(super) fn follow(&mut self, primary: NodeId, is_same_shard: bool) {
        debug_assert!(primary != self.id, "a node never follows itself");
        self.set_role(self.id, Role::Replica(Some(primary)));
        self.candidacy = None;
        self.request = None;
        self.handover = None;
        self.lost = SlotSet::default();
        self.local.linked_at = None;
        self.local.is_refusing = false;
        (self.service.empty_since, self.service.old_snapshot) = (None, None);
        self.due.announcement = true;
        self.is_drained = false;
        if !is_same_shard {
            self.in_step_at = None;
            self.has_foreign_data = true;
            self.open.clear();
            self.imported.clear();
        }
    }

    /// A replica of a replica could never be elected, so it follows the primary of both.
    pub(super) fn leave_chain(&mut self) {
        let head = self.my_primary().and_then(Member::primary).and_then(|id| self.member(id));
        if let Some(id) = head.filter(|head| head.is_primary()).map(|head| head.id) {
            warn!("I'm a sub-replica! Reconfiguring myself as a replica of {id}");
            self.follow(id, false);
            sometimes!("cluster: replica leaves a chain");
        }
    }

    /// An owner whose epoch is higher than that of a claim on its slots.
    pub(super) fn newer_owner(&self, claim: &Claim) -> Option<&Member> {
        if claim.slots.is_empty() {
            // A replica that has missed its primary's first slots would be elected without them.
            return self.member(claim.primary?).filter(|it| it.is_voter() && it.config_epoch > claim.epoch);
        }
        let mut owners = self.members.owners_of(&claim.slots).into_iter();
        owners.find(|owner| owner.config_epoch > claim.epoch && claimed_by(owner).overlaps(&claim.slots))
    }

    /// Tells the sender of an outdated claim which node owns the slots.
    pub(super) fn correct(&mut self, link: LinkId, header: &Header) {
        // This node's own claim is in the header of each message, once it is on disk.
        let is_third = |owner: &&Member| owner.id != self.id && owner.id != header.sender;
        let has_old_file = self.has_forgotten_election(header) || self.has_forgotten_import(header);
        let sender = self.member(header.sender).filter(|_| has_old_file);
        let owners = sender.into_iter().chain(self.newer_owner(&header.claim).filter(is_third));
        let update = |owner: &Member| Body::Update {
            owner: owner.id,
            epoch: owner.config_epoch,
            slots: claimed_by(owner),
        };
        for update in owners.map(update).collect::<Vec<_>>() {
            sometimes!("cluster: outdated claim is corrected");
            self.send_on(link, &self.message(update));
        }
    }

    /// Two primaries must not have the same epoch, so the one with the smaller ID takes a new one. A primary
    /// without a lease may have been replaced, and would take its slots back that way. So it yields.
    fn resolve_collision(&mut self, id: NodeId, claim: &Claim) {
        let (myself, Some(rival)) = (self.myself(), self.member(id)) else { return };
        if claim.primary.is_some() || !myself.is_primary() || claim.epoch != myself.config_epoch {
            return;
        }
        let has_lease = self.has_lease(self.now.mono);
        let prevails = match myself.slots.overlaps(&claim.slots) {
            true if rival.status.is_some() => {
                (has_lease, Reverse(self.id)) > (!rival.says(Status::LACKS_LEASE), Reverse(id))
            }
            is_contested => (has_lease || is_contested) && self.id < id,
        };
        if prevails && !self.must_keep_epoch() && !self.yields_to(id, &claim.slots) {
            sometimes!("cluster: epoch collision is resolved");
            self.raise_config_epoch();
            info!("configEpoch collision with node {id}. configEpoch set to {}", self.current_epoch);
        }
    }

    /// Raises this node's epoch above all known ones, without a vote.
    pub(super) fn raise_config_epoch(&mut self) {
        self.begin_epoch();
        self.set_config_epoch(self.id, self.current_epoch);
    }
}

/// The slots that a node owns and still claims.
fn claimed_by(member: &Member) -> SlotSet {
    member.slots.without(&member.disclaimed)
}

fn has_other_slots(member: &Member, claim: &Claim) -> bool {
    match member.disclaimed.is_empty() {
        true => claim.primary.is_none() && member.slots != claim.slots,
        false => claimed_by(member) != claim.slots,
    }
}
