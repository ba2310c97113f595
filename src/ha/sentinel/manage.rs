//! What operators change while a sentinel runs: which groups it monitors, and its state of each.

use std::time::Duration;

use seawall_base::text::pattern::{Case, matches};
use seawall_base::time::Monotonic;

use super::Sentinel;
use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Options, Subject};
use super::info::Role;
use super::link::ServerId;
use super::saves::Change;
use super::server::Server;
use super::stage::Stage;

/// RESET forgets a former primary that has been down for longer.
const RETURN_MAX: Duration = Duration::from_secs(60 * 60);

impl Sentinel {
    /// Begins to monitor a group. The caller has checked that there is none with this name.
    pub fn monitor(&mut self, name: &str, primary: Address, quorum: u32, now: Monotonic) -> Change {
        let now = self.time(now);
        let context = &mut self.context;
        debug_assert!(
            !self.groups.contains_key(name),
            "a second group would leave the first one's links open"
        );
        let options = Options::new(&context.periods, quorum);
        let group = Group::new(context, name, primary, options, now);
        group.tell_monitored(context);
        self.groups.insert(group.name.clone(), group);
        context.wake(now);
        context.changed()
    }

    /// Asks for a save, although nothing may have changed.
    pub fn request_save(&mut self) -> Change {
        self.context.changed()
    }

    /// Ends the monitoring of a group. `None` if there is no such one.
    pub fn remove(&mut self, name: &str) -> Option<Change> {
        let mut group = self.groups.remove(name)?;
        group.tell(&mut self.context, Level::Warning, "-monitor", Subject::Primary, "");
        group.close(&mut self.context);
        self.drop_unused_peers();
        Some(self.context.changed())
    }

    /// Forgets what is known of the groups whose names match the pattern, except for their primaries and
    /// options. Returns the number of these groups.
    pub fn reset(&mut self, pattern: &[u8], now: Monotonic) -> usize {
        let now = self.time(now);
        let names = self.groups.keys().filter(|name| matches(pattern, name.as_bytes(), Case::Matters));
        let names: Vec<_> = names.cloned().collect();
        for name in &names {
            if let Some(group) = self.groups.get_mut(name) {
                group.reset(&mut self.context, now);
                group.check_invariants(&self.context);
            }
        }
        self.drop_unused_peers();
        self.context.wake(now);
        self.context.changed();
        names.len()
    }
}

impl Group {
    /// Tells that this group is monitored from now on.
    pub(super) fn tell_monitored(&self, context: &mut Context) {
        let quorum = format!("quorum {}", self.options.quorum);
        self.tell(context, Level::Warning, "+monitor", Subject::Primary, &quorum);
    }

    /// While the primary is down or being replaced, no other server could name the replicas again. So those
    /// that can be reached stay, and so does a switch that has begun.
    fn reset(&mut self, context: &mut Context, now: Monotonic) {
        let stays = self.failover.is_some() || !self.primary().is_reachable();
        let promoted = self.promoted();
        for id in self.replica_ids() {
            let Some(server) = self.servers.get_mut(&id) else { continue };
            if promoted == Some(id) || stays && server.is_reachable() {
                continue;
            } else if server.may_stay_primary(now) {
                server.is_dropped = true;
                server.asked_at = None;
            } else {
                self.remove(context, id);
            }
        }
        self.members.clear();
        self.drop_claim(context);
        // Until the other sentinels have said hello again, this one's own vote would be a majority.
        self.down_since = None;
        self.next_attempt = now + 3 * context.periods.publish;
        if promoted.is_none() {
            self.failover = self.failover.take().filter(|failover| failover.stage == Stage::Reconfiguring);
            self.reset_primary(context, now);
        }
        self.tell(context, Level::Warning, "+reset-master", Subject::Primary, "");
    }

    /// Forgets what the primary has said, and opens new connections to it.
    fn reset_primary(&mut self, context: &mut Context, now: Monotonic) {
        if let Some(primary) = self.servers.get_mut(&self.primary) {
            primary.contact.link.close(&mut context.out);
            primary.hellos.close(&mut context.out);
            **primary = Server::new(primary.address.clone(), Role::Primary, now);
        }
    }

    /// The servers that clients and other sentinels may know: all but those that RESET has removed.
    pub fn listed(&self) -> impl Iterator<Item = (ServerId, &Server)> {
        self.replicas().filter(|(_, server)| !server.is_dropped)
    }

    /// The replica that is about to become the primary, if it has been told.
    fn promoted(&self) -> Option<ServerId> {
        match self.failover.as_ref()?.stage {
            Stage::Promotion { to, is_told: true } | Stage::Handover { to } => Some(to),
            _ => None,
        }
    }
}

impl Server {
    /// Whether it was the primary, and may still believe it when it comes back. If it were forgotten, it
    /// would accept writes for ever.
    fn may_stay_primary(&self, now: Monotonic) -> bool {
        let is_gone = self.down_since.is_some_and(|since| now - since > RETURN_MAX);
        self.info.role == Role::Primary && !is_gone
    }
}
