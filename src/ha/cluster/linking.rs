//! Opens and closes links, and decides when nodes are pinged.

use std::net::IpAddr;
use std::time::Duration;

use seawall_base::buggify;

use super::effect::Effect;
use super::id::NodeId;
use super::link::{Ends, Link, LinkId};
use super::member::{Health, Member};
use super::state::Cluster;

/// The wait between attempts to reach a node that is taken for dead.
const REDIAL: Duration = Duration::from_millis(500);
/// A link of another node is closed after this silence, or after four node timeouts if that is longer.
const IDLE_MIN: Duration = Duration::from_secs(60);

impl Cluster {
    /// Another node has connected.
    pub fn accepted(&mut self, local: IpAddr, remote: IpAddr) -> LinkId {
        let mut link = Link::new(self.now);
        link.ends = Some(Ends { local, remote });
        let id = self.add_link(link);
        self.unknown_accepted.insert(id);
        self.limit_unknown_links();
        id
    }

    /// The link of an [`Effect::Open`] is open.
    pub fn opened(&mut self, id: LinkId, local: IpAddr, remote: IpAddr) {
        let Some(link) = self.links.get_mut(&id) else { return };
        link.ends = Some(Ends { local, remote });
        link.member.into_iter().for_each(|member| self.ping(member));
    }

    /// Closes a link, or takes note that it has ended.
    pub fn close(&mut self, id: LinkId) {
        let Some(link) = self.links.remove(&id) else { return };
        self.unknown_accepted.remove(&id);
        self.effects.push(Effect::Attend(id));
        if let Some(Member { contact, .. }) = link.member.and_then(|member| self.members.get_mut(member)) {
            contact.outbound.take_if(|own| *own == id);
            contact.inbound.take_if(|own| *own == id);
        }
    }

    fn add_link(&mut self, link: Link) -> LinkId {
        self.last_link.0 += 1;
        self.links.insert(self.last_link, link);
        self.last_link
    }

    /// The link on which a node gets messages, if it is open.
    pub(super) fn link_to(&self, id: NodeId) -> Option<LinkId> {
        let link = self.member(id)?.contact.outbound?;
        self.links.get(&link)?.ends.and(Some(link))
    }

    /// Notes which node has opened a link. An earlier link of that node is closed.
    pub(super) fn bind_inbound(&mut self, id: LinkId, sender: NodeId) {
        let Some((link, member)) = self.links.get_mut(&id).zip(self.members.get_mut(sender)) else { return };
        if link.member.is_none() {
            link.member = Some(sender);
            member.is_invited = false;
            member.contact.inbound.replace(id).into_iter().for_each(|earlier| self.close(earlier));
        }
    }

    pub(super) fn keep_links(&mut self) {
        if self.ticks.is_multiple_of(self.ticks_per_round() as u64) {
            self.close_stuck_links();
        }
        let mut due = self.in_turn(|member| self.is_dial_due(member) && member.id != self.id);
        self.limit_redials(&mut due);
        due.into_iter().for_each(|id| self.dial(id));
    }

    fn close_stuck_links(&mut self) {
        let stuck =
            self.links.iter().filter(|(_, link)| self.is_stuck(link) || buggify!("cluster: drops a link"));
        for id in stuck.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.close(id);
        }
    }

    /// After a partition, a new connection works sooner than an old one, which repeats lost packets ever more
    /// rarely.
    fn is_stuck(&self, link: &Link) -> bool {
        let silence = self.age(link.active_at);
        if link.dialled.is_none() {
            return silence > IDLE_MIN.max(4 * self.timeout());
        }
        link.pings.front().is_some_and(|sent| self.age(*sent).min(silence) > self.timeout() / 2)
    }

    fn is_dial_due(&self, Member { contact, health, is_displaced, .. }: &Member) -> bool {
        let is_hopeful = *health == Health::Up && !is_displaced || contact.inbound.is_some();
        contact.outbound.is_none()
            && (is_hopeful || contact.dialled_at.is_none_or(|at| self.age(at) >= REDIAL))
    }

    pub(super) fn dial(&mut self, id: NodeId) {
        let now = self.now.mono;
        let tries_gossip = self.random_below(2) == 0;
        let Some(member) = self.members.get_mut(id) else { return };
        // A node that cannot even be dialled must come under suspicion, too.
        member.contact.awaited_since.get_or_insert(now);
        member.contact.dialled_at = Some(now);
        let address =
            member.gossiped_address.take_if(|_| tries_gossip).unwrap_or_else(|| member.address.clone());
        if address.host.is_empty() {
            return;
        }
        let mut link = Link::new(self.now);
        link.member = Some(id);
        link.dialled = Some(address.clone());
        let link = self.add_link(link);
        self.members.update(id, |member| member.contact.outbound = Some(link));
        self.effects.push(Effect::Open(link, address.host, address.bus_port));
    }

    pub(super) fn ping_due(&mut self) {
        let voter_period = self.voter_ping_period();
        let is_older =
            |member: &Member, period| member.contact.answered_at.is_none_or(|at| self.age(at) >= period);
        let is_due = |member: &Member| match member.is_voter() {
            _ if member.contact.is_in_doubt => true,
            _ if self.trusts_gossip_about(member) => {
                is_older(member, self.timeout() / 2) && !self.is_vouched_for(member)
            }
            true => is_older(member, voter_period),
            false => is_older(member, self.timeout() / if self.is_in_my_shard(member) { 4 } else { 2 }),
        };
        let is_idle =
            |member: &Member| member.contact.awaited_since.is_none() && member.contact.outbound.is_some();
        for id in self.in_turn(|member| is_idle(member) && is_due(member)) {
            self.ping(id);
        }
    }

    /// Pings the node that has answered longest ago, so that gossip spreads even if the node timeout is long.
    pub(super) fn ping_one(&mut self) {
        let idle =
            self.members().filter(|member| member.id != self.id && member.contact.awaited_since.is_none());
        if let Some(member) = idle.min_by_key(|member| member.contact.answered_at) {
            self.ping(member.id);
        }
    }
}
