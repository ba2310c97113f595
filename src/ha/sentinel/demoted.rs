//! A primary that answers but may have to be replaced: it says that it is a replica, or a replica refuses it.
//!
//! It counts as down as soon as the plan names another server, or has to wait. Without such evidence, one that says
//! that it is a replica is down after the time that Redis takes.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::{Role, says_refused};
use super::link::ServerId;
use super::orders::ORDER_LASTS;
use super::selection::{Named, Plan};
use super::server::Server;

/// Where a replica's data comes from, through any chain of the group's replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Source {
    /// This server of the group, which says that it is a primary.
    Listed(ServerId),
    /// A server that this sentinel cannot ask. The link to it is up, or a full resync runs.
    Outside,
    /// The chain ends in a circle, or at a server of the group that is down.
    Nowhere,
    /// The chain ends at an unknown address, without a link.
    Unknown,
}

/// An older reply to INFO does not show how much a server has now.
const INFO_AGE_MAX: Duration = Duration::from_secs(3);

/// Primaries send PING to their replicas every 10 s.
const SILENCE_MAX: Duration = Duration::from_secs(15);

impl Group {
    /// Where this server's data comes from.
    pub(super) fn source_of(&self, id: ServerId) -> Source {
        self.source_through(id, |next| self.has_current_report(next))
    }

    fn has_current_report(&self, id: ServerId) -> bool {
        self.answers(id) && self.servers[&id].said_at.is_some()
    }

    /// Follows the chain of replicas for as long as the last report of its next server counts.
    fn source_through(&self, mut id: ServerId, counts: impl Fn(ServerId) -> bool) -> Source {
        for _ in 0..self.servers.len() {
            let server = &self.servers[&id];
            if server.info.role == Role::Primary {
                return Source::Listed(id);
            }
            let next = self.followed_by(server);
            match next.filter(|next| counts(*next)) {
                Some(next) => id = next,
                // A link to a machine that has vanished stays up until `repl-timeout`.
                None if next.is_some() && server.is_linked() && server.info.silence > Some(SILENCE_MAX) => {
                    return Source::Unknown;
                }
                None if server.is_linked() || server.info.is_syncing => return Source::Outside,
                None if next.is_some() => return Source::Nowhere,
                None => return Source::Unknown,
            }
        }
        Source::Nowhere
    }

    /// Whether a server can be asked. The primary may count as down although it can.
    pub(super) fn answers(&self, id: ServerId) -> bool {
        let server = &self.servers[&id];
        server.is_reachable()
            || id == self.primary && server.contact.link.is_open() && server.contact.pulse.is_answering()
    }

    /// The server of the group that this one follows.
    fn followed_by(&self, server: &Server) -> Option<ServerId> {
        let (host, port) = server.info.follows.as_ref()?;
        let own = || self.find(&server.address).filter(|_| server.follows_own_loopback());
        self.find(&Address::new(host, *port)).or_else(|| self.primary_by_stream(server)).or_else(own)
    }

    /// The server of the group that writes the stream which a replica receives. The replica may know it by a
    /// host name or another address.
    fn primary_by_stream(&self, replica: &Server) -> Option<ServerId> {
        let stream =
            Some(&replica.info.streams[0]).filter(|stream| replica.is_linked() && !stream.is_empty())?;
        let writes = |server: &Server| server.info.role == Role::Primary && server.info.streams[0] == *stream;
        self.servers.iter().find(|(_, server)| writes(server)).map(|(id, _)| *id)
    }

    pub(super) fn state_of_primary(&self, now: Monotonic) -> Named {
        let primary = self.primary();
        let info = &primary.info;
        let is_attached = primary.is_linked() || info.is_syncing || info.is_refusing;
        match self.source_of(self.primary) {
            _ if !self.answers(self.primary) || self.has_failed(now) => Named::Failed,
            Source::Listed(id) if id == self.primary => Named::Serves,
            Source::Listed(id)
                if is_attached || self.servers[&id].info.streams.contains(&info.streams[0]) =>
            {
                Named::Follows(id)
            }
            Source::Listed(_) | Source::Unknown => Named::Unlinked,
            Source::Outside => Named::Standby,
            Source::Nowhere => Named::Orphaned,
        }
    }

