//! Builds messages, and queues them on links.
//!
//! A message claims only what is on disk. So only votes and requests for votes wait for a save, and a slow
//! disk does not make a node look dead.

use std::time::Duration;

use bytes::Bytes;
use tracing::warn;

use super::address::Address;
use super::effect::Effect;
use super::id::NodeId;
use super::link::LinkId;
use super::member::Member;
use super::message::{Body, Claim, Gossip, HandoffNote, Header, Message, Published, Status, flag, node_flag};
use super::state::Cluster;
use super::strangers::UNKNOWN_ANSWER_BYTES_MAX;

/// If no replica has acknowledged a write for this long, the other nodes are told.
const UNREPLICATED_AFTER: Duration = Duration::from_millis(500);
/// The limit on answers that wait for a node that does not read them.
const ANSWER_BYTES_MAX: u64 = 16 << 20;

impl Cluster {
    /// This node's role and slots, as they are in memory.
    pub(super) fn claim(&self) -> Claim {
        let head = self.my_head();
        Claim { primary: self.myself().primary(), epoch: head.config_epoch, slots: head.slots.clone() }
    }

    /// The claim for messages. What this node gives up is told at once, and what it gains when that is on disk.
    /// So PINGs and their answers never wait for the disk.
    fn public_claim(&self) -> Claim {
        let myself = self.myself();
        let saved = &self.saved_claim;
        if !myself.is_primary() {
            self.claim()
        } else if saved.slots == myself.slots {
            saved.clone()
        } else {
            Claim { slots: saved.slots.and(&myself.slots), ..*saved }
        }
    }

    pub(super) fn status(&self) -> Status {
        let flags = [
            (!self.has_lease(self.now.mono), Status::LACKS_LEASE),
            (self.local.best_replica_lag >= UNREPLICATED_AFTER, Status::UNREPLICATED),
            (self.service.empty_since.is_some(), Status::EMPTY),
            (self.has_keys_of_primary(), Status::HAS_KEYS),
            (true, Status::MIGRATES),
            (self.local.is_refusing, Status::REFUSES),
        ];
        let flags = flags.iter().filter(|(is_set, _)| *is_set).map(|(_, flag)| flag).sum();
        Status { flags, stream: self.local.stream }
    }

