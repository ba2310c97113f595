//! How nodes join, change their addresses and leave, and what they tell each other about third nodes.

use std::time::Duration;

use seawall_base::sometimes;
use tracing::{info, warn};

use super::address::Address;
use super::id::NodeId;
use super::link::LinkId;
use super::member::{Health, Member, Number, Role};
use super::message::{Ban, Gossip, GossipEntry, Header, RawAddress, node_flag};
use super::state::Cluster;

/// The limits on gossip entries in one message: about random nodes, and about suspected ones.
const RANDOM_ENTRIES_MAX: usize = 20;
const SUSPECTS_MAX: usize = 64;
/// The random nodes are chosen among this number of members.
const CANDIDATES_MAX: usize = 3 * RANDOM_ENTRIES_MAX;
/// Further entries of a message are ignored. Redis sends one for each tenth node, and one for each suspected node.
const GOSSIP_ENTRIES_MAX: usize = 2048;
const HANDSHAKE_MIN: Duration = Duration::from_secs(1);
/// The most nodes that a cluster may have.
pub(super) const MEMBERS_MAX: usize = 16_384;

impl Cluster {
    /// CLUSTER MEET: invites the node at this address.
    pub fn meet(&mut self, address: Address) {
        self.begin_handshake(address, true);
    }

    fn begin_handshake(&mut self, address: Address, is_invited: bool) {
        if !self.members().any(|member| !member.has_joined() && member.address == address) {
            let id = NodeId::random(&mut self.random);
            let now = self.now.mono;
            self.add(Member { handshake_since: Some(now), is_invited, ..Member::new(id, address, now) });
        }
    }

    fn add(&mut self, member: Member) {
        if self.members.len() < MEMBERS_MAX {
            let id = member.id;
            self.members.insert(member);
            self.dial(id);
        }
    }

    pub(super) fn remove(&mut self, id: NodeId) {
        let Some(Member { contact, handshake_since, .. }) = self.members.remove(id) else { return };
        [contact.outbound, contact.inbound].into_iter().flatten().for_each(|link| self.close(link));
        self.open.retain(|_, open| open.partner() != id);
        if handshake_since.is_none() {
            self.changed();
        }
    }

    pub(super) fn expire_members(&mut self) {
        let now = self.now.mono;
        let limit = self.timeout().max(HANDSHAKE_MIN);
        self.forgotten.retain(|_, until| now < *until);
        if self.members.census().handshakes == 0 {
            return;
        }
        for id in self.others(|member| member.handshake_since.is_some_and(|since| now - since > limit)) {
            warn!(
                "Handshake with {} timed out: its cluster bus port does not answer",
                self.members[&id].address
            );
            sometimes!("cluster: handshake times out");
            self.remove(id);
        }
    }

    /// An unknown node has sent MEET. Its gossip counts only after the handshake.
    pub(super) fn on_meet_of_stranger(&mut self, link: LinkId, header: &Header) {
        if let Some(address) = self.address_of_sender(link, header).filter(|_| header.sender != self.id) {
            self.begin_handshake(address, false);
        }
    }

    /// A node has answered on a link to `expected`. Returns whether the link is that node's.
    pub(super) fn identify(
        &mut self,
        link: LinkId,
        expected: NodeId,
        dialled: Address,
        header: &Header,
    ) -> bool {
        let Some(member) = self.member(expected) else { return false };
        if !member.has_joined() {
            return self.end_handshake(link, expected, dialled, header);
        }
        if expected == header.sender {
            self.set_address(expected, dialled);
            return true;
        }
        if dialled == member.address && !member.is_displaced {
            self.members.edit(expected, |member| member.is_displaced = true);
            warn!("Node {} answers at {dialled} instead of {expected}", header.sender);
            sometimes!("cluster: another node answers at an address");
        }
        self.close(link);
        false
    }

    fn end_handshake(&mut self, link: LinkId, made_up: NodeId, dialled: Address, header: &Header) -> bool {
        let id = header.sender;
        if self.members.contains(id) {
            self.remove(made_up);
            sometimes!("cluster: handshake meets a known node");
            self.members.update(id, |known| known.gossiped_address = Some(dialled));
            return false;
        }
        let Some(member) = self.members.remove(made_up) else { return false };
        info!("Handshake with node {id} at {dialled} completed");
        self.members.insert(Member { id, handshake_since: None, ..member });
        self.links.entry(link).and_modify(|link| link.member = Some(id));
        self.forgotten.remove(&id);
        self.note_newcomer(id);
        self.changed();
        true
    }

