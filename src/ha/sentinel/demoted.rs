//! The group's primary says that it is a replica: an operator has told it to, or its file is old.
//!
//! | it follows | what the sentinels do |
//! |---|---|
//! | a server of the group that is a primary | they adopt that one, by a failover that changes no role |
//! | such a server that is empty, while another has keys | they fail over, since adopting it would wipe the keys |
//! | such a server that it refuses, while no other has keys | it gets its role back |
//! | a primary outside the group | they report it and wait, since a promotion would make a second primary |
//! | itself, or no primary | it gets its role back if no replica can have more. Otherwise they fail over |
//!
//! If none of this is evident, it is considered down after the time that Redis takes.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::events::Level;
use super::group::{Group, Subject};
use super::info::{Info, Role};
use super::link::ServerId;
use super::orders::ORDER_LASTS;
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
    pub(super) fn source_of(&self, mut id: ServerId) -> Source {
        for _ in 0..self.servers.len() {
            let server = &self.servers[&id];
            if server.info.role == Role::Primary {
                return Source::Listed(id);
            }
            let next = self.followed_by(id);
            match next
                .filter(|next| self.servers[next].is_reachable() && self.servers[next].said_at.is_some())
            {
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

    /// The server of the group that this one follows. Pods often start as replicas of their own loopback
    /// address.
    fn followed_by(&self, id: ServerId) -> Option<ServerId> {
        let server = &self.servers[&id];
        let (host, port) = server.info.follows.as_ref()?;
        let named = Address::new(host, *port);
        let is_loopback = host == "localhost" || named.ip.is_some_and(|ip| ip.is_loopback());
        let own = (is_loopback && *port == server.address.port).then_some(id);
        self.find(&named).or_else(|| self.primary_by_stream(server)).or(own)
    }

    /// The server of the group that writes the stream which a replica receives. The replica may know it by a
    /// host name or another address.
    fn primary_by_stream(&self, replica: &Server) -> Option<ServerId> {
        let stream =
            Some(&replica.info.streams[0]).filter(|stream| replica.is_linked() && !stream.is_empty())?;
        let writes = |server: &Server| server.info.role == Role::Primary && server.info.streams[0] == *stream;
        self.servers.iter().find(|(_, server)| writes(server)).map(|(id, _)| *id)
    }

    /// The source of the group's primary, if that answers and says that it is a replica.
    fn source_of_primary(&self) -> Option<Source> {
        let primary = self.primary();
        let is_demoted = primary.info.role == Role::Replica && primary.contact.pulse.is_answering();
        (is_demoted && primary.contact.link.is_open()).then(|| self.source_of(self.primary))
    }

    /// The server of the group that has become the primary without the sentinels. It continues the primary's
    /// replication stream, or the primary has begun to copy it.
    fn followed_primary(&self) -> Option<ServerId> {
        let Source::Listed(id) = self.source_of_primary()? else { return None };
        let primary = self.primary();
        let is_continued = self.servers[&id].info.streams.contains(&primary.info.streams[0]);
        (is_continued || primary.is_linked() || primary.info.is_syncing).then_some(id)
    }

    /// The server that has become the primary without the sentinels, if they may adopt it.
    pub(super) fn successor(&self, now: Monotonic) -> Option<ServerId> {
        self.followed_primary().filter(|id| !self.would_wipe_data(*id, now))
    }

    /// Whether this server is empty and has none of the group's replication IDs, while another one that could be
    /// promoted has keys.
    fn would_wipe_data(&self, id: ServerId, now: Monotonic) -> bool {
        let info = &self.servers[&id].info;
        let is_continued = info.streams.iter().any(|stream| self.streams.contains(stream));
        let has_data = |server: &Server| {
            let is_ours = !server.is_foreign(now) && !self.follows_outside(server);
            is_ours && server.is_reachable() && server.info.priority > 0 && server.info.keys > 0
        };
        let is_empty = info.keys == 0 && !is_continued;
        is_empty && self.keys != Some(0) && self.replicas().any(|(_, server)| has_data(server))
    }

    /// Whether the primary gets its data from a primary outside the group.
    pub(super) fn is_standby(&self) -> bool {
        self.source_of_primary() == Some(Source::Outside)
    }

    /// Whether the primary has been a replica for a while although most sentinels name it.
    fn is_demoted(&self, context: &Context, now: Monotonic) -> bool {
        let primary = self.primary();
        primary.info.role == Role::Replica
            && primary.has_reported(now)
            && primary.told_at.is_none_or(|told| now - told > ORDER_LASTS)
            && now - primary.role_since > 4 * context.periods.publish
            && self.is_confirmed_since(primary.role_since)
    }

    /// Whether the primary has lost its role to another server, or has to because a replica has more.
    pub(super) fn needs_successor(&self, context: &Context, now: Monotonic) -> bool {
        let has_more =
            |server: &Server| server.is_reachable() && !has_all_of(&self.primary().info, &server.info);
        self.is_demoted(context, now)
            && !self.restores_by_mistake(context)
            && match self.source_of(self.primary) {
                Source::Listed(_) => self.followed_primary().is_some(),
                Source::Nowhere => self.replicas().any(|(_, server)| has_more(server)),
                Source::Outside | Source::Unknown => false,
            }
    }

    /// Gives the primary its role back, if it gets no data from a primary and has all that any replica has.
    pub(super) fn restore_primary(&mut self, context: &mut Context, now: Monotonic) {
        let is_missing = self.failover.is_none() && self.is_demoted(context, now);
        let is_best = || match self.source_of(self.primary) {
            Source::Nowhere => self.has_lost_nothing(now),
            Source::Listed(_) => self.keeps_the_only_data(now),
            Source::Outside | Source::Unknown => false,
        };
        let is_due = is_missing && (is_best() || self.restores_by_mistake(context));
        if is_due && self.tell_to_follow(context, self.primary, None, now) {
            sometimes!("sentinel: primary gets its role back");
            self.tell(context, Level::Warning, "+restore-master", Subject::Primary, "");
        }
    }

    /// Whether an injected bug gives the primary its role back.
    fn restores_by_mistake(&self, context: &Context) -> bool {
        match self.source_of(self.primary) {
            Source::Nowhere => context.faults.restores_stale_primary && self.primary().info.keys > 0,
            Source::Outside => context.faults.restores_standby,
            Source::Listed(_) => context.faults.undoes_role_swap,
            Source::Unknown => false,
        }
    }

    /// Whether the primary refuses the server that it follows, and all other servers have just said that they are empty.
    fn keeps_the_only_data(&self, now: Monotonic) -> bool {
        let is_empty = |server: &Server| {
            let is_known = server.is_reachable() && server.has_said_within(INFO_AGE_MAX, now);
            is_known && !server.info.is_loading && server.info.keys == 0
        };
        let primary = &self.primary().info;
        primary.is_refusing && primary.keys > 0 && self.replicas().all(|(_, server)| is_empty(server))
    }

    /// A replica that is down may have more, unless the primary's process is still the one that took the
    /// writes.
    fn has_lost_nothing(&self, now: Monotonic) -> bool {
        let primary = &self.primary().info;
        self.replicas().all(|(_, server)| match server.is_reachable() {
            true => server.has_said_within(INFO_AGE_MAX, now) && has_all_of(primary, &server.info),
            false => primary.run_id == self.led_by,
        })
    }
}

/// Whether a server evidently has all data of another.
fn has_all_of(server: &Info, other: &Info) -> bool {
    let [stream, before] = &server.streams;
    match &other.streams[0] {
        _ if other.is_loading => false,
        theirs if theirs == stream => server.offset >= other.offset,
        theirs if theirs == before => server.stream_end >= other.offset,
        _ => other.keys == 0 && other.offset <= 1,
    }
}
