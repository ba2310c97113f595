//! A group: a primary and its replicas, watched under one name.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::time::Monotonic;

use super::address::Address;
use super::context::Context;
use super::effects::Effect;
use super::events::{Event, Level};
use super::fence::Fence;
use super::hello::Hello;
use super::info::{Role, is_id};
use super::link::ServerId;
use super::periods::Periods;
use super::report::Reports;
use super::risks::Risks;
use super::saves::Change;
use super::server::Server;

// Earlier versions had these here.
pub use super::stage::{Failover, Request, Stage};

/// What the file or SENTINEL SET sets for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// How many sentinels must consider the primary down.
    pub quorum: u32,
    /// `down-after-milliseconds`
    pub down_after: Duration,
    /// `failover-timeout`
    pub failover_timeout: Duration,
    /// `parallel-syncs`: how many replicas are reconfigured at the same time after a promotion.
    pub parallel_syncs: u32,
    /// `master-reboot-down-after-period`; zero turns it off.
    pub reboot_down_after: Duration,
    /// `auth-user`
    pub auth_user: String,
    /// `auth-pass`
    pub auth_pass: Vec<u8>,
    /// `rename-command`: the names of commands at the servers, by their usual names in lower case.
    pub renames: BTreeMap<String, Vec<u8>>,
    /// `notification-script`
    pub notification_script: String,
    /// `client-reconfig-script`
    pub reconfig_script: String,
    /// `fence`: whether a primary that is cut off from a majority may be kept from accepting writes.
    pub fence: bool,
    /// `promote-stale`: whether a server is promoted also where Redis would leave the group without a primary, and
    /// so keep writes that this server lacks.
    pub promote_stale: bool,
}

impl Options {
    /// The defaults for a new group.
    pub fn new(periods: &Periods, quorum: u32) -> Options {
        Options {
            quorum,
            down_after: periods.default_down_after,
            failover_timeout: periods.default_failover_timeout,
            parallel_syncs: 1,
            reboot_down_after: Duration::ZERO,
            auth_user: String::new(),
            auth_pass: Vec::new(),
            renames: BTreeMap::new(),
            notification_script: String::new(),
            reconfig_script: String::new(),
            fence: true,
            promote_stale: false,
        }
    }
}

/// The last vote in elections for a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Vote {
    /// The epoch in which it was given.
    pub epoch: u64,
    /// The id of the sentinel that got it. `None` after a restart, since only the epoch is saved.
    pub leader: Option<String>,
}

/// The last reply of another sentinel to the question whether the primary is down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// When it arrived.
    pub at: Monotonic,
    /// Since when the other sentinel has said that it considers the primary down.
    pub down_since: Option<Monotonic>,
    /// Its last vote.
    pub vote: Vote,
}

/// What a group knows of another sentinel.
#[derive(Debug)]
pub struct Member {
    /// When it became known.
    pub(super) met_at: Monotonic,
    /// When its last hello message for this group arrived.
    pub(super) heard_at: Monotonic,
    /// The configuration epoch in that message.
    pub(super) config_epoch: u64,
    /// The primary in that message.
    pub(super) primary: Option<Address>,
    /// Since when it has been considered down.
    pub(super) down_since: Option<Monotonic>,
    /// Its last answer about the primary, if that is not too old.
    pub(super) answer: Option<Answer>,
    /// When it was last asked about the primary.
    pub(super) asked_at: Option<Monotonic>,
    /// When it was asked for its primary, if it then named the one of this group.
    pub(super) confirmed_at: Option<Monotonic>,
    /// The id of the sentinel from which its answer and its confirmation came, or else its IP address and port.
    pub(super) source: Option<String>,
}

/// Another sentinel names a primary that this one does not know.
#[derive(Clone, Debug)]
pub struct Claim {
    /// The server. It does not belong to the group yet.
    pub(super) id: ServerId,
    /// What the other sentinel said.
    pub(super) hello: Hello,
    /// Until then, no other claim is examined.
    pub(super) until: Monotonic,
    /// Whether the server does not have this group's data.
    pub(super) is_refused: bool,
}

/// What an event is about.
#[derive(Clone, Copy, Debug)]
pub enum Subject<'a> {
    /// The primary of the group.
    Primary,
    /// A server of the group.
    Server(ServerId),
    /// Another sentinel, by its id.
    Sentinel(&'a str),
}

