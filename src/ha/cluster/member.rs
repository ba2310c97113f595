//! What a node knows about a node of its cluster.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;

use super::address::Address;
use super::id::NodeId;
use super::link::LinkId;
use super::message::{Secret, Status, node_flag};
use super::slots::SlotSet;

/// The place of a member among all. It changes only when another member is removed.
pub(super) type Number = u16;

/// Whether a node is a primary or a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// It may own slots.
    Primary,
    /// It follows this primary. `None` if only gossip has told of it so far.
    Replica(Option<NodeId>),
}

/// Whether a node answers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Health {
    /// It answers.
    Up,
    /// PFAIL: it does not answer this node.
    Suspected,
    /// FAIL: since this time, a majority of voters is known to suspect it.
    Failed(Monotonic),
}

/// A node of the cluster, which may be this one.
#[derive(Clone, Debug)]
pub struct Member {
    /// Its ID. During the handshake it is made up.
    pub id: NodeId,
    /// The ID of its shard. It is made up for nodes that send none.
    pub shard: NodeId,
    /// Where it is found.
    pub address: Address,
    /// Its `cluster-announce-hostname`.
    pub hostname: String,
    /// Its `cluster-announce-human-nodename`.
    pub nodename: String,
    /// Its role.
    pub role: Role,
    /// Whether it answers.
    pub health: Health,
    /// The version of its claim on slots. A replica sends that of its primary.
    pub config_epoch: u64,
    /// The slots that it owns.
    pub slots: SlotSet,
    /// Its replication offset.
    pub offset: u64,
    /// The slots among its own that it has stopped claiming. Any other node may have them.
    pub(super) disclaimed: SlotSet,
    /// When its role or slots last changed here. Messages that were sent earlier may say otherwise.
    pub(super) changed_at: Monotonic,
    /// Since when its true ID has been awaited.
    pub(super) handshake_since: Option<Monotonic>,
    /// CLUSTER MEET has named it, and it has not opened a link to this node yet.
    pub(super) is_invited: bool,
    /// Gossip has told of it, and it has sent nothing so far.
    pub(super) is_unheard: bool,
    /// Another node answers at its address.
    pub(super) is_displaced: bool,
    /// Another address, at which other nodes say they reach it.
    pub(super) gossiped_address: Option<Address>,
    /// Its `cluster-replica-no-failover`.
    pub never_fails_over: bool,
    /// Whether its shard has had replicas. Only then may others move to it.
    pub(super) had_replicas: bool,
    /// Since when it has been without a working replica.
    pub(super) orphaned_since: Option<Monotonic>,
    /// What it last said about itself, if it is a Seawall node.
    pub(super) status: Option<Status>,
    /// Whether it reads the extensions of Redis 7.2.
    pub(super) knows_shards: bool,
    /// Whether it reads CLUSTER SETSLOT in the replication stream, as Valkey does.
    pub(super) replicates_slots: bool,
    /// The internal secret that it has last sent, if it runs Redis 8.
    pub(super) secret: Option<Secret>,
    /// The voters that suspect it, and when they last said so.
    pub(super) reports: BTreeMap<Number, Monotonic>,
    /// The last vote of this node to replace it.
    pub(super) voted_out: Option<Dismissal>,
    pub(super) contact: Contact,
}

/// A vote to replace a primary.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dismissal {
    pub candidate: NodeId,
    /// Until then the election may be running.
    pub until: Monotonic,
    /// Whether the vote was given although the primary had not failed.
    pub is_forced: bool,
}

/// The links to a node, and when it was heard.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Contact {
    pub outbound: Option<LinkId>,
    pub inbound: Option<LinkId>,
    pub dialled_at: Option<Monotonic>,
    /// Since when an answer has been awaited, over any number of links.
    pub awaited_since: Option<Monotonic>,
    pub answered_at: Option<Monotonic>,
    /// It has said something that may be outdated, and has not been asked since.
    pub is_in_doubt: bool,
    /// When any message last arrived. At first, when this process learnt of the node.
    pub heard_at: Monotonic,
    /// When the last PING was sent whose answer counts for the lease.
    pub granted_at: Option<Monotonic>,
    /// When another node last had its answer, in Unix seconds. Only large clusters note it.
    pub vouched_seconds: u32,
    /// Its last PING or PONG had the ID of its shard. Those to a node that it does not know yet have none.
    pub has_named_shard: bool,
}

impl Member {
    /// When the last PING to it was sent whose answer counts for the lease.
    #[doc(hidden)]
    pub fn granted_at(&self) -> Option<Monotonic> {
        self.contact.granted_at
    }

    pub(super) fn new(id: NodeId, address: Address, now: Monotonic) -> Member {
        Member {
            id,
            shard: id,
            address,
            hostname: String::new(),
            nodename: String::new(),
            role: Role::Primary,
            health: Health::Up,
            config_epoch: 0,
            slots: SlotSet::default(),
            offset: 0,
            disclaimed: SlotSet::default(),
            changed_at: now,
            handshake_since: None,
            is_invited: false,
            is_unheard: false,
            is_displaced: false,
            gossiped_address: None,
            never_fails_over: false,
            had_replicas: false,
            orphaned_since: None,
            status: None,
            knows_shards: false,
            replicates_slots: false,
            secret: None,
            reports: BTreeMap::new(),
            voted_out: None,
            contact: Contact { heard_at: now, ..Contact::default() },
        }
    }

    /// Whether it is known to be a primary.
    pub fn is_primary(&self) -> bool {
        self.role == Role::Primary && self.has_joined()
    }

    /// Whether it is a primary that owns slots.
    pub fn is_voter(&self) -> bool {
        !self.slots.is_empty()
    }

    /// Whether it is marked FAIL.
    pub fn has_failed(&self) -> bool {
        matches!(self.health, Health::Failed(_))
    }

    /// The primary that it follows.
    pub fn primary(&self) -> Option<NodeId> {
        if let Role::Replica(primary) = self.role { primary } else { None }
    }

    /// Whether it runs Valkey 8 or later.
    pub fn is_valkey(&self) -> bool {
        self.replicates_slots && self.status.is_none()
    }

    /// Whether it runs Redis 8 or later.
    #[doc(hidden)]
    pub fn is_redis(&self) -> bool {
        self.secret.is_some()
    }

    /// The password of its `AUTH "internal connection"`, if it runs Redis 8 or later.
    #[doc(hidden)]
    pub fn internal_secret(&self) -> Option<&[u8]> {
        self.secret.as_ref().map(|secret| &secret[..])
    }

    /// Whether it has been heard, and runs Seawall.
    #[doc(hidden)]
    pub fn is_seawall(&self) -> bool {
        self.status.is_some()
    }

    pub(super) fn has_joined(&self) -> bool {
        self.handshake_since.is_none()
    }

    /// Whether it is a Seawall node that has set this flag of its [`Status`].
    pub(super) fn says(&self, flag: u8) -> bool {
        self.status.is_some_and(|status| status.flags & flag != 0)
    }

    /// Its flags in messages.
    pub(super) fn flags(&self) -> u16 {
        let flags = [
            (self.is_primary(), node_flag::PRIMARY),
            (self.role != Role::Primary, node_flag::REPLICA),
            (self.health == Health::Suspected, node_flag::SUSPECTED),
            (self.has_failed(), node_flag::FAILED),
            (!self.has_joined(), node_flag::HANDSHAKE),
            (self.is_displaced, node_flag::NO_ADDRESS),
            (self.never_fails_over, node_flag::NO_FAILOVER),
        ];
        flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum()
    }
}