    pub(super) fn message<'a>(&self, body: Body<'a>) -> Message<'a> {
        let myself = self.myself();
        let claim = self.public_claim();
        let role = if claim.primary.is_some() { node_flag::REPLICA } else { node_flag::PRIMARY };

        let header = Header {
            sender: self.id,
            address: Address { host: self.announced_host().unwrap_or_default().to_owned(), ..myself.address },
            current_epoch: self.current_epoch,
            claim,
            offset: myself.offset,
            node_flags: node_flag::MYSELF | role | myself.flags() & node_flag::NO_FAILOVER,
            flags: flag::EXTENSIONS,
            is_down: self.service.down.is_some(),
            status: Some(self.status()),
        };
        Message { header, body }
    }

    /// Sends a message to those of these nodes to which there is a link.
    pub(super) fn send(&mut self, receivers: &[NodeId], message: &Message<'_>) {
        let bytes = encode(message);
        for id in receivers {
            if let Some(link) = self.link_for(*id, &message.body) {
                self.queue(link, &message.body, bytes.clone());
            }
        }
    }

    /// A client's message is not repeated, so it takes the other node's link while this node's own is down.
    fn link_for(&self, id: NodeId, body: &Body<'_>) -> Option<LinkId> {
        let contact = self.member(id)?.contact;
        let is_diverted = matches!(body, Body::Publish(_)) && self.link_to(id).is_none();
        contact.inbound.filter(|_| is_diverted).or(contact.outbound)
    }

    pub(super) fn send_on(&mut self, link: LinkId, message: &Message<'_>) {
        self.queue(link, &message.body, encode(message));
    }

    pub(super) fn broadcast(&mut self, body: Body<'_>) {
        self.send(&self.others(Member::has_joined), &self.message(body));
    }

    fn queue(&mut self, id: LinkId, body: &Body<'_>, bytes: Bytes) {
        debug_assert!(
            !matches!(body, Body::Vote)
                || self.vote.is_some_and(|vote| self.saves.has(vote.change))
                || self.faults.votes_before_save,
            "a vote is on disk before it is sent"
        );
        let Some(link) = self.links.get_mut(&id) else { return };
        let limit = match (link.dialled.is_some(), link.is_known) {
            (true, _) => self.settings.link_sendbuf_limit_bytes,
            (false, true) => ANSWER_BYTES_MAX,
            (false, false) => UNKNOWN_ANSWER_BYTES_MAX,
        };
        if limit != 0 && link.unsent_bytes() as u64 > limit {
            warn!(
                "Freeing a cluster link with {} unsent bytes due to exceeding send buffer memory limit.",
                link.unsent_bytes()
            );
            self.report.overfull_links += 1;
            return self.close(id);
        }
        if link.unsent_bytes() == 0 {
            self.effects.push(Effect::Attend(id));
        }
        link.push(bytes, matches!(body, Body::Publish(_)));
        self.report.sent[usize::from(body.kind())] += 1;
    }

    pub(super) fn ping(&mut self, id: NodeId) {
        let Some(link) = self.link_to(id) else { return };
        let gossip = Gossip { handoffs: self.handoff_questions(id), ..self.gossip_for(id) };
        let now = self.now.mono;
        let Some((member, line)) = self.members.get_mut(id).zip(self.links.get_mut(&link)) else { return };
        // After the handshake, only an answer on this link shows that the address is still that node's.
        let is_verified = member.contact.answered_at.is_some_and(|at| at >= line.created_at.mono);
        let invites = member.is_invited && (is_verified || !member.has_joined());
        member.contact.awaited_since.get_or_insert(now);
        member.contact.is_in_doubt = false;
        line.pings.push_back(now);
        let mut message = self.message(if invites { Body::Meet(gossip) } else { Body::Ping(gossip) });
        message.header.flags |= self.pause_flag(id);
        self.send_on(link, &message);
    }

    /// Answers a PING or MEET.
    pub(super) fn pong(&mut self, link: LinkId, asker: &Header, questions: &[HandoffNote]) {
        let gossip = Gossip {
            handoffs: self.handoff_reports(asker.sender, questions),
            ..self.gossip_for(asker.sender)
        };
        let mut message = self.message(Body::Pong(gossip));
        message.header.flags |= self.pause_flag(asker.sender);
        if let Some(status) = message.header.status.as_mut().filter(|_| self.withholds_lease(asker)) {
            status.flags |= Status::WITHHOLDS_LEASE;
        }
        self.send_on(link, &message);
    }

    /// Tells all nodes of this one's state.
    pub(super) fn announce(&mut self) {
        self.due.announcement = false;
        self.due.announced_flags = self.status().flags;
        self.due.announced_stream = self.local.stream;
        let tell = if std::mem::take(&mut self.due.has_new_settings) { Cluster::ping } else { Cluster::tell };
        self.others(Member::has_joined).into_iter().for_each(|id| tell(self, id));
    }

    /// Tells one node of this one's state. It is asked for an answer only if it is one of those that are pinged often.
    pub(super) fn tell(&mut self, id: NodeId) {
        if !self.member(id).is_some_and(|member| self.trusts_gossip_about(member)) {
            self.ping(id);
        } else if let Some(link) = self.link_to(id) {
            let gossip = self.gossip_for(id);
            self.send_on(link, &self.message(Body::Pong(gossip)));
        }
    }

    /// Passes a client's message on to all nodes, or to those of this shard.
    pub fn publish(&mut self, published: Published<'_>) {
        let receivers =
            if published.is_sharded { self.shard_mates() } else { self.others(Member::has_joined) };
        if !receivers.is_empty() {
            self.send(&receivers, &self.message(Body::Publish(published)));
        }
    }
}

/// Without spare capacity, which the limits on queues would not count.
fn encode(message: &Message<'_>) -> Bytes {
    message.to_bytes().into_boxed_slice().into()
}
