//! The rules of large clusters. They bound what a node sends and does, also when hundreds of nodes fail at once.
//! None of them changes when a lease ends, or when a vote is given.
//!
//! | | small cluster | large cluster |
//! |---|---|---|
//! | a tick looks at | all nodes | its shard, and a share of the others |
//! | a node that does not answer is dialled | at each tick, until it is suspected | within a budget |
//! | outside the shard and the lease, a node is pinged | twice or four times in a node timeout | when gossip no longer vouches for it |
//! | a new node is passed on by | each node that learns of it | the node that it has met, once a second |
//! | a suspicion is told to | all nodes, at the next tick | the voters, once a second |
//! | a node's new status is told to | all nodes | its shard, and the voters if votes depend on it |
//! | a node tells of itself by | PING | PONG, which gets no answer, unless it needs one for its lease |
//! | what heartbeats of other shards change is saved | at once | within a second |
//! | FAIL is sent to all by | each node that counts a majority | the failed node's collectors, or later another voter |
//! | failed shards stand for election | at fixed distances | each when the one before has won |
//!
//! A message has room for only some suspicions. So each node has *collectors*: the next working voters in the order
//! of IDs. Every message to a collector tells of the nodes for which it collects, so it is the first to count a majority.

use std::ops::Bound;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::id::NodeId;
use super::inputs::TICK;
use super::member::{Health, Member};
use super::message::{Body, Header, Status};
use super::state::Cluster;

/// A cluster with more nodes is large.
const SMALL_MAX: usize = 32;
/// The attempts in one tick to reach nodes that have not been heard since the last attempt.
const REDIALS_MAX: usize = 16;
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// The new nodes in one message.
const INTRODUCED_MAX: usize = 128;
const COLLECTORS: usize = 2;
/// A voter collects for at most this number of nodes.
const COLLECTED_MAX: usize = 64;
/// The clock of a node that vouches for another may be ahead by this time.
const CLOCK_LEAD_MS: i64 = 500;

impl Cluster {
    pub(super) fn is_large(&self) -> bool {
        self.members.len() > SMALL_MAX
    }

    /// Whether a conclusion that needs a pass over the members is drawn from this input.
    pub(super) fn may_pass(&self) -> bool {
        self.due.is_tick || !self.is_large()
    }

    /// The number of ticks in which each node and link is looked at once.
    pub(super) fn ticks_per_round(&self) -> usize {
        self.members.len().div_ceil(SMALL_MAX).min(self.step().div_duration_f64(TICK) as usize).max(1)
    }

    /// The nodes at which this tick looks, and which meet a condition. This node may be among them.
    pub(super) fn in_turn(&self, is_wanted: impl Fn(&Member) -> bool) -> Vec<NodeId> {
        let (ticks, all) = (self.ticks_per_round(), self.members.len());
        if ticks == 1 {
            return self.members().filter(|member| is_wanted(member)).map(|member| member.id).collect();
        }
        let [first, end] = [0, 1].map(|next| (self.ticks as usize % ticks + next) * all / ticks);
        let share = self.members.round_from(first).take(end - first).filter(|member| is_wanted(member));
        let share = share.filter(|member| !self.is_in_my_shard(member));
        self.my_shard().filter(|member| is_wanted(member)).chain(share).map(|member| member.id).collect()
    }

    /// Of the nodes that were dialled in vain, leaves those that have waited longest.
    pub(super) fn limit_redials(&self, due: &mut Vec<NodeId>) {
        let tried_at = |id: &NodeId| {
            let contact = &self.members[id].contact;
            contact.dialled_at.filter(|at| *at >= contact.heard_at)
        };
        if self.is_large() && due.len() > REDIALS_MAX {
            due.sort_by_cached_key(tried_at);
            due.truncate(due.partition_point(|id| tried_at(id).is_none()) + REDIALS_MAX);
        }
    }

    /// Whether this node leaves it to gossip to show that a node is alive.
    pub(super) fn trusts_gossip_about(&self, member: &Member) -> bool {
        let is_for_lease = member.is_voter() && self.myself().is_voter();
        self.is_large() && !is_for_lease && !self.is_in_my_shard(member)
    }

    /// Whether another node has had its answer lately. Each node is still pinged once in two node timeouts, so that its
    /// link is not closed as idle, and its offset is known.
    pub(super) fn is_vouched_for(&self, Member { contact, health, .. }: &Member) -> bool {
        let age_ms = self.now.wall.millis() - i64::from(contact.vouched_seconds) * 1000;
        *health == Health::Up
            && age_ms < (self.timeout() / 2).as_millis() as i64
            && self.is_past(contact.vouched_seconds)
            && contact.answered_at.is_some_and(|at| self.age(at) < 2 * self.timeout())
    }

    /// Whether a time from gossip has come, by this node's clock.
    pub(super) fn is_past(&self, unix_seconds: u32) -> bool {
        i64::from(unix_seconds) * 1000 <= self.now.wall.millis() + CLOCK_LEAD_MS
    }

    /// This node suspects another.
    pub(super) fn note_news(&mut self) {
        if self.is_large() { self.due.news = true } else { self.due.announcement = true }
    }

    /// It waits for the first answers of the new nodes. While a cluster forms, those bring further nodes.
    pub(super) fn pass_on_new_nodes(&mut self) {
        let (now, has_heard_all) = (self.now.mono, self.members.census().unheard == 0);
        let is_due =
            self.due.new_node_at.take_if(|at| has_heard_all || now - *at >= FIRST_ANSWER_TIMEOUT).is_some();
        self.due.announcement |= is_due && !self.is_large();
    }

    /// A handshake has ended.
    pub(super) fn note_newcomer(&mut self, id: NodeId) {
        if self.is_large() { self.due.newcomers.push(id) } else { self.due.announcement = true }
    }

