//! Which instances are down: in this sentinel's own view (*subjectively*), and by agreement (*objectively*).

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::contact::PENDING_MAX;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::{Question, ServerId};
use super::selection::Plan;

/// An answer of another sentinel counts for this many ask periods.
const ANSWER_PERIODS: u32 = 5;

impl Group {
    /// Decides which servers and sentinels this sentinel considers down.
    pub(super) fn check_down(&mut self, context: &mut Context, now: Monotonic) {
        let ids: Vec<ServerId> = self.servers.keys().copied().collect();
        for id in ids {
            self.check_server_down(context, id, now);
        }
        self.check_sentinels_down(context, now);
        self.check_objectively_down(context, now);
    }

    /// Decides whether this sentinel considers a server down.
    pub(super) fn check_server_down(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        let is_down = self.is_down(context, id, now);
        let Some(server) = self.servers.get_mut(&id) else { return };
        let was_down = server.down_since.is_some();
        server.down_since = is_down.then(|| server.down_since.unwrap_or(now));
        if was_down && !is_down {
            server.back_at = Some(now);
        }
        // A server that is only being examined does not belong to the group.
        if self.claim.as_ref().is_none_or(|claim| claim.id != id) {
            self.tell_down(context, Subject::Server(id), was_down, is_down);
        }
        sometimes!("sentinel: primary is subjectively down", id == self.primary && is_down && !was_down);
        if is_down {
            self.end_script(context, id, now);
        }
        if id == self.primary && was_down && !is_down {
            self.explain_recovery(context, now);
            sometimes!("sentinel: primary is back");
        }
    }

    fn tell_down(&self, context: &mut Context, subject: Subject<'_>, was_down: bool, is_down: bool) {
        if was_down != is_down {
            self.tell(context, Level::Warning, if is_down { "+sdown" } else { "-sdown" }, subject, "");
        }
    }

    fn is_down(&self, context: &mut Context, id: ServerId, now: Monotonic) -> bool {
        let server = &self.servers[&id];
        let down_after = self.options.down_after;
        let is_silent = is_silent(context, server.contact.pulse.silent_since(), down_after, now);
        if is_silent || id != self.primary {
            return is_silent;
        }
        // A primary that has become a replica, by hand or by its file, will not accept writes.
        let demoted_after = down_after + 2 * context.periods.info;
        server.info.role == Role::Replica && now - server.role_since > demoted_after
            || self.has_failed(now)
            || matches!(self.early_plan(context, now), Some(Plan::Promote(_) | Plan::Wait))
    }

    fn check_sentinels_down(&mut self, context: &mut Context, now: Monotonic) {
        let ids: Vec<String> = self.members.keys().cloned().collect();
        for id in ids {
            let silent = context.peers.get(&id).and_then(|peer| peer.contact.pulse.silent_since());
            let is_down = is_silent(context, silent, self.options.down_after, now);
            let answer_max = ANSWER_PERIODS * context.periods.ask;
            let Some(member) = self.members.get_mut(&id) else { continue };
            let was_down = member.down_since.is_some();
            member.down_since = is_down.then(|| member.down_since.unwrap_or(now));
            if member.answer.as_ref().is_some_and(|answer| now - answer.at > answer_max) {
                member.answer = None;
                sometimes!("sentinel: answer of another sentinel expires");
            }
            self.tell_down(context, Subject::Sentinel(&id), was_down, is_down);
        }
    }

    /// Decides whether enough sentinels consider the primary down.
    pub(super) fn check_objectively_down(&mut self, context: &mut Context, now: Monotonic) {
        let says_down = self.members.values().filter_map(|member| member.answer.as_ref());
        let agreeing = 1 + says_down.filter(|answer| answer.down_since.is_some()).count();
        let is_down = self.primary().down_since.is_some() && agreeing >= self.options.quorum as usize;
        let was_down = self.down_since.is_some();
        self.down_since = is_down.then(|| self.down_since.unwrap_or(now));
        if is_down && self.redis_tried_at.is_none_or(|at| (now - at) / 2 >= self.options.failover_timeout) {
            self.redis_tried_at = Some(now);
        }
        if is_down && !was_down {
            self.wait_for_turn(context, now);
            let details = format!("#quorum {agreeing}/{}", self.options.quorum);
            self.tell(context, Level::Warning, "+odown", Subject::Primary, &details);
            self.explain_down(context, agreeing, now);
            sometimes!("sentinel: primary is objectively down");
        } else if was_down && !is_down {
            sometimes!("sentinel: primary is no longer objectively down");
            self.tell(context, Level::Warning, "-odown", Subject::Primary, "");
        }
    }

    /// Asks the other sentinels whether they consider the primary down too. With the epoch of an election,
    /// the question also asks for their votes.
    pub(super) fn ask_sentinels(&mut self, context: &mut Context, election: Option<u64>, now: Monotonic) {
        debug_assert!(
            election.is_none() || self.is_failover_saved(context),
            "an epoch is on disk before others are asked for votes"
        );
        let address = &self.primary().address;
        let host = address.shown(context.settings.announce_hostnames);
        let port = address.port.to_string();
        let epoch = election.unwrap_or(context.epoch()).to_string();
        let id = election.map_or("*".to_owned(), |_| context.id.clone());
        let request = ["SENTINEL", "is-master-down-by-addr", &host, &port, &epoch, &id];
        for (member_id, member) in &mut self.members {
            let is_due = member.asked_at.is_none_or(|asked| now - asked >= context.periods.ask);
            let Some(peer) = context.peers.get_mut(member_id) else { continue };
            let link = &mut peer.contact.link;
            let question = Question::IsDown(self.name.clone());
            if is_due && link.pending() < PENDING_MAX && link.ask(&mut context.out, &request, question) {
                member.asked_at = Some(now);
            }
        }
    }
}

/// Whether a silence has lasted too long. If it will soon, the sentinel looks again at that moment.
fn is_silent(context: &mut Context, since: Option<Monotonic>, limit: Duration, now: Monotonic) -> bool {
    let Some(since) = since else { return false };
    let is_over = now - since > limit;
    if !is_over {
        context.wake(since + limit + Duration::from_millis(1));
    }
    is_over
}
