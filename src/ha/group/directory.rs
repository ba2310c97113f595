//! What a member tells clients that take it for a sentinel: its answers, and its events.

use seawall_base::time::Monotonic;

use super::address::Address;
use super::entry::Epoch;
use super::membership::{DiskId, Member, Membership};
use super::state::Group;
use crate::replication::ReplicationId;

/// What a member tells clients that ask it as a sentinel.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Directory {
    /// The name of the group.
    pub name: String,
    /// The latest epoch.
    pub epoch: Epoch,
    /// The primary, if one is known to have committed an entry.
    pub primary: Option<Address>,
    /// The primary before this one. The engine keeps it.
    pub last_primary: Option<Address>,
    /// The number of voters that can elect one.
    pub majority: usize,
    /// Without a primary: until this time one is expected, so requests wait for it.
    pub expected_until: Monotonic,
    /// The other voters that answer, and have data.
    pub followers: Vec<Address>,
    /// Where the other members answer as sentinels.
    pub sentinels: Vec<(DiskId, Address)>,
    /// The member that answers.
    #[doc(hidden)]
    pub own: DiskId,
    /// All members, also those that are down.
    #[doc(hidden)]
    pub members: Vec<ListedMember>,
}

/// A member as a sentinel lists it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedMember {
    /// What identifies it.
    pub disk: DiskId,
    /// Where it serves data.
    pub address: Address,
    /// Where it answers as a sentinel, if it has been heard since the start.
    pub sentinel: Option<Address>,
    /// The `run_id` of its INFO.
    pub run_id: Option<ReplicationId>,
    /// Its port for the clients that differ from members in their use of TLS.
    #[doc(hidden)]
    pub other_port: Option<u16>,
    /// It answers.
    pub is_up: bool,
    /// It is offered for reads.
    pub is_replica: bool,
}

impl DiskId {
    /// The ID of this member as a sentinel, which has 40 digits.
    #[doc(hidden)]
    pub fn sentinel_id(self) -> String {
        format!("{:040x}", self.0)
    }
}

/// Events.
#[doc(hidden)]
impl Directory {
    /// The channels and messages that tell subscribers of the changes since an earlier state.
    pub fn events_since(&self, before: &Directory) -> Vec<(&'static str, String)> {
        let Some(Address { host, port }) = self.primary.as_ref().or(self.last_primary.as_ref()) else {
            return Vec::new();
        };
        // A sentinel that knows of no primary has told of no other server either.
        let known = if before.primary.is_some() || before.last_primary.is_some() {
            before.instances()
        } else {
            Vec::new()
        };
        let changes = self.instances().into_iter().filter_map(|(added, text, is_up)| {
            let was_up = known.iter().find(|(_, other, _)| *other == text).map(|(.., was_up)| *was_up);
            let channel = was_up.map_or(added, |_| if is_up { "-sdown" } else { "+sdown" });
            (was_up != Some(is_up)).then(|| (channel, format!("{text} @ {} {host} {port}", self.name)))
        });
        self.switch_since(before).into_iter().chain(changes).collect()
    }

    /// Also after a time without a primary: a client that was answered with nil asks no more, and waits for this.
    fn switch_since(&self, before: &Directory) -> Option<(&'static str, String)> {
        let new = self.primary.as_ref().filter(|_| before.primary != self.primary)?;
        let old = self.last_primary.as_ref().unwrap_or(new);
        Some(("+switch-master", format!("{} {} {} {} {}", self.name, old.host, old.port, new.host, new.port)))
    }

    /// For each replica and each other sentinel: the channel that announces it, its description, and whether it is up.
    fn instances(&self) -> Vec<(&'static str, String, bool)> {
        let replicas = self.replicas().map(|ListedMember { address, is_up, .. }| {
            ("+slave", format!("slave {address} {} {}", address.host, address.port), *is_up)
        });
        let sentinels = self.other_sentinels().map(|(it, Address { host, port })| {
            ("+sentinel", format!("sentinel {} {host} {port}", it.disk.sentinel_id()), it.is_up)
        });
        replicas.chain(sentinels).collect()
    }

    /// The members that are offered for reads.
    pub fn replicas(&self) -> impl Iterator<Item = &ListedMember> {
        let primary = self.primary.as_ref().or(self.last_primary.as_ref());
        self.members.iter().filter(move |member| member.is_replica && Some(&member.address) != primary)
    }

