//! Handles a message that has arrived.

use seawall_base::time::Monotonic;

use super::link::LinkId;
use super::member::Member;
use super::message::{Body, Gossip, Header, Message, Published, Status, node_flag};
use super::state::Cluster;

impl Cluster {
    /// Handles one whole message. Returns what has to be passed to subscribers.
    pub fn received<'a>(&mut self, link: LinkId, bytes: &'a [u8]) -> Option<Published<'a>> {
        self.links.get_mut(&link)?.note_progress(self.now.mono);
        let Message { header, body } = &Message::parse(bytes)?;
        self.report.received[usize::from(body.kind())] += 1;
        if self.dropped_kind == Some(body.kind()) {
            return None;
        }
        let asked_at = if matches!(body, Body::Pong(_)) { self.match_answer(link, header) } else { None };
        let is_known = self.knows(header.sender);
        if is_known {
            self.note_known(link);
        }
        if let Body::Publish(published) = body {
            // Later messages may have overtaken it, so its header is outdated.
            self.members.get_mut(header.sender)?.contact.heard_at = self.now.mono;
            return is_known.then_some(*published);
        } else if is_known {
            self.due.defers_saves = self.may_defer_saves(header, body);
            self.note_sender(link, header);
            self.on_message_of_member(link, header, body, asked_at);
            self.stop_deferring_saves();
        } else if let Body::Meet(_) = body {
            self.admit_meet(link).then_some(())?;
            self.on_meet_of_stranger(link, header);
        }
        // The answer comes last, so that a replaced primary gets its UPDATE before it.
        if let Body::Ping(gossip) | Body::Meet(gossip) = body {
            self.learn_own_host(link, is_known || matches!(body, Body::Meet(_)));
            self.pong(link, header, &gossip.handoffs);
        }
        None
    }

    /// When the PING was sent that a PONG answers. `None` if it answers none, or comes from the wrong node.
    fn match_answer(&mut self, id: LinkId, header: &Header) -> Option<Monotonic> {
        let link = self.links.get_mut(&id)?;
        let asked_at = link.pings.pop_front()?;
        let expected = link.member?;
        let next = link.pings.front().copied();
        let dialled = link.dialled.clone()?;
        self.identify(id, expected, dialled, header).then_some(())?;
        self.members.update(header.sender, |Member { contact, .. }| {
            contact.awaited_since = next;
            contact.answered_at = Some(self.now.mono);
            if header.status.is_none_or(|status| status.flags & Status::WITHHOLDS_LEASE == 0) {
                contact.granted_at =
                    Some(if seawall_base::injected!("lease-from-answer") { self.now.mono } else { asked_at });
            }
        })?;
        Some(asked_at)
    }

    fn note_sender(&mut self, link: LinkId, header: &Header) {
        self.bind_inbound(link, header.sender);
        self.note_epoch(header.current_epoch.max(header.claim.epoch));
        self.members.update(header.sender, |sender| {
            sender.offset = header.offset;
            sender.status = header.status;
            sender.contact.heard_at = self.now.mono;
            sender.is_unheard = false;
            let never_fails_over = header.node_flags & node_flag::NO_FAILOVER != 0;
            // After a restart the flag in nodes.conf decides whether this node waits for that replica.
            self.due.save |=
                std::mem::replace(&mut sender.never_fails_over, never_fails_over) != never_fails_over;
            sender.replicates_slots =
                header.status.is_some() || header.node_flags & node_flag::LIGHT_HEADERS != 0;
        });
    }

    fn on_message_of_member(
        &mut self,
        link: LinkId,
        header: &Header,
        body: &Body<'_>,
        asked_at: Option<Monotonic>,
    ) {
        match body {
            Body::Ping(gossip) | Body::Meet(gossip) => {
                self.learn_address(link, header);
                self.on_heartbeat(link, header, gossip, None);
            }
            Body::Pong(gossip) => self.on_heartbeat(link, header, gossip, asked_at),
            Body::Fail(id) => self.on_fail(header.sender, *id),
            Body::VoteRequest => self.on_vote_request(link, header),
            Body::Vote => self.on_vote(header),
            Body::Update { owner, epoch, slots } => self.on_update(*owner, *epoch, slots),
            Body::HandoverRequest => self.on_handover_request(header),
            Body::Publish(_) => {}
        }
    }

    /// PING, PONG or MEET. `asked_at` is when the PING was sent that it answers.
    fn on_heartbeat(&mut self, link: LinkId, header: &Header, gossip: &Gossip, asked_at: Option<Monotonic>) {
        self.on_gossip(header.sender, gossip);
        self.on_claim(header, asked_at);
        self.note_names(header.sender, gossip);
        self.correct(link, header);
        self.note_final_offset(header, asked_at);
        if let Some(asked_at) = asked_at {
            self.on_handoff_reports(header, &gossip.handoffs, asked_at);
            self.note_recovery(header.sender);
        }
    }
}
