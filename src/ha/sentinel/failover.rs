//! A failover, after the election: a replica is chosen and promoted, and the others follow it.
//!
//! ```text
//! Election ──► Selection ──► Promotion ──► Reconfiguring ──► done
//!     └────────────┴─────────────┴─ aborted, and tried again later
//! ```
//!
//! If an operator has requested it, the stage `Handover` may stand in the place of `Promotion`: see `manual`.
//!
//! The group has a new primary from the moment when the promoted replica reports its new role. Replicas that
//! follow slowly delay nobody.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::context::Context;
use super::crash::Moment;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::ServerId;
use super::selection::{GRACE_PERIOD, Named, Plan, Standing};
use super::stage::{Failover, Stage};

/// How long the selection waits for replies to INFO.
pub const INFO_WAIT: Duration = Duration::from_millis(500);
/// How long the selection waits for a primary to which there is a connection again.
const ANSWER_WAIT: Duration = Duration::from_millis(200);

impl Group {
    /// Asks whether a failover is needed, begins one if it is, and continues the one in progress.
    pub(super) fn advance_failover(&mut self, context: &mut Context, now: Monotonic) {
        if self.primary().down_since.is_some() && !self.is_electing() {
            self.ask_sentinels(context, None, now);
        }
        self.consider_failover(context, now);
        self.consider_shutdown(context, now);
        self.continue_failover(context, now);
    }

    fn continue_failover(&mut self, context: &mut Context, now: Monotonic) {
        match self.failover.as_ref().map(|failover| failover.stage) {
            None => {}
            Some(Stage::Election { .. }) => self.continue_election(context, now),
            Some(Stage::Selection) => self.select(context, now),
            Some(Stage::Handover { to }) => self.continue_handover(context, to, now),
            Some(Stage::CatchingUp { to }) => self.continue_catching_up(context, to, now),
            Some(Stage::Promotion { to, is_told }) => self.promote(context, to, is_told, now),
            Some(Stage::Reconfiguring) => self.reconfigure_replicas(context, now),
        }
    }

    /// Whether votes are being collected.
    fn is_electing(&self) -> bool {
        matches!(self.failover, Some(Failover { stage: Stage::Election { .. }, .. }))
    }

    /// Changes the stage of the failover, which has begun at `since`.
    pub(super) fn set_stage(&mut self, stage: Stage, since: Monotonic) {
        if let Some(failover) = &mut self.failover {
            debug_assert!(failover.stage.leads_to(stage), "{stage:?} follows {:?}", failover.stage);
            failover.stage = stage;
            failover.since = since;
        }
    }

    /// Asks all servers for their offsets and links.
    pub(super) fn begin_selection(&mut self, context: &mut Context, now: Monotonic) {
        self.set_stage(Stage::Selection, now);
        self.tell(context, Level::Warning, "+failover-state-select-slave", Subject::Primary, "");
        let ids: Vec<ServerId> = self.servers.keys().copied().collect();
        for id in ids {
            self.ask_info(context, id, Duration::ZERO, now);
        }
        context.wake(now + INFO_WAIT);
    }

    fn select(&mut self, context: &mut Context, now: Monotonic) {
        let Some(Failover { epoch, change, since, request, .. }) = self.failover else { return };
        if request.is_none() && self.primary().down_since.is_none() {
            sometimes!("sentinel: primary is back after the election");
            return self.abort(context, "-failover-abort-master-is-back", now);
        }
        if context.saves.has_refused(change) {
            return self.abort(context, "-failover-abort-not-saved", now);
        }
        // A primary that can be reached again gets the time to answer.
        let age = self.primary().contact.link.age(now);
        // One that is not silent has only closed the link, as when another sentinel has given it its role back.
        let is_reconnecting =
            !self.primary().has_reported(now) && !self.has_failed(now) && now - since < GRACE_PERIOD;
        if request.is_none() && (is_reconnecting || age.is_some_and(|age| age < ANSWER_WAIT)) {
            return;
        }
        if request.is_some() && self.waits_for_links(context, since, now) {
            return;
        }
        let is_late = |said: Option<Monotonic>| said.is_none_or(|said| said < since);
        let is_missing = self.servers.values().any(|server| server.is_reachable() && is_late(server.said_at));
        if !context.saves.has(change) || is_missing && now - since < INFO_WAIT {
            return;
        }
        if let Some(request) = request {
            return match self.choose(request, now) {
                Some(id) if self.awaits_reconfiguration(id, now) => {
                    self.ask_info(context, id, ANSWER_WAIT, now)
                }
                Some(id) => self.select_for_operator(context, id, now),
                None => self.abort(context, "-failover-abort-no-good-slave", now),
            };
        }
        // Roles may have changed again since an earlier reply.
        let is_outdated = |id| is_late(self.servers[&id].said_at) || is_late(self.primary().said_at);
        let plan = match self.state_of_primary(now) {
            Named::Follows(id) if is_outdated(id) && now - since < GRACE_PERIOD => return,
            Named::Follows(id) if is_outdated(id) => Plan::GiveUp,
            _ => self.plan(now - since, now - since, now),
        };
        self.follow_plan(context, plan, epoch, now);
    }

