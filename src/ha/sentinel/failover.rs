//! A failover, after the election: a replica is chosen and promoted, and the others follow it.
//!
//! ```text
//! Election ──► Selection ──► Promotion ──► Turning ──► done
//!     └────────────┴─────────────┴─ aborted, and tried again later
//! ```
//!
//! If an operator has requested it, the stage `Handover` may stand in the place of `Promotion`: see `manual`.
//!
//! The group has a new primary from the moment when the promoted replica reports its new role. Replicas that
//! follow slowly delay nobody.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::choice::Standing;
use super::common::Common;
use super::crash::Moment;
use super::events::Level;
use super::group::{Failover, Group, Stage, Subject};
use super::info::Role;
use super::link::ServerId;

/// How long the selection waits for replies to INFO.
pub const INFO_WAIT: Duration = Duration::from_millis(500);
/// How long the selection waits for a primary to which there is a connection again.
const ANSWER_WAIT: Duration = Duration::from_millis(200);
/// How long the selection waits for further replicas after one has come back.
const HEALING: Duration = Duration::from_millis(1500);
/// How long the selection waits for a better replica than a doubtful one.
const PATIENCE: Duration = Duration::from_secs(10);

impl Group {
    /// Continues the failover in progress, if there is one.
    pub fn continue_failover(&mut self, common: &mut Common, now: Monotonic) {
        match self.failover.as_ref().map(|failover| failover.stage) {
            None => {}
            Some(Stage::Election { .. }) => self.continue_election(common, now),
            Some(Stage::Selection) => self.select(common, now),
            Some(Stage::Handover { to }) => self.continue_handover(common, to, now),
            Some(Stage::CatchingUp { to }) => self.continue_catching_up(common, to, now),
            Some(Stage::Promotion { to, is_told }) => self.promote(common, to, is_told, now),
            Some(Stage::Turning) => self.turn_replicas(common, now),
        }
    }

    /// Whether votes are being collected.
    pub fn is_electing(&self) -> bool {
        matches!(self.failover, Some(Failover { stage: Stage::Election { .. }, .. }))
    }

    /// Changes the stage of the failover, which has begun at `since`.
    pub fn set_stage(&mut self, stage: Stage, since: Monotonic) {
        if let Some(failover) = &mut self.failover {
            (failover.stage, failover.since) = (stage, since);
        }
    }

    /// Asks all servers for their offsets and links.
    pub fn begin_selection(&mut self, common: &mut Common, now: Monotonic) {
        self.set_stage(Stage::Selection, now);
        self.tell(common, Level::Warning, "+failover-state-select-slave", Subject::Primary, "");
        let ids: Vec<ServerId> = self.servers.keys().copied().collect();
        for id in ids {
            self.ask_info(common, id, Duration::ZERO, now);
        }
        common.wake(now + INFO_WAIT);
    }

    fn select(&mut self, common: &mut Common, now: Monotonic) {
        let Some(Failover { change, since, request, .. }) = self.failover else { return };
        if request.is_none() && self.primary().down_since.is_none() {
            return self.abort(common, "-failover-abort-master-is-back", now);
        }
        if common.saves.has_refused(change) {
            return self.abort(common, "-failover-abort-not-saved", now);
        }
        // A primary that can be reached again gets the time to answer.
        let age = self.primary().contact.link.age(now);
        if request.is_none() && age.is_some_and(|age| age < ANSWER_WAIT) {
            return;
        }
        if request.is_some() && self.waits_for_primary(common, since, now) {
            return;
        }
        let is_late = |said: Option<Monotonic>| said.is_none_or(|said| said < since);
        let is_missing = self.servers.values().any(|server| server.is_reachable() && is_late(server.said_at));
        if !common.saves.has(change) || is_missing && now - since < INFO_WAIT {
            return;
        }
        if let Some(request) = request {
            return match self.choose(request, now) {
                Some(id) if self.is_being_turned(id, now) => self.ask_info(common, id, ANSWER_WAIT, now),
                Some(id) => self.select_for_operator(common, id, now),
                None => self.abort(common, "-failover-abort-no-good-slave", now),
            };
        }
        if let Some(id) = self.successor().or_else(|| self.already_promoted(now)) {
            return self.select_replica(common, id, now);
        }
        if self.is_standby() {
            return self.abort(common, "-failover-abort-no-good-slave", now);
        }
        let best = self.candidates(now).into_iter().next();
        // Another one may come back only if there is one that is not here.
        let is_complete = self.replicas().all(|(_, server)| server.is_reachable());
        let is_patient = now - since < PATIENCE && !is_complete;
        match best.map(|best| (best.id, best.standing)) {
            _ if now - since < PATIENCE && (is_missing || !is_complete) && self.is_healing(now) => {}
            Some((id, Standing::Good)) => self.select_replica(common, id, now),
            Some((id, Standing::Doubtful(_))) if !is_patient => self.select_replica(common, id, now),
            _ if is_patient => self.explain_no_choice(common, now),
            _ => self.abort(common, "-failover-abort-no-good-slave", now),
        }
    }

