//! What the rules of a handoff need to know of the cluster.
//!
//! A *handoff* ends an atomic slot migration, a *job*. Each side has a *record* of it: the target READY, and the source
//! GIVEN. The other side is the *partner*. A *voter* is a primary with slots. Its *lease* is the time after a
//! majority's answers in which no successor can have been elected. To *claim* slots is to announce them as one's own.
//!
//! The other shard acts for good on what this node reports. So each fact here errs on the side of waiting: it is true
//! only if no restart and no failover can undo it.

use seawall_base::injected;
use seawall_base::time::Monotonic;

use super::progress::{Position, Progress};
use super::record::Handoff;
use super::rules::{Owner, Party, Stage};
use crate::cluster::id::NodeId;
use crate::cluster::member::{Health, Member};
use crate::cluster::message::Status;
use crate::cluster::state::Cluster;

#[doc(hidden)]
impl Cluster {
    /// Checks whether a job with this node could be completed safely. The error is for the operator.
    pub fn check_partner(&self, partner: NodeId) -> Result<&Member, String> {
        let partner = self.member(partner).ok_or_else(|| format!("Node {partner} is not known"))?;
        if !partner.is_primary() {
            return Err(format!("Node {} is not a primary", partner.id));
        }
        // A record names the partner's shard, so that the handoff can go on after a failover there.
        if !partner.knows_shards {
            return Err(format!(
                "Node {} is too old for atomic slot migration, or not connected yet",
                partner.id
            ));
        }
        self.check_shard(self.myself())?;
        self.check_shard(partner)?;
        Ok(partner)
    }

    /// Checks that each node which could lead this primary's shard would get the job's record, and understand it. A
    /// successor without it would serve given slots, or drop the only keys.
    fn check_shard(&self, primary: &Member) -> Result<(), String> {
        for member in self.shard_members(primary.shard).filter(|member| self.may_be_elected(member)) {
            let objection = match member.health {
                Health::Up if member.is_primary() && member.id != primary.id => {
                    "is a second primary of its shard"
                }
                // A node without a status is a Redis or a Valkey. It is accepted, with only its own guarantees.
                Health::Up if member.status.is_none() || member.says(Status::MIGRATES) => continue,
                Health::Up => "runs a version of Seawall without atomic slot migration",
                _ if member.id == primary.id => "is down",
                _ => {
                    "is down, and could be elected without knowing of the job. Start it, or use CLUSTER FORGET"
                }
            };
            return Err(format!("Node {} {objection}", member.id));
        }
        Ok(())
    }

    /// The nodes of a shard. A replica belongs to the shard of its primary, whichever ID it has announced itself.
    pub(super) fn shard_members(&self, shard: NodeId) -> impl Iterator<Item = &Member> {
        self.members().filter(move |member| member.has_joined() && self.head_of(member).shard == shard)
    }

    /// The primary of another shard. One that has been replaced may not know that yet, so of several it is that with
    /// slots, and then that with the highest epoch.
    pub(super) fn primary_of_shard(&self, shard: NodeId) -> Option<&Member> {
        let primaries = self.shard_members(shard).filter(|member| member.is_primary());
        primaries.max_by_key(|member| (member.is_voter(), member.config_epoch))
    }

    /// Whether a node could win an election with the data that it has. One that has failed long ago has to resync
    /// before it stands, unless `cluster-replica-validity-factor` is 0. So a handoff need not wait for it.
    pub(super) fn may_be_elected(&self, member: &Member) -> bool {
        let Health::Failed(since) = member.health else { return true };
        self.settings.replica_validity_factor == 0 || self.age(since) <= self.data_age_max()
    }

    /// The replicas that could replace this node, also those that still follow its predecessor.
    pub(super) fn successors(&self) -> impl Iterator<Item = &Member> {
        self.shard_members(self.myself().shard)
            .filter(|member| !member.is_primary() && self.may_be_elected(member))
    }

    /// A replica that lacks some of the replication stream before the last [mark](Cluster::mark_position).
    pub fn lagging_replica(&self) -> Option<NodeId> {
        let Position { stream, offset } = self.handoffs.position;
        let has_all = |replica: &Member| {
            // The offset of another primary's replica, or in another stream, says nothing about the records.
            let is_in_stream = match replica.status {
                Some(status) => status.stream == stream,
                // Redis and Valkey do not name their stream. Their offset is 0 until they have synced.
                None => replica.offset > 0,
            };
            replica.primary() == Some(self.id) && is_in_stream && replica.offset >= offset
        };
        self.successors().find(|replica| !has_all(replica)).map(|replica| replica.id)
    }

    /// Whether no restart and no election can undo what came before the last [mark](Cluster::mark_position). The AOF,
    /// nodes.conf and each replica that could be elected must have it.
    pub fn is_position_safe(&self) -> bool {
        let skips_replicas = injected!("migration-ready-without-waiting");
        (self.handoffs.is_synced || injected!("migration-record-not-synced"))
            && self.saves.has(self.handoffs.change)
            && (skips_replicas || self.lagging_replica().is_none())
    }