    fn follow_plan(&mut self, context: &mut Context, plan: Plan, epoch: u64, now: Monotonic) {
        let has_good = self.candidates(now).first().is_some_and(|best| best.standing == Standing::Good);
        let is_adopted = matches!(plan, Plan::Promote(id) if self.servers[&id].info.role == Role::Primary);
        sometimes!("sentinel: adopts a server that is promoted already", is_adopted);
        sometimes!("sentinel: best replica is doubtful", !has_good && matches!(plan, Plan::Promote(_)));
        sometimes!("sentinel: no replica may be promoted", plan == Plan::GiveUp);
        sometimes!("sentinel: selection waits for returning replicas", plan == Plan::Wait);
        match plan {
            Plan::Keep => self.abort(context, "-failover-abort-master-is-back", now),
            Plan::Wait if has_good => {}
            // The leader of a later epoch may have promoted a better one meanwhile.
            _ if self.vote.epoch > epoch && !has_good && !is_adopted => {
                self.abort(context, "-failover-abort-later-epoch", now)
            }
            Plan::Wait => self.explain_no_choice(context, now),
            Plan::GiveUp => self.abort(context, "-failover-abort-no-good-slave", now),
            // It may have restarted empty since its last reply. Without a new one it is soon excluded.
            Plan::Promote(id) if !self.servers[&id].has_reported(now) => {}
            Plan::Promote(id) => self.select_replica(context, id, now),
            Plan::Restore => {
                self.restore_primary(context, now);
                self.retry_later(context, now);
            }
        }
    }

    /// Whether the leader of the last failover has yet to tell a replica of the primary. That order would
    /// undo a promotion.
    fn awaits_reconfiguration(&self, id: ServerId, now: Monotonic) -> bool {
        let primary = self.primary();
        let replica = &self.servers[&id];
        let is_recent =
            self.config_epoch > 0 && primary.is_reachable() && now - primary.role_since < GRACE_PERIOD;
        is_recent && replica.info.role == Role::Replica && !replica.follows(&primary.address)
    }

    fn select_replica(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        self.tell(context, Level::Warning, "+selected-slave", Subject::Server(id), "");
        self.explain_choice(context, id, now);
        self.begin_promotion(context, id, now);
    }

    /// Promotes a replica without the primary's help.
    pub(super) fn begin_promotion(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        debug_assert!(self.is_failover_saved(context), "an epoch is on disk before a replica is promoted");
        self.tell(context, Level::Notice, "+failover-state-send-slaveof-noone", Subject::Server(id), "");
        self.set_stage(Stage::Promotion { to: id, is_told: false }, now);
        self.promote(context, id, false, now);
    }

    fn promote(&mut self, context: &mut Context, to: ServerId, is_told: bool, now: Monotonic) {
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        let is_lost = self.servers.get(&to).is_none_or(|server| server.down_since.is_some());
        if is_lost || now - since > self.options.failover_timeout {
            sometimes!("sentinel: promotion times out");
            return self.abort(context, "-failover-abort-slave-timeout", now);
        }
        if !is_told && self.tell_to_follow(context, to, None, now) {
            self.tell(context, Level::Notice, "+failover-state-wait-promotion", Subject::Server(to), "");
            self.explain_promotion(context, to, now);
            sometimes!("sentinel: replica is told to be the primary");
            self.set_stage(Stage::Promotion { to, is_told: true }, since);
        }
    }

    /// Ends the failover without success.
    pub(super) fn abort(&mut self, context: &mut Context, event: &'static str, now: Monotonic) {
        self.tell(context, Level::Warning, event, Subject::Primary, "");
        self.explain_abort(context, event, now);
        self.retry_later(context, now);
    }

    /// A server has reported that it is a primary. If it was being promoted, the group has a new primary.
    pub(super) fn note_promotion(&mut self, context: &mut Context, id: ServerId, now: Monotonic) {
        let Some(Failover { epoch, stage, request, .. }) = self.failover else { return };
        let is_handover = stage == Stage::Handover { to: id };
        if !is_handover && stage != (Stage::Promotion { to: id, is_told: true }) {
            return;
        }
        if is_handover {
            // It has the role already. This saves it, and closes clients that expect a replica.
            self.tell_to_follow(context, id, None, now);
        }
        let old = self.primary;
        self.tell(context, Level::Warning, "+promoted-slave", Subject::Server(id), "");
        context.crash_if_told(Moment::Promotion);
        sometimes!("sentinel: replica is promoted");
        self.tell(context, Level::Warning, "+failover-state-reconf-slaves", Subject::Primary, "");
        self.switch(context, id, epoch, "leader", now);
        self.set_stage(Stage::Reconfiguring, now);
        if let Some(failover) = &mut self.failover {
            failover.replaced = request.map(|_| old);
        }
    }

    /// From now on this server is the group's primary, by a configuration of this epoch. All sentinels are
    /// told.
    pub(super) fn switch(
        &mut self,
        context: &mut Context,
        to: ServerId,
        epoch: u64,
        role: &str,
        now: Monotonic,
    ) {
        debug_assert_ne!(to, self.primary, "a switch is to another server");
        debug_assert!(epoch >= self.config_epoch, "the epoch of a configuration never falls");
        self.explain_switch(context, to, epoch, now);
        let by_name = context.settings.announce_hostnames;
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
        self.announced_after = context.changed();
        self.down_since = None;
        self.redis_tried_at = None;
        self.lost_elections = 0;
        self.next_attempt = now;
        for member in self.members.values_mut() {
            member.answer = None;
            member.confirmed_at = None;
        }
        for server in self.servers.values_mut() {
            server.reconfiguration = None;
            server.asked_at = None;
            server.role_since = now;
            server.follows_since = now;
        }
        let text = format!("{} {old_host} {old_port} {host} {port}", self.name);
        self.tell_text(context, Level::Warning, "+switch-master", text);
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
            context.scripts.add(words.map(str::to_owned).to_vec());
        }
        self.publish_soon(context, now);
    }
}