    /// Whether the primary is silent, or has restarted and loads its data for too long.
    pub(super) fn has_failed(&self, now: Monotonic) -> bool {
        let (primary, reboot_after) = (self.primary(), self.options.reboot_down_after);
        primary.contact.pulse.silent_since().is_some_and(|since| now - since > self.options.down_after)
            || !reboot_after.is_zero()
                && primary.rebooting_since.is_some_and(|since| now - since > reboot_after)
    }

    /// Whether a server keeps data that the primary has lost in a restart.
    pub(super) fn is_primary_refused(&self) -> bool {
        self.replicas_and_primary().any(|server| self.refuses_primary(server))
    }

    /// Whether a server refuses the data that the primary has or follows, be it at the end of a chain.
    ///
    /// The refusal also counts after the primary has failed. Otherwise a replica that has copied the empty primary
    /// would win for its later replication ID, and all data would be lost.
    pub(super) fn refuses_primary(&self, server: &Server) -> bool {
        let counts = |id| id == self.primary || self.has_current_report(id);
        let has_source =
            |id| self.answers(id) && self.source_through(id, counts) == self.source_of(self.primary);
        server.info.is_refusing
            && self.find(&server.address).is_some_and(has_source)
            && !self.is_refusal_outdated(server)
    }

    /// A refusal outlasts the failover after which the refused server follows a primary that has lost nothing. So that
    /// of a server in between is evidence against the primary only if it names the primary's replication ID.
    fn is_refusal_outdated(&self, server: &Server) -> bool {
        let Source::Listed(id) = self.source_of(self.primary) else { return false };
        let stream = &self.servers[&id].info.streams[0];
        self.followed_by(server) != Some(id) && !says_refused(&server.text, stream)
    }

    /// Whether the primary is a replica although most sentinels name it. News of a failover get their time to arrive,
    /// unless a refusal would end meanwhile.
    fn is_demoted(&self, context: &Context, now: Monotonic) -> bool {
        let primary = self.primary();
        primary.info.role == Role::Replica
            && primary.has_reported(now)
            && primary.told_at.is_none_or(|told| now - told > ORDER_LASTS)
            && (now - primary.role_since > 4 * context.periods.publish || self.is_primary_refused())
            && (self.is_confirmed_since(primary.role_since)
                || self.members.is_empty() && self.is_primary_refused())
    }

    /// The plan before an election, if there is evidence against a primary that answers.
    pub(super) fn early_plan(&self, context: &Context, now: Monotonic) -> Option<Plan> {
        // Without enough votes there is no failover, and clients would only be kept from a primary that serves.
        let is_refused = self.is_primary_refused() && self.reachable_sentinels() >= self.votes_needed();
        let faults = context.faults;
        match self.state_of_primary(now) {
            Named::Serves if is_refused && faults.believes_any_refusal => Some(Plan::Wait),
            Named::Serves if is_refused => Some(self.plan(Duration::ZERO, INFO_AGE_MAX, now)),
            _ if !self.is_demoted(context, now) => None,
            Named::Orphaned if faults.restores_stale_primary && self.primary().info.keys > 0 => {
                Some(Plan::Restore)
            }
            Named::Standby if faults.restores_standby => Some(Plan::Restore),
            Named::Follows(_) if faults.undoes_role_swap => Some(Plan::Restore),
            Named::Follows(_) | Named::Orphaned => Some(self.plan(Duration::ZERO, INFO_AGE_MAX, now)),
            Named::Serves | Named::Failed | Named::Unlinked | Named::Standby => None,
        }
    }

    /// Gives the primary its role back. A server that it has followed is demoted like a replaced primary.
    pub(super) fn restore_primary(&mut self, context: &mut Context, now: Monotonic) {
        if let Named::Follows(id) = self.state_of_primary(now) {
            self.servers.entry(id).and_modify(|server| server.is_replaced = true);
        }
        if self.tell_to_follow(context, self.primary, None, now) {
            sometimes!("sentinel: primary gets its role back");
            self.tell(context, Level::Warning, "+restore-master", Subject::Primary, "");
        }
    }
}
