//! A cluster's shards and failovers in the form that all kinds of nodes share.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::id::NodeId;
use super::member::{Health, Member};
use super::state::Cluster;
use crate::overview::{FailoverRecord, Outcome, Shard, ShardMember, host_and_port, wall_at};

/// The first digits of an ID tell shards and nodes apart well enough.
const SHOWN_ID_BYTES: usize = 8;

/// The state of this node.
impl Cluster {
    /// How much longer this primary may serve without a confirmation. `None` if it needs none.
    pub fn lease_remaining(&self, now: Monotonic) -> Option<Duration> {
        self.service.lease_until.map(|until| until - now)
    }

    /// Why writes wait for answers of other nodes, in one word.
    pub fn write_delay(&self) -> Option<&'static str> {
        match self.service.awaits_lease_until {
            Some(_) => Some("promotion"),
            None => self.service.is_fenced.then_some("fence"),
        }
    }

    /// Why requests get CLUSTERDOWN now.
    pub fn outage(&self, now: Monotonic) -> Option<&'static str> {
        let down = self.down().map(|(reason, _)| reason);
        down.or(self.has_lost_lease(now).then_some(super::service::UNCONFIRMED))
    }

    /// A node's host and port for clients.
    pub fn address_of(&self, member: &Member) -> String {
        host_and_port(&member.address.host, member.address.port)
    }
}

/// Shards.
impl Cluster {
    /// All shards, in the order of their slots.
    pub fn shards(&self) -> Vec<Shard> {
        let mut heads: Vec<&Member> = self.members().filter(|it| self.head_of(it).id == it.id).collect();
        heads.sort_by_cached_key(|head| head.slots.ranges().next().map_or(u16::MAX, |range| *range.start()));
        heads.into_iter().map(|head| self.shard(head)).collect()
    }

    fn shard(&self, head: &Member) -> Shard {
        let ranges = head.slots.ranges().map(|range| match range.into_inner() {
            (first, last) if first == last => first.to_string(),
            (first, last) => format!("{first}-{last}"),
        });
        let members = [head].into_iter().chain(self.replicas_of(head.id));
        Shard {
            name: short(head.shard),
            slots: Some(ranges.collect::<Vec<_>>().join(" ")),
            epoch: Some(head.config_epoch),
            is_fenced: head.id == self.id && self.service.is_fenced,
            members: members.map(|member| self.shard_member(member)).collect(),
        }
    }

    fn shard_member(&self, member: &Member) -> ShardMember {
        ShardMember {
            address: self.address_of(member),
            name: Some(if member.nodename.is_empty() { short(member.id) } else { member.nodename.clone() }),
            role: if member.is_primary() { "primary" } else { "replica" },
            state: match member.health {
                Health::Up => "up",
                Health::Suspected => "suspected",
                Health::Failed(_) => "down",
            },
            is_self: member.id == self.id,
            ..ShardMember::default()
        }
    }
}

/// Failovers.
impl Cluster {
    /// The primaries that have failed, and are not replaced yet.
    pub fn running_failovers(&self) -> Vec<FailoverRecord> {
        let running = |failed: &Member| FailoverRecord {
            report: format!("The primary {} has failed, and is not replaced yet.", self.address_of(failed)),
            ..self.failure_of(failed)
        };
        let down = self.members.census().down_voters.iter().map(|id| &self.members[id]);
        down.filter(|voter| voter.has_failed()).map(running).collect()
    }

    /// A replica is about to get the slots of its primary. Only that replica knows the cause.
    pub(super) fn note_failover(
        &mut self,
        (former, successor): (NodeId, NodeId),
        epoch: u64,
        cause: Option<&str>,
    ) {
        let Some((former, successor)) = self.member(former).zip(self.member(successor)) else { return };
        let (from, to) = (self.address_of(former), self.address_of(successor));
        let cause = cause.map(|cause| format!("\nThe cause: {cause}.")).unwrap_or_default();
        let mut record = FailoverRecord {
            number: epoch,
            key: Some(format!("{} {epoch}", successor.id)),
            epoch: Some(epoch),
            report: format!("{to} has replaced {from} in epoch {epoch}.{cause}"),
            to: Some(to),
            ..self.failure_of(former)
        };
        record.add_stage(if former.has_failed() { "election" } else { "handover" }, self.now.wall);
        record.end(Outcome::Done);
        self.last_replaced = Some((former.id, self.now.mono));
        self.report.failovers.push(record);
    }

    fn failure_of(&self, primary: &Member) -> FailoverRecord {
        let mut record = FailoverRecord {
            shard: short(primary.shard),
            is_foreign: !self.is_in_my_shard(primary),
            from: Some(self.address_of(primary)),
            began: wall_at(self.now, self.start_of_failover(primary)),
            ..FailoverRecord::default()
        };
        if let Health::Failed(at) = primary.health {
            record.add_stage("detection", wall_at(self.now, at));
        }
        record
    }

    /// Of a planned failover in another shard this node sees only the end.
    fn start_of_failover(&self, primary: &Member) -> Monotonic {
        match primary.health {
            Health::Failed(at) => primary.contact.heard_at.min(at),
            Health::Suspected => primary.contact.heard_at,
            Health::Up => self.request.map_or(self.now.mono, |request| request.since),
        }
    }
}

fn short(id: NodeId) -> String {
    id.to_string().chars().take(SHOWN_ID_BYTES).collect()
}