/// A group: a primary and its replicas, watched under one name.
#[derive(Debug)]
pub struct Group {
    /// Its name.
    pub(super) name: Rc<str>,
    /// What the user has set.
    pub(super) options: Options,
    /// The epoch of the failover that has made the present primary one.
    pub(super) config_epoch: u64,
    /// The last vote.
    pub(super) vote: Vote,
    /// Whether this sentinel has just started, and may have voted in epochs that its file does not know.
    pub(super) is_careful: bool,
    /// The change that saves this vote. It must be on disk before the vote is sent.
    pub(super) voted: Change,
    /// Its servers. One of them is the primary. They are boxed, since the smallest map has room for eleven.
    pub(super) servers: BTreeMap<ServerId, Box<Server>>,
    /// The primary.
    pub(super) primary: ServerId,
    /// The other sentinels that watch this group, by id.
    pub(super) members: BTreeMap<String, Member>,
    /// A primary that another sentinel names, and that is being examined.
    pub(super) claim: Option<Claim>,
    /// Since when enough sentinels consider the primary down.
    pub(super) down_since: Option<Monotonic>,
    /// The failover in progress.
    pub(super) failover: Option<Failover>,
    /// The fence, while the primary is cut off.
    pub(super) fence: Option<Fence>,
    /// What would prevent a failover.
    pub(super) risks: Risks,
    /// Until then, this sentinel starts no election.
    pub(super) next_attempt: Monotonic,
    /// When a sentinel of Redis would last have tried to replace this primary: while it is objectively down, and at most
    /// once in two `failover-timeout`s.
    pub(super) redis_tried_at: Option<Monotonic>,
    /// The number of elections without a winner since the last success.
    pub(super) lost_elections: u32,
    /// The replication IDs of this group's data, the latest first.
    pub(super) streams: Vec<String>,
    /// Replication IDs of servers that said they were primaries when the group had another one.
    pub(super) past_streams: Vec<String>,
    /// When the other sentinels were last asked for their primary.
    pub(super) questioned_at: Option<Monotonic>,
    /// The run ID of the primary when it last said that it is one.
    pub(super) led_by: String,
    /// The number of keys that the primary had last. `None` if that is unknown.
    pub(super) keys: Option<u64>,
    /// Hello messages wait until this change is on disk, or could not be saved.
    pub(super) announced_after: Change,
    /// When hello messages were last sent to the other sentinels themselves. `None` if they are due at once.
    pub(super) announced_at: Option<Monotonic>,
    /// What was decided about failures of the primary.
    pub(super) reports: Reports,
}

/// How many replication IDs of a group are remembered.
const STREAMS_MAX: usize = 8;

impl Group {
    /// A group of which only the primary's address is known.
    pub(super) fn new(
        context: &mut Context,
        name: &str,
        primary: Address,
        options: Options,
        now: Monotonic,
    ) -> Group {
        let id = ServerId(context.out.number());
        Group {
            name: name.into(),
            options,
            config_epoch: 0,
            vote: Vote::default(),
            is_careful: true,
            voted: 0,
            servers: BTreeMap::from([(id, Box::new(Server::new(primary, Role::Primary, now)))]),
            primary: id,
            members: BTreeMap::new(),
            claim: None,
            down_since: None,
            failover: None,
            fence: None,
            risks: Risks::default(),
            next_attempt: now,
            redis_tried_at: None,
            lost_elections: 0,
            streams: Vec::new(),
            past_streams: Vec::new(),
            questioned_at: None,
            led_by: String::new(),
            keys: None,
            announced_after: 0,
            announced_at: None,
            reports: Reports::default(),
        }
    }

    /// The primary.
    pub fn primary(&self) -> &Server {
        &self.servers[&self.primary]
    }

    /// The replicas.
    pub(super) fn replicas(&self) -> impl Iterator<Item = (ServerId, &Server)> {
        self.servers().filter(|(id, _)| *id != self.primary)
    }

    /// All servers of the group.
    pub(super) fn replicas_and_primary(&self) -> impl Iterator<Item = &Server> {
        self.replicas().map(|(_, server)| server).chain([self.primary()])
    }

    /// The ids of the replicas.
    pub(super) fn replica_ids(&self) -> Vec<ServerId> {
        self.replicas().map(|(id, _)| id).collect()
    }

    /// The server at this address.
    pub fn find(&self, address: &Address) -> Option<ServerId> {
        self.servers.iter().find(|(_, server)| server.address.is_same(address)).map(|(id, _)| *id)
    }

    /// The host name of `id` has just been looked up. Another name with that IP address may have lost it, as when a
    /// container gets the address of one that is down. A merge would forget that server, which could then return as a
    /// second primary. So the other name is looked up again, unless it is connected and `id` has not just moved there.
    pub(super) fn forget_outdated_ips(
        &mut self,
        context: &mut Context,
        id: ServerId,
        has_moved: bool,
        now: Monotonic,
    ) {
        let Some(address) = self.servers.get(&id).map(|server| server.address.clone()) else { return };
        for other in self.servers.values_mut().filter(|it| it.address.is_other_name_of(&address)) {
            if has_moved || !other.contact.link.is_open() && !other.hellos.is_open() {
                other.address.ip = None;
                other.contact.restart(&mut context.out, now);
                other.hellos.close(&mut context.out);
            }
        }
    }