    /// Whether this node is a primary that cannot have been replaced. Only such a node reports or acts in a handoff,
    /// since a successor could decide otherwise.
    pub fn is_confirmed_primary(&self) -> bool {
        let is_recent = |at| self.age(at) < self.lease_time();
        let follows = |replica: &Member| {
            replica.has_failed()
                || replica.primary() == Some(self.id) && replica.contact.granted_at.is_some_and(is_recent)
        };
        // A promotion that is not on disk would be gone after a restart. Without its data, the node does not know its
        // records.
        let is_in_office =
            self.myself().is_primary() && self.saved_claim.primary.is_none() && self.handoffs.has_data;
        // A replica is about to take over, or may have done so, without waiting for the lease to end.
        let is_leaving =
            self.is_handing_over() || self.service.expired_handover.is_some() || self.awaits_successor();
        is_in_office
            && !is_leaving
            // After a start or a partition, news of a successor need time to arrive.
            && self.now.mono >= self.service.rejoins_at
            && self.has_majority(|at| is_recent(at) && at >= self.service.lease_from)
            // Without slots it has no lease, and only its replicas can tell it of a past election.
            && (self.myself().is_voter() || self.successors().all(follows))
    }

    /// Whether a majority of the voters has answered PINGs whose time of sending passes the test `counts`. This node
    /// counts if it is a voter.
    fn has_majority(&self, counts: impl Fn(Monotonic) -> bool) -> bool {
        let has_answered =
            |voter: &&Member| voter.id == self.id || voter.contact.granted_at.is_some_and(&counts);
        self.voters().filter(has_answered).count() >= self.quorum().min(self.members.census().voters)
    }

    /// The owner of a record's slots, as this node sees it. It is this node only if that has all of them. Otherwise the
    /// first of the other slots decides.
    pub(super) fn owner_in(&self, record: &Handoff) -> Owner {
        let Some(slot) = record.slots.without(&self.myself().slots).iter().next() else { return Owner::Me };
        match self.owner(slot) {
            None => Owner::Nobody,
            Some(owner) if owner.shard == record.shard => Owner::Partner,
            Some(owner) if owner.shard == self.myself().shard => Owner::Mate,
            Some(_) => Owner::Third,
        }
    }

    /// Whether it is certain that neither this node nor a third shard has the slots of a record. They may have moved on
    /// while this node was away, and taking them would make their owner delete its keys. So each other primary must
    /// have answered lately, and gossip must have had time to tell of new ones.
    pub(super) fn is_unclaimed(&self, Progress { record, since, .. }: &Progress) -> bool {
        let is_settled = |primary: &Member| {
            primary.contact.answered_at.is_some_and(|at| self.age(at) < self.timeout())
                || self.is_replaced(primary)
        };
        let mut others = self.members().filter(|it| it.is_primary() && it.shard != self.myself().shard);
        !matches!(self.owner_in(record), Owner::Me | Owner::Third)
            && self.age(*since) > self.timeout()
            && others.all(is_settled)
    }

    /// Whether a node that still counts as a primary has no slots, and another leads its shard. It may never answer
    /// again, so a handoff does not wait for it.
    fn is_replaced(&self, primary: &Member) -> bool {
        !primary.is_voter() && self.primary_of_shard(primary.shard).is_some_and(|head| head.id != primary.id)
    }

    /// Whether a restart or a failover of this shard would keep this node's view of whether it owns a record's slots.
    /// nodes.conf and all working replicas must agree with it. A target also needs a majority to have heard its claim,
    /// so that its successor is elected with the slots.
    fn is_owner_known(&self, Progress { record, .. }: &Progress) -> bool {
        let own = self.myself().slots.and(&record.slots);
        let agrees = |replica: &Member| {
            replica.has_failed()
                || self.handoffs.views.get(&replica.id).is_some_and(|view| view.and(&record.slots) == own)
        };
        let is_heard = || {
            self.saved_claim.epoch == self.myself().config_epoch
                && self.has_majority(|at| at >= self.handoffs.claimed_at)
        };
        self.saved_claim.slots.and(&record.slots) == own
            && self.successors().all(agrees)
            && (record.stage == Stage::Given || is_heard())
    }

    /// Collects all that the rules need to know about this node's part in the job with this name. The node may have no
    /// record of it.
    pub(super) fn party(&self, name: NodeId) -> Party {
        let progress = self.handoffs.open.get(&name);
        Party {
            stage: progress.map(|progress| progress.record.stage),
            is_linked: self.is_linked(name),
            is_withdrawn: progress.is_some_and(|progress| progress.is_withdrawn),
            is_confirmed: self.is_confirmed_primary(),
            is_safe: self.is_position_safe(),
            owner: progress.map_or(Owner::Nobody, |progress| self.owner_in(&progress.record)),
            is_known: progress.is_some_and(|progress| self.is_owner_known(progress)),
        }
    }
}
