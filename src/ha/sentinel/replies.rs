//! Replies of servers and other sentinels: each goes to the handler of the request that it answers.

use seawall_base::protocol::client::Value;
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::contact::Contact;
use super::context::Context;
use super::events::Level;
use super::group::{Answer, Group, Subject, Vote};
use super::link::{Question, ServerId};
use super::pulse::Busy;

impl Sentinel {
    /// The sentinel with this id has answered a request.
    pub(super) fn on_peer_reply(&mut self, id: &str, value: Value, now: Monotonic) {
        let Some(peer) = self.context.peers.get_mut(id) else { return };
        let question = peer.contact.link.answered();
        if let Some(Question::Login | Question::Ping(_)) = question
            && let Some(error) = peer.contact.new_refusal(&value)
            && let Some(group) = self.groups.values().find(|group| group.members.contains_key(id))
        {
            group.tell(&mut self.context, Level::Warning, "-auth-refused", Subject::Sentinel(id), &error);
        }
        let Some(peer) = self.context.peers.get_mut(id) else { return };
        let source = peer.answers_as.clone().or_else(|| Some(peer.address.with_port(false)));
        match question {
            Some(Question::Ping(sent)) => peer.contact.on_pong(sent, &value, now),
            Some(Question::Id) => {
                peer.answers_as = value.as_bytes().map(|id| String::from_utf8_lossy(id).into())
            }
            Some(Question::Hello) => peer.cannot_vote = value.as_integer() == Some(0),
            Some(Question::IsDown(name)) => {
                let answer = parse_answer(&value, now);
                if let (Some(group), Some(answer)) = (self.groups.get_mut(&name), answer) {
                    group.note_source(id, source);
                    group.on_is_down_reply(&mut self.context, id, answer, now);
                    group.check_invariants(&self.context);
                }
            }
            Some(Question::Primary(name, asked)) => {
                if let Some(group) = self.groups.get_mut(&name) {
                    group.note_source(id, source);
                    group.on_primary_reply(id, &value, asked);
                }
            }
            _ => {}
        }
        self.check_identity(id, now);
    }

    /// Stops asking at an address at which another known sentinel answers, whose replies would make this one seem to be
    /// up. It stays listed, since it may run elsewhere.
    fn check_identity(&mut self, id: &str, now: Monotonic) {
        let context = &mut self.context;
        let is_other =
            |other: &String| other != id && (*other == context.id || context.peers.contains_key(other));
        let is_taken = context.peers.get(id).and_then(|peer| peer.answers_as.as_ref()).is_some_and(is_other);
        let Some(peer) = context.peers.get_mut(id).filter(|_| is_taken) else { return };
        peer.contact.link.close(&mut context.out);
        (peer.contact, peer.answers_as, peer.has_lost_address) = (Contact::new(now), None, true);
        if let Some(group) = self.groups.values().find(|group| group.has_member(id)) {
            group.tell(context, Level::Notice, "+sentinel-invalid-addr", Subject::Sentinel(id), "");
        }
    }
}

impl Group {
    /// Forgets what has come from this sentinel under another id. Several entries can lead to one sentinel, by old
    /// addresses or by host names, and it must count once.
    fn note_source(&mut self, id: &str, source: Option<String>) {
        for (other, member) in &mut self.members {
            let has_moved = other == id && member.source != source;
            let is_double = other != id && member.source == source;
            if has_moved || is_double {
                (member.answer, member.confirmed_at) = (None, None);
                member.source = source.clone().filter(|_| has_moved);
            }
        }
    }

    /// A server has answered a request.
    pub(super) fn on_reply(&mut self, context: &mut Context, id: ServerId, value: Value, now: Monotonic) {
        let Some(server) = self.servers.get_mut(&id) else { return };
        let question = server.contact.link.answered();
        if let Some(Question::Login | Question::Ping(_)) = question
            && let Some(error) = server.contact.new_refusal(&value)
        {
            self.tell(context, Level::Warning, "-auth-refused", Subject::Server(id), &error);
        }
        let Some(server) = self.servers.get_mut(&id) else { return };
        match question {
            Some(Question::Ping(sent)) => {
                server.contact.on_pong(sent, &value, now);
                server.busy = server.busy.after(&value);
                if value.as_bytes() == Some(b"PONG") {
                    server.rebooting_since = None;
                }
                if server.busy == Busy::Told && now < self.next_attempt {
                    // The script may end a moment after it was told to. The next tick asks again.
                    server.contact.pulse.pinged_at = None;
                }
                self.check_recovery(context, id, now);
            }
            Some(Question::Info) => {
                if let Some(text) = value.as_bytes() {
                    self.on_info(context, id, text.to_vec(), now);
                    self.check_recovery(context, id, now);
                    self.reconcile(context, now);
                }
            }
            Some(Question::Follow(step)) => self.on_follow_reply(context, id, step, &value, now),
            Some(Question::Pause) => self.on_pause_reply(context, &value),
            Some(Question::Handover) => self.on_handover_reply(context, &value, now),
            _ => {}
        }
    }

    /// A server that was down has replied. If it is well again, it must not be replaced any more.
    fn check_recovery(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        if self.servers.get(&id).is_some_and(|server| server.down_since.is_some()) {
            self.check_server_down(context, id, now);
            self.check_objectively_down(context, now);
        }
    }

    fn on_is_down_reply(&mut self, context: &mut Context, id: &str, mut answer: Answer, now: Monotonic) {
        if self.has_own_address(context, id) {
            // The next tick closes this connection.
            return;
        }
        if let Some(member) = self.members.get_mut(id) {
            if let Some(before) = member.answer.take() {
                answer.down_since = answer.down_since.map(|since| before.down_since.unwrap_or(since));
                if answer.vote == Vote::default() {
                    // The reply to a plain question does not repeat the vote.
                    answer.vote = before.vote;
                }
            }
            member.answer = Some(answer);
            self.explain_late_votes(context, now);
            self.check_objectively_down(context, now);
            self.reconcile(context, now);
        }
    }
}

/// Reads the reply to IS-MASTER-DOWN-BY-ADDR.
fn parse_answer(value: &Value, at: Monotonic) -> Option<Answer> {
    let [says_down, leader, epoch] = value.as_values()? else { return None };
    let leader = String::from_utf8_lossy(leader.as_bytes()?).into_owned();
    let epoch = u64::try_from(epoch.as_integer()?).ok()?;
    let down_since = (says_down.as_integer() == Some(1)).then_some(at);
    let vote = Vote { epoch, leader: Some(leader).filter(|leader| leader != "*") };
    Some(Answer { at, down_since, vote })
}
