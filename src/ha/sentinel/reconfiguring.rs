//! After a promotion: the other replicas are told to follow the new primary, `parallel-syncs` at a time.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::ServerId;
use super::server::{Progress, Reconfiguration, Server};

impl Group {
    /// Tells replicas to follow the new primary, and ends the failover when all have done so.
    pub(super) fn reconfigure_replicas(&mut self, context: &mut Context, now: Monotonic) {
        if self.failover.as_ref().is_some_and(|failover| failover.replaced.is_some())
            && !self.reconfigure_replaced(context, now)
        {
            return;
        }
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        let is_over = now - since > self.options.failover_timeout;
        self.update_progress(context, now);
        let waiting = self.select_ids(|server| {
            let has_reported = server.said_at.is_some_and(|said| said >= since);
            server.info.role == Role::Replica && server.reconfiguration.is_none() && (has_reported || is_over)
        });
        let pending =
            self.select_ids(|server| matches!(server.progress(), Some(Progress::Sent | Progress::Syncing)));
        let free = (self.options.parallel_syncs as usize).saturating_sub(pending.len());
        let free = if is_over { waiting.len() } else { free };
        waiting.iter().take(free).for_each(|id| self.reconfigure(context, *id, is_over, now));
        let unheard = self.select_ids(|server| server.said_at.is_none_or(|said| said < since));
        let is_done = pending.is_empty() && waiting.is_empty() && unheard.is_empty();
        if is_done || is_over || self.down_since.is_some() {
            self.end_failover(context, is_over, now);
        }
    }

    /// The reachable replicas that meet a condition.
    fn select_ids(&self, is_meant: impl Fn(&Server) -> bool) -> Vec<ServerId> {
        let meant = self.replicas().filter(|(_, server)| server.is_reachable() && is_meant(server));
        meant.map(|(id, _)| id).collect()
    }

    fn reconfigure(&mut self, context: &mut Context, id: ServerId, is_over: bool, now: Monotonic) {
        let primary = self.primary().address.clone();
        if self.tell_to_follow(context, id, Some(primary), now) {
            let event = if is_over { "+slave-reconf-sent-be" } else { "+slave-reconf-sent" };
            self.tell(context, Level::Notice, event, Subject::Server(id), "");
            self.set_progress(id, Progress::Sent, now);
            sometimes!("sentinel: replica is told of the new primary");
        }
    }

    fn end_failover(&mut self, context: &mut Context, is_over: bool, now: Monotonic) {
        if is_over {
            sometimes!("sentinel: failover ends by its timeout");
            self.tell(context, Level::Warning, "+failover-end-for-timeout", Subject::Primary, "");
        }
        self.tell(context, Level::Warning, "+failover-end", Subject::Primary, "");
        self.explain_end(context, now);
        sometimes!("sentinel: failover ends");
        self.failover = None;
    }

    fn set_progress(&mut self, id: ServerId, progress: Progress, now: Monotonic) {
        if let Some(server) = self.servers.get_mut(&id) {
            server.reconfiguration = Some(Reconfiguration { progress, since: now });
        }
    }

    /// Notes how far each replica has come.
    fn update_progress(&mut self, context: &mut Context, now: Monotonic) {
        let primary = self.primary().address.clone();
        for id in self.replica_ids() {
            let server = &self.servers[&id];
            let follows = server.follows(&primary) && server.said_at.is_some();
            let timeout = context.periods.replica_reconfiguration;
            let is_stuck = server.reconfiguration.is_some_and(|last| now - last.since > timeout);
            let (progress, event) = match server.progress() {
                None if follows && server.is_linked() => (Progress::Done, None),
                // Another sentinel has told it.
                None if follows => (Progress::Syncing, None),
                Some(Progress::Sent) if follows => (Progress::Syncing, Some("+slave-reconf-inprog")),
                Some(Progress::Syncing) if follows && server.is_linked() => {
                    (Progress::Done, Some("+slave-reconf-done"))
                }
                Some(Progress::Sent) if is_stuck => {
                    self.tell(context, Level::Notice, "-slave-reconf-sent-timeout", Subject::Server(id), "");
                    self.servers.get_mut(&id).into_iter().for_each(|server| server.reconfiguration = None);
                    continue;
                }
                _ => continue,
            };
            if let Some(event) = event {
                self.tell(context, Level::Notice, event, Subject::Server(id), "");
            }
            self.set_progress(id, progress, now);
        }
    }
}