    fn address_of_sender(&self, link: LinkId, header: &Header) -> Option<Address> {
        let remote = self.links.get(&link)?.ends?.remote;
        let announced = &header.address;
        let host = if announced.host.is_empty() { remote.to_string() } else { announced.host.clone() };
        Some(Address { host, ..*announced })
    }

    /// A node itself is believed when it has a new address. What others say is tried first.
    pub(super) fn learn_address(&mut self, link: LinkId, header: &Header) {
        let Some((address, member)) = self.address_of_sender(link, header).zip(self.member(header.sender))
        else {
            return;
        };
        if member.contact.inbound == Some(link) && address != member.address {
            member.contact.outbound.into_iter().for_each(|outdated| self.close(outdated));
            self.set_address(header.sender, address);
            sometimes!("cluster: node has a new address");
        }
    }

    fn set_address(&mut self, id: NodeId, address: Address) {
        let Some(member) = self.member(id).filter(|it| it.is_displaced || it.address != address) else {
            return;
        };
        if member.address != address {
            info!("Address updated for node {id}, now {address}");
            self.due.save = true;
        }
        self.members.edit(id, |member| (member.address, member.is_displaced) = (address, false));
    }

    /// The address in nodes.conf may be from before a move, so the first node of the cluster that connects
    /// corrects it.
    pub(super) fn learn_own_host(&mut self, link: LinkId, is_trusted: bool) {
        let is_wanted = is_trusted && !self.has_seen_own_host || self.myself().address.host.is_empty();
        let ends = self.links.get(&link).and_then(|link| link.ends);
        if let Some(ends) = ends.filter(|_| is_wanted && self.announced_host().is_none()) {
            self.has_seen_own_host = is_trusted;
            self.set_address(self.id, Address { host: ends.local.to_string(), ..self.myself().address });
        }
    }

    pub(super) fn on_gossip(&mut self, sender: NodeId, gossip: &Gossip) {
        for Ban { id, seconds } in &gossip.forgotten {
            if ![self.id, self.my_head().id, sender].contains(id) && self.members.contains(*id) {
                self.ban(*id, Duration::from_secs(*seconds));
                sometimes!("cluster: node is forgotten by gossip");
            }
        }
        let entries = &gossip.entries[..gossip.entries.len().min(GOSSIP_ENTRIES_MAX)];
        let new: Vec<&GossipEntry> = entries.iter().filter(|entry| self.is_new(entry)).collect();
        let room = if new.is_empty() { 0 } else { self.make_room_for_gossip() };
        new.into_iter().take(room).for_each(|entry| self.add_from_gossip(entry));
        let voter = self.members.number_of(sender).filter(|number| self.members.numbered(*number).is_voter());
        entries.iter().for_each(|entry| self.on_gossip_entry(voter, entry));
    }

    /// Forgets a node, and ignores gossip about it for some time.
    pub(super) fn ban(&mut self, id: NodeId, duration: Duration) {
        self.forgotten.insert(id, self.now.mono + duration);
        self.remove(id);
    }

    /// A node that the sender cannot reach is not added. Otherwise one node that
    /// has missed CLUSTER FORGET would bring it back to all.
    fn is_new(&self, GossipEntry { id, flags, .. }: &GossipEntry) -> bool {
        let is_usable = flags
            & (node_flag::NO_ADDRESS | node_flag::HANDSHAKE | node_flag::FAILED | node_flag::SUSPECTED)
            == 0;
        is_usable && !self.members.contains(*id) && !self.forgotten.contains_key(id)
    }

    fn add_from_gossip(&mut self, GossipEntry { id, address, flags, .. }: &GossipEntry) {
        if !self.members.contains(*id) {
            let role = if flags & node_flag::REPLICA == 0 { Role::Primary } else { Role::Replica(None) };
            self.add(Member { role, is_unheard: true, ..Member::new(*id, address.read(), self.now.mono) });
            self.due.new_node_at = Some(self.now.mono);
            self.changed();
        }
    }

