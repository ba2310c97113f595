//! How a server comes into a group: it forms one, is listed by one, or starts again under a new disk ID.
//!
//! A group is formed only when *all* servers of the list say that they are new. With a majority, two lost disks
//! would start an empty group beside the one member that has the data.

use std::collections::BTreeSet;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::address::Address;
use super::entry::{Base, Position};
use super::header::Header;
use super::hello::{Hello, Standing, Wish};
use super::log::Log;
use super::membership::{DiskId, Member, Membership};
use super::saved::SavedState;
use super::state::{Effect, Group, Phase};
use crate::replication::ReplicationId;

pub(super) const UNLISTED: &str = "No address in the parameter 'group' leads to this server. Add its own.";

impl Group {
    pub(super) fn check_phase(&mut self, now: Monotonic) {
        self.check_successor(now);
        match self.phase {
            Phase::New => self.check_new(now),
            // It has nothing that could be lost.
            Phase::Member if self.state.is_replaced && !self.state.has_log && !self.local.has_data => {
                self.successor().and_then(|it| it.group).into_iter().for_each(|id| self.start_again(id, now))
            }
            Phase::Member => self.check_member(now),
            Phase::Forcing => self.check_forcing(now),
            // A primary that had its majority only with this member has stepped down by then.
            Phase::Damaged { since, .. } if now - since > self.settings.timeout * 3 / 2 => {
                self.check_damaged(now)
            }
            _ => {}
        }
    }

    /// The hellos of servers that have the same name for their group.
    pub(super) fn peers(&self) -> impl Iterator<Item = &Hello> {
        self.links.hellos().filter(|hello| hello.name == self.settings.name)
    }

    /// The hello of the latest primary, unless this server belongs to another group.
    pub(super) fn primary_hello(&self) -> Option<&Hello> {
        let is_own =
            |hello: &&Hello| self.id().map_or_else(|| self.may_join(hello), |id| hello.group == Some(id));
        self.peers().filter(|hello| hello.is_primary).filter(is_own).max_by_key(|hello| hello.epoch)
    }

    /// The same, unless the log shows that a later one was elected. A slow link may still deliver from the earlier one.
    pub(super) fn undeposed_primary_hello(&self) -> Option<&Hello> {
        let elected = self.raft().map_or(0, |raft| raft.log().end().epoch);
        self.primary_hello().filter(|hello| hello.epoch >= elected)
    }

    /// Whether the primary does not list this server. A removed member may not have that in its log.
    pub(super) fn is_removed(&self) -> bool {
        self.primary_hello().is_some_and(|hello| hello.members.get(self.disk()).is_none())
    }

    /// The hellos of the other servers that have this server's group.
    pub(super) fn fellows(&self) -> impl Iterator<Item = &Hello> {
        self.peers().filter(|hello| hello.group == self.id() && hello.disk != self.disk())
    }
}

/// New servers.
impl Group {
    fn check_new(&mut self, now: Monotonic) {
        if self.local.is_replica {
            // After its promotion, requests wait for the group.
            self.timers.alone_since = now;
        }
        if self.faults.takes_lost_disk_id {
            self.take_lost_disk_id();
        }
        if let Some(id) = self.inviting_group().filter(|_| self.standing() == Standing::Empty) {
            info!("Joining the group {} with the ID {id}.", self.settings.name);
            (self.state.group, self.identity, self.is_unique) = (Some(id), self.saves.note(), true);
            self.take_part_with(Log::default(), now);
        } else if let Ok((founder, membership)) = self.first_members()
            && founder == self.disk()
            && (self.settings.list.len() > 1 || self.has_listened(now))
        {
            self.found(Base { position: Position::FIRST, membership }, now);
        }
    }

    /// The group that lists this server.
    fn inviting_group(&self) -> Option<ReplicationId> {
        self.peers().find(|hello| hello.members.get(self.disk()).is_some() && self.may_join(hello))?.group
    }

    /// The own list says which group is meant. If none answers there, the list may be from before the group has grown.
    /// But a forced group that is elsewhere may be a copy, which still dials the addresses of the original.
    pub(super) fn may_join(&self, hello: &Hello) -> bool {
        let known: Vec<ReplicationId> = self.links.answering().filter_map(|(_, it)| it.group).collect();
        let is_trusted = hello.predecessor.is_none() || self.wish == Some(Wish::Join);
        let is_only_one = known.is_empty() && self.links.have_tried_all() && is_trusted;
        hello.group.is_some_and(|id| known.contains(&id) || is_only_one)
    }

