//! The state of a node of a cluster, and questions about it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use foldhash::fast::FixedState;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_base::saves::Saves;
use seawall_base::time::{Monotonic, Now};
use seawall_config::ClusterSettings;

use super::address::Address;
use super::attempt::{Candidacy, ExpiredHandover, Handover, Request, Vote};
use super::effect::Effect;
use super::faults::ClusterFaults;
use super::handoff::progress::Handoffs;
use super::id::NodeId;
use super::link::{Link, LinkId};
use super::local::Local;
use super::member::Member;
use super::members::Members;
use super::message::{Claim, KIND_NAMES};
use super::service::STARTING;
use super::slots::{OpenSlot, SlotSet};
use crate::overview::FailoverRecord;

/// Longer timeouts mean the same, and their multiples could overflow.
const TIMEOUT_MAX: Duration = Duration::from_secs(10 * 365 * 86_400);

/// A node's view of its cluster.
///
/// Invariants: `members` has this node. A slot is in the set of one member at most, and that is a primary. No epoch
/// of a member or a vote is above `current_epoch`, which only CLUSTER RESET HARD lowers.
#[derive(Debug)]
pub struct Cluster {
    /// The highest epoch that this node has seen.
    pub current_epoch: u64,
    /// The last epoch in which it has voted.
    pub vote_epoch: u64,
    /// The slots that its shard is migrating or importing.
    pub open: BTreeMap<u16, OpenSlot>,
    /// Slots that it has lost, and whose keys the caller has yet to delete.
    pub lost: SlotSet,
    /// The connections of the bus.
    pub links: BTreeMap<LinkId, Link>,
    /// Which changes are in nodes.conf.
    pub saves: Saves,
    /// Counters and reasons, for CLUSTER INFO.
    pub report: Report,
    /// Messages of this type are ignored (DEBUG DROP-CLUSTER-PACKET-FILTER).
    pub dropped_kind: Option<u16>,
    /// Always empty in production; tests set it to verify the checkers.
    pub faults: ClusterFaults,
    pub(super) id: NodeId,
    pub(super) members: Members,
    /// The links that other nodes have opened, and on which no node of the cluster has spoken.
    pub(super) unknown_accepted: BTreeSet<LinkId>,
    /// Nodes that gossip must not bring back until this time.
    pub(super) forgotten: BTreeMap<NodeId, Monotonic>,
    /// Slots that were imported a short while ago.
    pub(super) imported: BTreeMap<u16, Import>,
    /// The claim in nodes.conf. Messages claim no more than this.
    pub(super) saved_claim: Claim,
    /// The claim in the save that is under way.
    pub(super) saving_claim: Claim,
    pub(super) service: Service,
    pub(super) handoffs: Handoffs,
    /// The last primary that has been replaced, and when this node learnt of that.
    pub(super) last_replaced: Option<(NodeId, Monotonic)>,
    pub(super) candidacy: Option<Candidacy>,
    /// The vote of `vote_epoch`, unless it was given before a restart.
    pub(super) vote: Option<Vote>,
    pub(super) request: Option<Request>,
    pub(super) handover: Option<Handover>,
    /// When its data were last known to be the current data of its shard.
    pub(super) in_step_at: Option<Monotonic>,
    /// It has moved to another shard, and still has the data of the former one.
    pub(super) has_foreign_data: bool,
    /// It is a replica because its last slot was moved to another shard.
    pub(super) is_drained: bool,
    /// When the log last told of a refused stranger.
    pub(super) refused_at: Option<Monotonic>,
    /// Whether a socket has shown its own address since the start.
    pub(super) has_seen_own_host: bool,
    /// The port of the bus.
    pub(super) listens_on: Option<u16>,
    pub(super) slots_replies: KeptReplies,
    pub(super) due: Due,
    pub(super) settings: ClusterSettings,
    /// The parameter `cluster-no-lease`.
    pub(super) no_lease: bool,
    pub(super) repl_ping_period: Duration,
    pub(super) local: Local,
    pub(super) now: Now,
    pub(super) ticks: u64,
    pub(super) last_link: LinkId,
    pub(super) random: ChaCha8Rng,
    pub(super) effects: Vec<Effect>,
}

/// Counters and reasons, for CLUSTER INFO.
#[derive(Debug, Default)]
pub struct Report {
    /// Sent messages, by the number of their type.
    pub sent: [u64; KIND_NAMES.len()],
    /// Received messages, by the number of their type.
    pub received: [u64; KIND_NAMES.len()],
    /// Links that were closed because of `cluster-link-sendbuf-limit`.
    pub overfull_links: u64,
    /// How the last failover of this node's shard went.
    pub last_failover: String,
    /// The epoch of the last election that it has won, and the nodes that voted for it.
    pub elected: Option<(u64, BTreeSet<NodeId>)>,
    /// Why this replica does not replace its failed primary.
    pub obstacle: String,
    /// The last vote that it has refused, and why.
    pub refused_vote: String,
    /// The failovers that it has seen, until the caller takes them.
    pub failovers: Vec<FailoverRecord>,
}