    /// Merges two entries of one server, whose host name has just been looked up.
    pub(super) fn merge(&mut self, context: &mut Context, id: ServerId) {
        let Some(address) = self.servers.get(&id).map(|server| server.address.clone()) else { return };
        let same = self.servers.iter().find(|(other, it)| **other != id && it.address.is_same(&address));
        let Some((&other, _)) = same else { return };
        let is_claimed = self.claim.as_ref().is_some_and(|claim| claim.id == id);
        let (kept, removed) = if is_claimed || other == self.primary { (other, id) } else { (id, other) };
        if !address.is_numeric()
            && let Some(server) = self.servers.get_mut(&kept)
        {
            // Other sentinels may name it so.
            server.address.host = address.host;
        }
        self.claim = self.claim.take().filter(|claim| claim.id != removed);
        self.remove(context, removed);
        context.changed();
    }

    /// Adds a replica and returns its id.
    pub(super) fn add(&mut self, context: &mut Context, address: Address, now: Monotonic) -> ServerId {
        let id = ServerId(context.out.number());
        self.servers.insert(id, Box::new(Server::new(address, Role::Replica, now)));
        id
    }

    /// Forgets a replica.
    pub(super) fn remove(&mut self, context: &mut Context, id: ServerId) {
        debug_assert_ne!(id, self.primary, "the primary is never forgotten");
        if let Some(mut server) = self.servers.remove(&id) {
            server.contact.link.close(&mut context.out);
            server.hellos.close(&mut context.out);
        }
    }

    /// Closes all connections to servers. Call it when the group is removed.
    pub(super) fn close(&mut self, context: &mut Context) {
        for server in self.servers.values_mut() {
            server.contact.link.close(&mut context.out);
            server.hellos.close(&mut context.out);
        }
    }

    /// Remembers the replication IDs of the primary.
    pub(super) fn remember_streams(&mut self, streams: &[String; 2]) {
        for id in streams.iter().rev().filter(|id| is_id(id)) {
            self.streams.retain(|known| known != id);
            self.streams.insert(0, id.clone());
        }
        self.streams.truncate(STREAMS_MAX);
    }

    /// Remembers the replication ID that a server has had as a primary while the group had another one.
    pub(super) fn remember_past(&mut self, stream: &String) {
        if !stream.is_empty() && !self.past_streams.contains(stream) {
            self.past_streams.insert(0, stream.clone());
            self.past_streams.truncate(STREAMS_MAX);
        }
    }

    /// The name of a command at this group's servers.
    pub(super) fn command(&self, name: &str) -> Vec<u8> {
        let renamed = self.options.renames.get(&name.to_ascii_lowercase());
        renamed.cloned().unwrap_or_else(|| name.as_bytes().to_vec())
    }

    /// The number of votes that a sentinel needs: a majority of all, and at least `quorum`.
    pub(super) fn votes_needed(&self) -> usize {
        let sentinels = self.members.len() + 1;
        (sentinels / 2 + 1).max(self.options.quorum as usize)
    }

    /// Whether this many sentinels are a majority of all that are known.
    pub(super) fn is_majority(&self, sentinels: usize) -> bool {
        2 * sentinels > self.members.len() + 1
    }

    /// The number of sentinels that are up, with this one.
    pub fn reachable_sentinels(&self) -> usize {
        self.members.values().filter(|member| member.down_since.is_none()).count() + 1
    }

    /// Describes a subject as in Redis: `TYPE NAME IP PORT`, for all but primaries followed by `@` and the
    /// primary.
    pub(super) fn describe(&self, context: &Context, subject: Subject<'_>) -> String {
        let by_name = context.settings.announce_hostnames;
        let place = |address: &Address| format!("{} {}", address.shown(by_name), address.port);
        let primary = place(&self.primary().address);
        let name = &self.name;
        let (kind, label, address) = match subject {
            Subject::Primary => return format!("master {name} {primary}"),
            Subject::Server(id) if id == self.primary => return format!("master {name} {primary}"),
            Subject::Server(id) => {
                let Some(server) = self.servers.get(&id) else { return String::new() };
                ("slave", server.address.with_port(by_name), place(&server.address))
            }
            Subject::Sentinel(id) => {
                let address = context.peers.get(id).map(|peer| place(&peer.address)).unwrap_or_default();
                ("sentinel", id.to_owned(), address)
            }
        };
        format!("{kind} {label} {address} @ {name} {primary}")
    }

    /// Publishes an event about a subject of this group, followed by details.
    pub(super) fn tell(
        &self,
        context: &mut Context,
        level: Level,
        name: &'static str,
        subject: Subject<'_>,
        details: &str,
    ) {
        let mut text = self.describe(context, subject);
        if !details.is_empty() {
            text = format!("{text} {details}");
        }
        self.tell_text(context, level, name, text);
    }

    /// Publishes an event of this group with this text.
    pub(super) fn tell_text(&self, context: &mut Context, level: Level, name: &'static str, text: String) {
        if level == Level::Warning && !self.options.notification_script.is_empty() {
            context.scripts.add(vec![self.options.notification_script.clone(), name.into(), text.clone()]);
        }
        let group = Some(self.name.clone());
        context.out.effects.push(Effect::Tell(Event { level, name, text, group }));
    }
}