    /// A list of one may be from before the group has grown. Its members dial this address within the timeout.
    fn has_listened(&mut self, now: Monotonic) -> bool {
        let (is_early, is_claimed) =
            (now - self.timers.started_at < self.settings.timeout, self.claimants().next().is_some());
        if is_early {
            self.timers.alone_since = now;
        }
        !is_early && !is_claimed || self.faults.founds_at_once
    }

    /// An injected bug.
    fn take_lost_disk_id(&mut self) {
        let (own, members) = (self.own_address(), self.peers().flat_map(|hello| hello.members.iter()));
        let lost =
            members.filter(|member| Some(&member.address) == own.as_ref()).map(|member| member.disk).last();
        self.state.disk = lost.unwrap_or(self.state.disk);
    }

    /// The server that forms the group, and all members. The error says what is lacking for that.
    pub(super) fn first_members(&self) -> Result<(DiskId, Membership), String> {
        let own = self.hello().ok_or("This server has not saved its disk ID yet.")?;
        if own.list.len() == 2 {
            return Err(format!(
                "The parameter 'group' has the name '{}' and two servers. Any failure would stop such a group. \
                 List three.",
                own.name
            ));
        }
        let listed = self.settings.list.iter().map(|address| self.new_server(address, &own));
        let all: Vec<(&Address, &Hello)> = match self.faults.formed_by_majority {
            true => Some(listed.flatten().collect::<Vec<_>>())
                .filter(|new| 2 * new.len() > own.list.len())
                .ok_or("")?,
            false => listed.collect::<Result<_, _>>()?,
        };
        check_together(&all, own.disk)?;
        check_modules(&all)?;
        let with_data = all.iter().find(|(_, hello)| hello.standing == Standing::WithData);
        let founder = with_data.or(all.first()).map_or(own.disk, |(_, hello)| hello.disk);
        let members = all.iter().map(|(address, it)| Member {
            disk: it.disk,
            address: (*address).clone(),
            is_voter: true,
        });
        Ok((founder, members.collect()))
    }

    fn new_server<'a>(
        &'a self,
        address: &'a Address,
        own: &'a Hello,
    ) -> Result<(&'a Address, &'a Hello), String> {
        let is_own = self.links.own_addresses().contains(address);
        let hello = if is_own {
            own
        } else {
            self.links.hello_at(address).ok_or_else(|| self.silence_of(address))?
        };
        let obstacle = match hello.standing {
            _ if hello.name != own.name => {
                "has another name in its parameter 'group'. Give all servers the same line"
            }
            _ if hello.group.is_some() => "belongs to a group already, whose primary has to add this server",
            _ if hello.list != own.list => {
                "has another list in its parameter 'group'. Give all servers the same line"
            }
            Standing::Empty | Standing::WithData => return Ok((address, hello)),
            Standing::Replica => "is a replica. The group is formed with its data when it is promoted",
            Standing::Damaged => "cannot use its files. See GROUP INFO there",
            Standing::Member | Standing::Busy => "is loading or saving its data",
        };
        Err(format!("{address} {obstacle}."))
    }

    fn found(&mut self, base: Base, now: Monotonic) {
        let id = ReplicationId::from_random([self.random(), self.random(), self.random()]);
        self.effects.push(Effect::Found(Header { id, predecessor: self.id(), base, db: 0 }));
        self.stop_core(Phase::Founding, now);
    }
}

fn check_modules(all: &[(&Address, &Hello)]) -> Result<(), String> {
    all.iter().try_for_each(|(address, hello)| {
        let lacked = all.iter().find_map(|(_, other)| hello.lacked_module(&other.parameters));
        lacked
            .map_or(Ok(()), |name| Err(format!("{address} lacks the module {name}. Load it at all servers.")))
    })
}

fn check_together(all: &[(&Address, &Hello)], own: DiskId) -> Result<(), &'static str> {
    let disks: BTreeSet<DiskId> = all.iter().map(|(_, hello)| hello.disk).collect();
    if !disks.contains(&own) {
        Err(UNLISTED)
    } else if disks.len() < all.len() {
        Err("Two addresses in the parameter 'group' lead to one server, or to copies of one group.state.")
    } else if all.iter().filter(|(_, hello)| hello.standing == Standing::WithData).count() > 1 {
        Err("Several servers have data. Send GROUP JOIN to those whose data are to be dropped.")
    } else {
        Ok(())
    }
}