/// Whether requests are served.
#[derive(Debug, Default)]
pub(super) struct Service {
    /// The slots that this node owns and does not migrate.
    pub plain_slots: SlotSet,
    /// Until then, all requests for `plain_slots` are served.
    pub plain_until: Monotonic,
    /// `None` while the cluster's state is `ok`.
    pub down: Option<Outage>,
    /// `None` if this node needs no lease.
    pub lease_until: Option<Monotonic>,
    /// Only answers to PINGs from this time on count for the lease.
    pub lease_from: Monotonic,
    /// It has just been promoted. Until this time, writes wait for its first lease.
    pub awaits_lease_until: Option<Monotonic>,
    /// Until then the state stays `fail`, so that news of a successor can arrive.
    pub rejoins_at: Monotonic,
    /// Writes wait, because they would probably be lost.
    pub is_fenced: bool,
    /// A replica and a majority are late with their answers.
    pub is_cut_off: bool,
    pub expired_handover: Option<ExpiredHandover>,
    /// Since when it has waited for a replica to replace it, because it has started without data.
    pub empty_since: Option<Monotonic>,
    /// Set while it waits for its replicas to judge the snapshot from which it has started.
    pub old_snapshot: Option<OldSnapshot>,
}

/// The start of a primary from its own last save, which may lack later writes.
#[derive(Clone, Copy, Debug)]
pub(super) struct OldSnapshot {
    pub started_at: Monotonic,
    /// The replication offset of the snapshot.
    pub offset: u64,
}

/// Why the cluster's state is `fail`, and since when.
#[derive(Clone, Copy, Debug)]
pub(super) struct Outage {
    pub reason: &'static str,
    pub since: Monotonic,
}

/// The end of a slot's import.
#[derive(Debug)]
pub(super) struct Import {
    /// The primary of the shard from which the slot has come.
    pub source: NodeId,
    pub ended_at: Monotonic,
}

/// A reply in the forms in which clients have asked for it.
#[derive(Debug, Default)]
pub(super) struct KeptReplies {
    /// That of the members when they were written.
    pub version: u64,
    pub by_form: Vec<(u8, Vec<u8>)>,
}

/// Work that is collected, so that many changes cause it only once.
#[derive(Debug, Default)]
pub(super) struct Due {
    /// All nodes get a message at the next tick.
    pub announcement: bool,
    /// That message is a PING, since no server takes a new address from a PONG.
    pub has_new_settings: bool,
    /// The status flags in the last announcement.
    pub announced_flags: u8,
    /// The replication stream in the last announcement.
    pub announced_stream: u32,
    /// The voters get a message within a second.
    pub news: bool,
    /// The nodes that have met this one, and of which the others have not been told.
    pub newcomers: Vec<NodeId>,
    /// When gossip last brought a node that has not been passed on.
    pub new_node_at: Option<Monotonic>,
    /// Nodes that this voter has marked as failed, each with the time at which it sends FAIL unless another has.
    pub untold_failures: BTreeMap<NodeId, Monotonic>,
    /// The input from which conclusions are drawn is a tick.
    pub is_tick: bool,
    /// nodes.conf is saved within a second.
    pub save: bool,
    /// What changes now is saved within a second, not at once.
    pub defers_saves: bool,
    /// Requests may now be served elsewhere than before.
    pub rerouting: bool,
}

impl Cluster {
    /// A new node that knows no other. `seed` determines its ID and every random choice.
    pub fn new(seed: u64, now: Now) -> Cluster {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let id = NodeId::random(&mut random);
        let shard = NodeId::random(&mut random);
        let myself = Member { shard, ..Member::new(id, Address::default(), now.mono) };
        Cluster {
            current_epoch: 0,
            vote_epoch: 0,
            open: BTreeMap::new(),
            lost: SlotSet::default(),
            links: BTreeMap::new(),
            saves: Saves::default(),
            report: Report::default(),
            dropped_kind: None,
            faults: ClusterFaults::default(),
            id,
            members: Members::new(myself, FixedState::with_seed(seed)),
            unknown_accepted: BTreeSet::new(),
            forgotten: BTreeMap::new(),
            imported: BTreeMap::new(),
            saved_claim: Claim::default(),
            saving_claim: Claim::default(),
            service: Service {
                down: Some(Outage { reason: STARTING, since: now.mono }),
                ..Service::default()
            },
            handoffs: Handoffs::default(),
            last_replaced: None,
            candidacy: None,
            vote: None,
            request: None,
            handover: None,
            in_step_at: None,
            has_foreign_data: false,
            is_drained: false,
            refused_at: None,
            has_seen_own_host: false,
            listens_on: None,
            slots_replies: KeptReplies::default(),
            due: Due::default(),
            settings: ClusterSettings::default(),
            no_lease: false,
            repl_ping_period: Duration::ZERO,
            local: Local::default(),
            now,
            ticks: 0,
            last_link: LinkId::default(),
            random,
            effects: Vec::new(),
        }
    }