    /// `voter` is the sender, if it is one.
    fn on_gossip_entry(&mut self, voter: Option<Number>, entry: &GossipEntry) {
        if entry.flags & (node_flag::SUSPECTED | node_flag::FAILED) != 0 {
            return self.on_report(voter, entry.id, entry.flags & node_flag::FAILED != 0);
        }
        let vouches = self.is_large() && self.is_past(entry.pong_received_seconds);
        let Some(member) = self.members.get_mut(entry.id).filter(|member| member.id != self.id) else {
            return;
        };
        voter.iter().for_each(|voter| _ = member.reports.remove(voter));
        if vouches {
            member.contact.vouched_seconds = member.contact.vouched_seconds.max(entry.pong_received_seconds);
        }
        if member.contact.awaited_since.is_some() && entry.address.read() != member.address {
            member.gossiped_address = Some(entry.address.read());
            sometimes!("cluster: gossip names another address");
        }
    }

    pub(super) fn note_names(&mut self, sender: NodeId, gossip: &Gossip) {
        let Some(member) = self.members.get_mut(sender) else { return };
        let shard = gossip.shard.unwrap_or(member.shard);
        member.contact.has_named_shard = gossip.shard.is_some();
        member.secret = gossip.secret.or(member.secret).filter(|_| !member.replicates_slots);
        member.knows_shards = gossip.shard.is_some() || member.status.is_some();
        if (&member.hostname, &member.nodename, member.shard) != (&gossip.hostname, &gossip.nodename, shard) {
            self.members.edit(sender, |member| {
                member.hostname = gossip.hostname.clone();
                member.nodename = gossip.nodename.clone();
                member.shard = shard;
            });
            self.due.save = true;
        }
    }

    /// Redis 7.0 logs a warning for each extension but the host name, so it gets no others.
    pub(super) fn gossip_for(&mut self, receiver: NodeId) -> Gossip {
        let starts =
            [self.members.len(), self.members.census().suspects.len()].map(|all| self.random_below(all));
        let mut entries = Vec::with_capacity(RANDOM_ENTRIES_MAX);
        self.subjects(receiver, starts).for_each(|member| entries.push(self.gossip_entry(member)));
        let mut gossip = Gossip { entries, hostname: self.myself().hostname.clone(), ..Gossip::default() };
        if self.member(receiver).is_some_and(|member| member.knows_shards) {
            let forgotten = self
                .forgotten
                .iter()
                .map(|(id, until)| Ban { id: *id, seconds: (*until - self.now.mono).as_secs() });
            gossip.forgotten = forgotten.filter(|ban| ban.seconds > 0).take(MEMBERS_MAX).collect();
            gossip.nodename = self.myself().nodename.clone();
            gossip.shard = Some(self.my_head().shard);
        }
        gossip
    }

    /// The nodes of which a message tells: some members and some suspects, each from a random place on.
    fn subjects(&self, receiver: NodeId, [member, suspect]: [usize; 2]) -> impl Iterator<Item = &Member> {
        let is_news = |member: &&Member| match member.health {
            Health::Up => member.contact.answered_at.is_some(),
            Health::Suspected => false,
            Health::Failed(_) => true,
        };
        let is_third =
            move |member: &&Member| member.id != receiver && member.id != self.id && member.has_joined();
        let random = self.members.round_from(member).take(CANDIDATES_MAX).filter(is_news).filter(is_third);
        let suspects = &self.members.census().suspects;
        let suspects = (suspect..suspects.len()).chain(0..suspect).map(|at| self.members.visit(suspects[at]));
        let down = suspects.take(SUSPECTS_MAX).chain(self.concerns_of(receiver)).filter(is_third);
        random.take((self.members.len() / 10).clamp(3, RANDOM_ENTRIES_MAX)).chain(down)
    }

    pub(super) fn gossip_entry(&self, member: &Member) -> GossipEntry {
        let seconds = |at: Option<_>| at.map_or(0, |at| (self.unix_ms(at) / 1000) as u32);
        GossipEntry {
            id: member.id,
            ping_sent_seconds: seconds(member.contact.awaited_since),
            pong_received_seconds: seconds(member.contact.answered_at).max(member.contact.vouched_seconds),
            address: RawAddress::of(&member.address),
            flags: member.flags(),
        }
    }
}