    /// The other members, each with the address at which it answers as a sentinel.
    pub fn other_sentinels(&self) -> impl Iterator<Item = (&ListedMember, &Address)> {
        self.members
            .iter()
            .filter(|it| it.disk != self.own)
            .filter_map(|it| Some((it, it.sentinel.as_ref()?)))
    }
}

/// For clients.
impl Group {
    /// The primary, if one is known to have committed an entry, and can have the data.
    pub fn primary_address(&self) -> Option<Address> {
        let primary = self
            .established_primary()
            .filter(|it| !self.is_without_data(it.disk) && self.claimed_by.is_none())?;
        // The log learns of a move a moment later.
        Some(self.new_address_of(&primary).cloned().unwrap_or(primary.address))
    }

    /// Whether that is this member. Addresses cannot tell while directories change places.
    #[doc(hidden)]
    pub fn is_named_as_primary(&self) -> bool {
        self.established_primary().is_some_and(|it| it.disk == self.disk())
    }

    fn established_primary(&self) -> Option<Member> {
        let told = self.primary_hello().and_then(|hello| hello.members.get(hello.disk));
        let Some(raft) =
            self.raft().filter(|raft| raft.log().exists() && self.takes_part() && !self.is_removed())
        else {
            return told.cloned();
        };
        match raft.log().position(raft.commit()).is_some_and(|it| it.epoch == raft.ballot().epoch) {
            true => self.membership().get(raft.primary()?).cloned(),
            // It is still catching up with the entries of this epoch.
            false => told.filter(|member| Some(member.disk) == raft.primary()).cloned(),
        }
    }

    /// Until when requests wait for a primary, if there is none.
    pub fn primary_expected_until(&self) -> Monotonic {
        self.timers.alone_since + self.settings.timeout
    }

    /// What it answers as a sentinel.
    pub fn directory(&self) -> Directory {
        let (known, primary) = (self.known_members(), self.primary_address());
        // A learner that replaces a lost disk has the address of that voter.
        let is_double = |it: &&Member| {
            !it.is_voter && known.iter().any(|other| other.is_voter && other.address == it.address)
        };
        let mut directory = Directory {
            name: self.settings.name.clone(),
            // A server that joins names the primary before it has a ballot.
            epoch: self.primary_hello().map_or(0, |hello| hello.epoch).max(self.state.ballot.epoch),
            expected_until: self.primary_expected_until(),
            majority: known.voters().count() / 2 + 1,
            own: self.disk(),
            members: known.iter().filter(|it| !is_double(it)).map(|member| self.listed(member)).collect(),
            primary,
            ..Directory::default()
        };
        directory.followers =
            directory.replicas().filter(|it| it.is_up).map(|it| it.address.clone()).collect();
        directory.sentinels = directory
            .other_sentinels()
            .filter(|(it, _)| it.is_up)
            .map(|(it, at)| (it.disk, at.clone()))
            .collect();
        directory
    }

    fn listed(&self, Member { disk, address, is_voter }: &Member) -> ListedMember {
        let (hello, dialled) = (self.hello_of(*disk), self.links.destinations.get(address));
        let port = hello.map(|it| it.sentinel_port).or_else(|| dialled?.sentinel_port);
        ListedMember {
            disk: *disk,
            address: address.clone(),
            sentinel: port.map(|port| Address { port, ..address.clone() }),
            run_id: hello.and_then(|it| it.run_id),
            other_port: if *disk == self.disk() {
                self.other_port
            } else {
                hello.map_or_else(|| dialled?.other_port, |it| it.other_port)
            },
            is_up: self.is_up(*disk),
            is_replica: *is_voter && !self.is_without_data(*disk),
        }
    }

    /// The members by the primary's hello, or else by the own log.
    pub(super) fn known_members(&self) -> Membership {
        let told = self.undeposed_primary_hello().filter(|hello| hello.disk != self.disk());
        told.map_or_else(|| self.membership(), |hello| hello.members.clone())
    }

    /// The address of a member, for messages.
    pub fn name_of(&self, disk: DiskId) -> String {
        let told = || self.links.hellos().find(|hello| hello.disk == disk)?.address.clone();
        let address = self.known_members().get(disk).map(|member| member.address.clone()).or_else(told);
        address.map_or(disk.to_string(), |address| address.to_string())
    }
}