    /// This node.
    pub fn myself(&self) -> &Member {
        self.members.myself()
    }

    /// The node with this ID.
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.get(id)
    }

    /// All known nodes, by ID.
    pub fn members(&self) -> impl Iterator<Item = &Member> {
        self.members.iter()
    }

    /// How many members all passes over them have visited. It measures work where time cannot, as in a simulation.
    pub fn visited_members(&self) -> u64 {
        self.members.visits()
    }

    /// The IDs of the other nodes that meet a condition.
    pub(super) fn others(&self, is_wanted: impl Fn(&Member) -> bool) -> Vec<NodeId> {
        self.members()
            .filter(|member| member.id != self.id && is_wanted(member))
            .map(|member| member.id)
            .collect()
    }

    /// The primaries that own slots.
    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members().filter(|member| member.is_voter())
    }

    /// The number of voters that is a majority.
    pub fn quorum(&self) -> usize {
        self.members.census().voters / 2 + 1
    }

    /// The replicas of a primary.
    pub fn replicas_of(&self, primary: NodeId) -> impl Iterator<Item = &Member> {
        self.members.replicas_of(primary)
    }

    /// The primary that this node follows.
    pub fn my_primary(&self) -> Option<&Member> {
        self.member(self.myself().primary()?)
    }

    /// The primary of a node's shard, as far as it is known. It may be the node itself.
    pub fn head_of<'a>(&'a self, member: &'a Member) -> &'a Member {
        member.primary().and_then(|id| self.member(id)).unwrap_or(member)
    }

    /// The primary of this node's shard.
    pub fn my_head(&self) -> &Member {
        self.head_of(self.myself())
    }

    pub(super) fn is_in_my_shard(&self, member: &Member) -> bool {
        member.primary().unwrap_or(member.id) == self.myself().primary().unwrap_or(self.id)
    }

    /// The nodes of this node's shard, with itself.
    pub(super) fn my_shard(&self) -> impl Iterator<Item = &Member> {
        let head = self.myself().primary().unwrap_or(self.id);
        self.member(head).filter(|head| head.primary().is_none()).into_iter().chain(self.replicas_of(head))
    }

    /// The IDs of the other nodes of this node's shard.
    pub(super) fn shard_mates(&self) -> Vec<NodeId> {
        self.my_shard().map(|member| member.id).filter(|id| *id != self.id).collect()
    }

    /// The owner of a slot.
    pub fn owner(&self, slot: u16) -> Option<&Member> {
        self.members.owner(slot)
    }

    /// `cluster-node-timeout`
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.settings.node_timeout_ms).min(TIMEOUT_MAX)
    }

    /// A past moment in Unix milliseconds.
    pub fn unix_ms(&self, at: Monotonic) -> i64 {
        self.now.wall.millis() - self.age(at).as_millis() as i64
    }

    pub(super) fn age(&self, at: Monotonic) -> Duration {
        self.now.mono - at
    }

    pub(super) fn random_below(&mut self, limit: usize) -> usize {
        self.random.next_u32() as usize % limit.max(1)
    }

    pub(super) fn jitter(&mut self, limit: Duration) -> Duration {
        Duration::from_millis(self.random_below(limit.as_millis() as usize) as u64)
    }

    /// Checks the invariants, in builds with assertions. Loading nodes.conf would silently repair a violation.
    pub(super) fn assert_invariants(&self) {
        debug_assert!(self.has_highest_epoch(), "no epoch is above the current one");
        self.members.assert_invariants();
    }

    pub(super) fn has_highest_epoch(&self) -> bool {
        self.members.uncounted().map(|member| member.config_epoch).fold(self.vote_epoch, u64::max)
            <= self.current_epoch
    }

    /// Notes a change of roles, slots or epochs.
    pub(super) fn changed(&mut self) {
        self.due.rerouting = true;
        self.save_soon();
    }
}