    /// Whether the leader of the last failover has yet to tell a replica of the primary. That order would undo a
    /// promotion.
    fn is_being_turned(&self, id: ServerId, now: Monotonic) -> bool {
        let (primary, replica) = (self.primary(), &self.servers[&id]);
        let is_recent =
            self.config_epoch > 0 && primary.is_reachable() && now - primary.role_since < PATIENCE;
        is_recent && replica.info.role == Role::Replica && !replica.follows(&primary.address)
    }

    /// Whether a replica has just come back. If a partition has ended, better ones may follow in a moment.
    fn is_healing(&self, now: Monotonic) -> bool {
        self.replicas().any(|(_, server)| server.back_at.is_some_and(|at| now - at < HEALING))
    }

    fn select_replica(&mut self, common: &mut Common, id: ServerId, now: Monotonic) {
        self.tell(common, Level::Warning, "+selected-slave", Subject::Server(id), "");
        self.explain_choice(common, id, now);
        self.begin_promotion(common, id, now);
    }

    /// Promotes a replica without the primary's help.
    pub fn begin_promotion(&mut self, common: &mut Common, id: ServerId, now: Monotonic) {
        self.tell(common, Level::Notice, "+failover-state-send-slaveof-noone", Subject::Server(id), "");
        self.set_stage(Stage::Promotion { to: id, is_told: false }, now);
        self.promote(common, id, false, now);
    }

    fn promote(&mut self, common: &mut Common, to: ServerId, is_told: bool, now: Monotonic) {
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        let is_lost = self.servers.get(&to).is_none_or(|server| server.down_since.is_some());
        if is_lost || now - since > self.options.failover_timeout {
            return self.abort(common, "-failover-abort-slave-timeout", now);
        }
        if !is_told && self.tell_to_follow(common, to, None, now) {
            self.tell(common, Level::Notice, "+failover-state-wait-promotion", Subject::Server(to), "");
            self.explain_promotion(common, to, now);
            self.set_stage(Stage::Promotion { to, is_told: true }, since);
        }
    }

    /// Ends the failover without success.
    pub fn abort(&mut self, common: &mut Common, event: &'static str, now: Monotonic) {
        self.tell(common, Level::Warning, event, Subject::Primary, "");
        self.explain_abort(common, event, now);
        self.retry_later(common, now);
    }

    /// A server has reported that it is a primary. If it was being promoted, the group has a new primary.
    pub fn note_promotion(&mut self, common: &mut Common, id: ServerId, now: Monotonic) {
        let Some(Failover { epoch, stage, request, .. }) = self.failover else { return };
        let is_handover = stage == Stage::Handover { to: id };
        if !is_handover && stage != (Stage::Promotion { to: id, is_told: true }) {
            return;
        }
        if is_handover {
            // It has the role already. This saves it, and closes clients that expect a replica.
            self.tell_to_follow(common, id, None, now);
        }
        let old = self.primary;
        self.tell(common, Level::Warning, "+promoted-slave", Subject::Server(id), "");
        common.crash_if_told(Moment::Promotion);
        self.tell(common, Level::Warning, "+failover-state-reconf-slaves", Subject::Primary, "");
        self.switch(common, id, epoch, "leader", now);
        self.set_stage(Stage::Turning, now);
        if let Some(failover) = &mut self.failover {
            failover.replaced = request.map(|_| old);
        }
    }

    /// From now on this server is the group's primary, by a configuration of this epoch. All sentinels are told.
    pub fn switch(&mut self, common: &mut Common, to: ServerId, epoch: u64, role: &str, now: Monotonic) {
        self.explain_switch(common, to, epoch, now);
        let by_name = common.settings.announce_hostnames;
        let place = |group: &Group| {
            let address = &group.primary().address;
            (address.shown(by_name), address.port.to_string())
        };
        let (old_host, old_port) = place(self);
        if let Some(old) = self.servers.get_mut(&self.primary) {
            old.is_replaced = true;
        }
        let info = &self.servers[&to].info;
        if info.role == Role::Primary {
            // Its present data are those of the group now.
            let streams = info.streams.clone();
            self.past_streams.retain(|past| !streams.contains(past));
            self.remember_streams(&streams);
        }
        self.primary = to;
        let (host, port) = place(self);
        self.config_epoch = epoch;
        self.announced_after = common.changed();
        (self.down_since, self.lost_elections, self.next_attempt) = (None, 0, now);
        for member in self.members.values_mut() {
            (member.answer, member.confirmed_at) = (None, None);
        }
        for server in self.servers.values_mut() {
            (server.turning, server.asked_at) = (None, None);
            (server.role_since, server.follows_since) = (now, now);
        }
        let text = format!("{} {old_host} {old_port} {host} {port}", self.name);
        self.tell_text(common, Level::Warning, "+switch-master", text);
        if !self.options.reconfig_script.is_empty() {
            let words = [
                &self.options.reconfig_script,
                &*self.name,
                role,
                "start",
                &old_host,
                &old_port,
                &host,
                &port,
            ];
            common.scripts.add(words.map(str::to_owned).to_vec());
        }
        self.publish_soon(now, common);
    }
}
