//! What a message consists of.

use crate::cluster::address::{Address, HOST_BYTES};
use crate::cluster::handoff::rules::{Report, Stage};
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;

pub(super) const SIGNATURE: &[u8; 4] = b"RCmb";
pub(super) const VERSION: u16 = 1;
pub(super) const HEADER_BYTES: usize = 2256;
/// The length of a [`GossipEntry`].
pub(super) const ENTRY_BYTES: usize = 104;
/// The bytes of the header between the number of extensions and the [`Status`].
pub(super) const UNUSED_BYTES: usize = 22;
/// Begins a [`Status`].
pub(super) const STATUS_MARK: [u8; 3] = *b"SWL";

/// The names of the types of messages, by their numbers, as in CLUSTER INFO.
pub const KIND_NAMES: [&str; 11] = [
    "ping",
    "pong",
    "meet",
    "fail",
    "publish",
    "auth-req",
    "auth-ack",
    "update",
    "mfstart",
    "module",
    "publishshard",
];

/// The flags of a node.
pub(in crate::cluster) mod node_flag {
    pub const PRIMARY: u16 = 1;
    pub const REPLICA: u16 = 2;
    pub const SUSPECTED: u16 = 4;
    pub const FAILED: u16 = 8;
    pub const MYSELF: u16 = 16;
    pub const HANDSHAKE: u16 = 32;
    pub const NO_ADDRESS: u16 = 64;
    pub const NO_FAILOVER: u16 = 512;
    /// Only Valkey sets it, since version 8.
    pub const LIGHT_HEADERS: u16 = 2048;
}

/// The flags of a message.
pub(in crate::cluster) mod flag {
    /// Writes are paused for a handover, and the offset is final.
    pub const PAUSED: u8 = 1;
    /// Vote although the primary has not failed.
    pub const FORCED: u8 = 2;
    /// The sender reads extensions.
    pub const EXTENSIONS: u8 = 4;
}

/// What Seawall nodes tell each other, in bytes 2238 to 2245 of the header. Other servers ignore these.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct Status {
    pub flags: u8,
    /// A digest of the replication ID to which the offset belongs.
    pub stream: u32,
}

impl Status {
    /// The sender is a primary without a lease.
    pub const LACKS_LEASE: u8 = 1;
    /// This answer does not count for the receiver's lease.
    pub const WITHHOLDS_LEASE: u8 = 2;
    /// The sender is a primary with writes that no replica has.
    pub const UNREPLICATED: u8 = 4;
    /// The sender is a primary that has started without data, and waits for a replica to replace it.
    pub const EMPTY: u8 = 8;
    /// The sender is a replica with keys of its shard.
    pub const HAS_KEYS: u8 = 16;
    /// The sender keeps the records of handoffs, and answers questions about them.
    pub const MIGRATES: u8 = 32;
    /// The sender is a replica that has refused its primary's snapshot, and wants to replace it.
    pub const REFUSES: u8 = 64;
}

/// What a node says about its role and slots. A replica sends the epoch and slots of its primary.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::cluster) struct Claim {
    pub primary: Option<NodeId>,
    pub epoch: u64,
    pub slots: SlotSet,
}

/// What every message says about its sender.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct Header {
    pub sender: NodeId,
    /// If its host is empty, that of the socket applies.
    pub address: Address,
    pub current_epoch: u64,
    pub claim: Claim,
    pub offset: u64,
    pub node_flags: u16,
    pub flags: u8,
    pub is_down: bool,
    pub status: Option<Status>,
}

/// What the sender knows about a third node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct GossipEntry {
    pub id: NodeId,
    pub ping_sent_seconds: u32,
    pub pong_received_seconds: u32,
    pub address: RawAddress,
    pub flags: u16,
}

/// An address as it is in a gossip entry. Most are never looked at, so its host is neither checked nor allocated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct RawAddress {
    pub(super) host: [u8; HOST_BYTES],
    pub(super) port: u16,
    pub(super) other_port: u16,
    pub(super) bus_port: u16,
}

/// A node that CLUSTER FORGET has removed, and for how long gossip must not bring it back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct Ban {
    pub id: NodeId,
    pub seconds: u64,
}

/// The body of PING, PONG and MEET, with the extensions that mean the same to all servers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::cluster) struct Gossip {
    pub entries: Vec<GossipEntry>,
    pub hostname: String,
    pub nodename: String,
    pub forgotten: Vec<Ban>,
    pub shard: Option<NodeId>,
    /// Only for nodes with [`Status::MIGRATES`].
    pub handoffs: Vec<HandoffNote>,
    /// The internal secret of Redis. This node never passes it on: the bus has no password.
    pub secret: Option<Secret>,
}

/// The password with which nodes of Redis 8 authenticate to each other.
pub(in crate::cluster) type Secret = [u8; 40];

/// A question about a handoff in a PING, or its answer in a PONG.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::cluster) struct HandoffNote {
    pub name: NodeId,
    pub asker: Stage,
    pub report: Report,
}

impl HandoffNote {
    /// The type of its extension, far from those of other servers.
    pub(super) const KIND: u16 = 0x5357;
    /// By their numbers on the bus.
    pub(super) const STAGES: [Stage; 2] = [Stage::Ready, Stage::Given];
    /// By their numbers on the bus.
    pub(super) const REPORTS: [Report; 5] =
        [Report::Pending, Report::Given, Report::Withdrawn, Report::Owned, Report::Ended];
}

/// A message of PUBLISH or SPUBLISH.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Published<'a> {
    /// Whether the channel is a shard channel.
    pub is_sharded: bool,
    /// The channel.
    pub channel: &'a [u8],
    /// What the subscribers get.
    pub text: &'a [u8],
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(in crate::cluster) enum Body<'a> {
    Ping(Gossip),
    Pong(Gossip),
    Meet(Gossip),
    Fail(NodeId),
    Publish(Published<'a>),
    VoteRequest,
    Vote,
    /// The receiver's claim is outdated: this node owns these slots.
    Update {
        owner: NodeId,
        epoch: u64,
        slots: SlotSet,
    },
    /// A replica asks its primary to pause writes.
    HandoverRequest,
}

impl Body<'_> {
    /// The number of its type.
    pub fn kind(&self) -> u16 {
        match self {
            Body::Ping(_) => 0,
            Body::Pong(_) => 1,
            Body::Meet(_) => 2,
            Body::Fail(_) => 3,
            Body::Publish(Published { is_sharded: false, .. }) => 4,
            Body::VoteRequest => 5,
            Body::Vote => 6,
            Body::Update { .. } => 7,
            Body::HandoverRequest => 8,
            Body::Publish(Published { is_sharded: true, .. }) => 10,
        }
    }

    pub fn gossip(&self) -> Option<&Gossip> {
        if let Body::Ping(gossip) | Body::Pong(gossip) | Body::Meet(gossip) = self {
            Some(gossip)
        } else {
            None
        }
    }
}

/// A message of the bus.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message<'a> {
    pub(in crate::cluster) header: Header,
    pub(in crate::cluster) body: Body<'a>,
}