    /// Ordinary gossip names a node in only each tenth message.
    pub(super) fn introduce_newcomers(&mut self) {
        let newcomers: Vec<_> =
            self.due.newcomers.drain(..INTRODUCED_MAX.min(self.due.newcomers.len())).collect();
        let entries: Vec<_> =
            newcomers.iter().filter_map(|id| Some(self.gossip_entry(self.member(*id)?))).collect();
        if entries.is_empty() {
            return;
        }
        for id in self.others(Member::has_joined) {
            let mut gossip = self.gossip_for(id);
            gossip.entries.extend(entries.iter().filter(|entry| entry.id != id).cloned());
            self.send(&[id], &self.message(Body::Pong(gossip)));
        }
    }

    pub(super) fn tell_news(&mut self) {
        if std::mem::take(&mut self.due.news) {
            self.others(Member::is_voter).into_iter().for_each(|id| self.ping(id));
        }
    }

    /// Sends this node's status to those that act on what has changed in it.
    ///
    /// Under overload many leases end. Messages about that to all nodes would end the others too.
    pub(super) fn tell_status(&mut self) {
        let Status { flags, stream } = self.status();
        let changed = flags ^ std::mem::replace(&mut self.due.announced_flags, flags);
        // Voters compare the streams within a shard, and hear rarely from its replicas otherwise.
        let has_new_stream = stream != std::mem::replace(&mut self.due.announced_stream, stream);
        let receivers = if has_new_stream || changed & (Status::UNREPLICATED | Status::EMPTY) != 0 {
            self.others(|member| member.is_voter() || self.is_in_my_shard(member))
        } else if changed != 0 {
            self.shard_mates()
        } else {
            return;
        };
        receivers.into_iter().for_each(|id| self.tell(id));
    }

    /// Whether what a message changes may wait for the next second's save. While a cluster forms, almost each
    /// heartbeat brings a node, a role or an epoch. A node that restarts without them hears them again.
    pub(super) fn may_defer_saves(&self, header: &Header, body: &Body<'_>) -> bool {
        let is_mate = || header.claim.primary.unwrap_or(header.sender) == self.my_head().id;
        self.is_large() && body.gossip().is_some() && !is_mate()
    }

    /// This node's own claim does not wait, since it is not told before it is on disk.
    pub(super) fn stop_deferring_saves(&mut self) {
        if std::mem::take(&mut self.due.defers_saves) && self.due.save && self.claim() != self.saving_claim {
            self.saves.note();
        }
    }

    pub(super) fn save_soon(&mut self) {
        if self.due.defers_saves { self.due.save = true } else { _ = self.saves.note() }
    }

    /// The nodes that are suspected or have failed, and for which a voter collects.
    pub(super) fn collected_by(&self, voter: NodeId) -> impl Iterator<Item = &Member> {
        let mut passed = 0;
        let nearest = self.members.before(voter).take_while(move |member| {
            passed += usize::from(member.is_voter() && self.is_working(member));
            passed < COLLECTORS
        });
        nearest.filter(|member| member.health != Health::Up).take(COLLECTED_MAX)
    }

    /// Whether this node is a collector of a node that is down.
    pub(super) fn collects_for(&self, id: NodeId) -> bool {
        self.myself().is_voter() && self.collected_by(self.id).any(|member| member.id == id)
    }

    /// Nodes that fail together are suspected one after the other. None of them may count as another's collector meanwhile.
    fn is_working(&self, Member { health, contact, .. }: &Member) -> bool {
        *health == Health::Up
            && contact.awaited_since.is_none_or(|since| self.age(since) < self.timeout() / 2)
    }

    /// The nodes that are down, and of which each message to this receiver tells.
    pub(super) fn concerns_of(&self, receiver: NodeId) -> Vec<&Member> {
        let census = self.members.census();
        let is_calm = census.suspects.is_empty() && census.down_voters.is_empty();
        match self.member(receiver).filter(|_| self.is_large() && !is_calm) {
            Some(voter) if voter.is_voter() => self.collected_by(receiver).collect(),
            Some(other) => Vec::from_iter(Some(self.head_of(other)).filter(|head| head.health != Health::Up)),
            None => Vec::new(),
        }
    }

    /// Whether this replica may stand. From `since` or the last failover on, each shard before its own gets one step.
    pub(super) fn has_turn(&self, since: Monotonic, delay: Duration) -> bool {
        let replaced_at = self.last_replaced.map(|(_, at)| at);
        let from = since.max(replaced_at.unwrap_or_default()) + delay;
        let steps = self.age(from).div_duration_f64(self.step()) as usize;
        (self.may_pass() || replaced_at == Some(self.now.mono))
            && self.now.mono >= from
            && self.shards_ahead().nth(steps).is_none()
    }

    /// The primaries that are down and can be replaced, from the last one that was replaced up to this replica's.
    /// So a shard that does not use its turn delays the others only once.
    fn shards_ahead(&self) -> impl Iterator<Item = &NodeId> {
        let (down, own) = (&self.members.census().down_voters, self.my_head().id);
        let last = self.last_replaced.map(|(id, _)| id);
        // This replica's primary need not be down: it may have started without its data.
        let place = move |id: NodeId| (Some(id) <= last, id);
        let may_stand = |replica: &Member| replica.health == Health::Up && !replica.never_fails_over;
        let first = last.map_or(Bound::Unbounded, Bound::Excluded);
        let round = down.range((first, Bound::Unbounded)).chain(down).take(down.len());
        round
            .take_while(move |id| place(**id) < place(own))
            .filter(move |id| self.replicas_of(**id).any(may_stand))
    }
}