/// Members.
impl Group {
    fn check_member(&mut self, now: Monotonic) {
        if let Some(why) = self.shortfall.clone().filter(|_| self.primary_hello().is_some()) {
            return self.on_damage(why, now);
        }
        self.check_claim();
        self.check_unique(now);
        if self.is_unique {
            self.check_put_back(now);
        }
        let is_listed = self.primary_hello().map(|hello| hello.members.get(self.disk()).is_some());
        self.wish.take_if(|wish| is_listed == Some(*wish == Wish::Join));
    }

    /// Two servers with one disk ID could vote twice. The one at the member's address keeps the ID.
    fn check_unique(&mut self, now: Monotonic) {
        let membership = self.membership();
        let Some(Member { address, .. }) = membership.get(self.disk()) else { return self.is_unique = true };
        let there = self.links.hello_at(address);
        if there.is_some_and(|it| it.disk == self.disk() && it.run != self.run && it.group == self.id()) {
            return self.on_damage(format!("its directory is a copy of that of {address}"), now);
        }
        let has_stayed = there.is_some() || self.links.own_addresses().contains(address);
        self.is_unique |= has_stayed || self.has_moved_from(address);
    }

    /// A directory at the address of another group's member was put there by mistake. If it served, clients would
    /// find two primaries of one name. So all servers of the list are asked first.
    fn has_moved_from(&self, address: &Address) -> bool {
        let is_gone = |at: &Address| self.links.destinations.get(at).is_some_and(|it| it.failure.is_some());
        let (list, is_asked) = (&self.settings.list, |at| is_gone(at) || self.links.hello_at(at).is_some());
        let is_free = self.own_address().is_some() && self.claimants().next().is_none();
        is_gone(address) && !list.contains(address) && list.iter().all(is_asked) && is_free
    }

    pub(super) fn on_loss_at_primary(&mut self, now: Monotonic) {
        warn!(
            "The primary lacks writes that were committed. This member keeps its files, and takes no part."
        );
        self.stop_core(Phase::Ahead, now);
    }

    /// The log cannot be trusted any more. Nothing on disk is changed until a primary can replace it, since the
    /// cause may be a parameter, or all members may have the same damage.
    pub fn on_damage(&mut self, why: String, now: Monotonic) {
        if matches!(self.phase, Phase::Starting | Phase::Member | Phase::Forcing) {
            warn!("This member cannot use its files: {why}");
            sometimes!("group: files are damaged");
            self.stop_core(Phase::Damaged { why, since: now }, now);
        }
    }

    fn check_damaged(&mut self, now: Monotonic) {
        if let Some(id) =
            self.primary_hello().filter(|hello| hello.run != self.run).and_then(|hello| hello.group)
        {
            self.start_again(id, now);
        }
    }

    /// Becomes a new member of this group, without a vote.
    pub(super) fn start_again(&mut self, id: ReplicationId, now: Monotonic) {
        let disk = if self.faults.reuses_disk_id { self.disk() } else { DiskId(self.random()) };
        warn!(
            "Joining the group again with the new disk ID {disk}. Its data will replace those of this server."
        );
        self.stop_core(Phase::Saving(Log::default()), now);
        (self.shortfall, self.forgotten, self.claimed_by, self.comparing) = Default::default();
        self.state = SavedState { disk, group: Some(id), ..SavedState::default() };
        (self.identity, self.is_unique) = (self.saves.note(), true);
        self.close_links("this server has a new disk ID", now, |_, _| true);
        self.take_part_with(Log::default(), now);
    }

    /// The other members keep their addresses, so that new servers there are added without a command.
    fn check_forcing(&mut self, now: Monotonic) {
        let Some(position) = self.raft().map(|raft| raft.log().end()) else { return };
        if self.local.applied == Some(position.offset) {
            let mut members: Vec<Member> = self.membership().iter().cloned().collect();
            for member in &mut members {
                member.is_voter = member.disk == self.disk();
                member.disk = if member.is_voter { member.disk } else { DiskId(self.random()) };
            }
            self.found(Base { position, membership: members.into_iter().collect() }, now);
        }
    }

    fn stop_core(&mut self, phase: Phase, now: Monotonic) {
        (self.phase, self.raft, self.installed) = (phase, None, None);
        self.unwritten.clear();
        self.follow_role(now);
    }
}
