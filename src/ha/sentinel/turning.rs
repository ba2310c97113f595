//! After a promotion: the other replicas are told to follow the new primary, `parallel-syncs` at a time.

use seawall_base::time::Monotonic;

use super::common::Common;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::Role;
use super::link::ServerId;
use super::server::{Server, Turning};

impl Group {
    /// Tells replicas to follow the new primary, and ends the failover when all have done so.
    pub fn turn_replicas(&mut self, common: &mut Common, now: Monotonic) {
        if self.failover.as_ref().is_some_and(|failover| failover.replaced.is_some())
            && !self.turn_replaced(common, now)
        {
            return;
        }
        let Some(since) = self.failover.as_ref().map(|failover| failover.since) else { return };
        let is_over = now - since > self.options.failover_timeout;
        self.note_turned(common, now);
        let waiting = self.select_ids(|server| {
            let has_reported = server.said_at.is_some_and(|said| said >= since);
            server.info.role == Role::Replica && server.turning.is_none() && (has_reported || is_over)
        });
        let turning = self
            .select_ids(|server| matches!(server.turning, Some((Turning::Sent | Turning::InProgress, _))));
        let free = (self.options.parallel_syncs as usize).saturating_sub(turning.len());
        let free = if is_over { waiting.len() } else { free };
        waiting.iter().take(free).for_each(|id| self.turn(common, *id, is_over, now));
        let unheard = self.select_ids(|server| server.said_at.is_none_or(|said| said < since));
        let is_done = turning.is_empty() && waiting.is_empty() && unheard.is_empty();
        if is_done || is_over || self.down_since.is_some() {
            self.end_failover(common, is_over, now);
        }
    }

    /// The reachable replicas that meet a condition.
    fn select_ids(&self, is_meant: impl Fn(&Server) -> bool) -> Vec<ServerId> {
        let meant = self.replicas().filter(|(_, server)| server.is_reachable() && is_meant(server));
        meant.map(|(id, _)| id).collect()
    }

    fn turn(&mut self, common: &mut Common, id: ServerId, is_over: bool, now: Monotonic) {
        let primary = self.primary().address.clone();
        if self.tell_to_follow(common, id, Some(primary), now) {
            let event = if is_over { "+slave-reconf-sent-be" } else { "+slave-reconf-sent" };
            self.tell(common, Level::Notice, event, Subject::Server(id), "");
            self.set_turning(id, Turning::Sent, now);
        }
    }

    fn end_failover(&mut self, common: &mut Common, is_over: bool, now: Monotonic) {
        if is_over {
            self.tell(common, Level::Warning, "+failover-end-for-timeout", Subject::Primary, "");
        }
        self.tell(common, Level::Warning, "+failover-end", Subject::Primary, "");
        self.explain_end(common, now);
        self.failover = None;
    }

    fn set_turning(&mut self, id: ServerId, turning: Turning, now: Monotonic) {
        if let Some(server) = self.servers.get_mut(&id) {
            server.turning = Some((turning, now));
        }
    }

    /// Notes how far each replica has come.
    fn note_turned(&mut self, common: &mut Common, now: Monotonic) {
        let primary = self.primary().address.clone();
        for id in self.replica_ids() {
            let server = &self.servers[&id];
            let follows = server.follows(&primary) && server.said_at.is_some();
            let is_stuck = |since| now - since > common.periods.replica_reconfiguration;
            let (turning, event) = match server.turning {
                None if follows && server.is_linked() => (Turning::Done, None),
                // Another sentinel has told it.
                None if follows => (Turning::InProgress, None),
                Some((Turning::Sent, _)) if follows => (Turning::InProgress, Some("+slave-reconf-inprog")),
                Some((Turning::InProgress, _)) if follows && server.is_linked() => {
                    (Turning::Done, Some("+slave-reconf-done"))
                }
                Some((Turning::Sent, since)) if is_stuck(since) => {
                    self.tell(common, Level::Notice, "-slave-reconf-sent-timeout", Subject::Server(id), "");
                    self.servers.get_mut(&id).into_iter().for_each(|server| server.turning = None);
                    continue;
                }
                _ => continue,
            };
            if let Some(event) = event {
                self.tell(common, Level::Notice, event, Subject::Server(id), "");
            }
            self.set_turning(id, turning, now);
        }
    }
}
