//! What a server tells operators and clients about its group.

use std::collections::BTreeSet;
use std::fmt::Write;

use seawall_base::time::Monotonic;
use tracing::warn;

use super::address::Address;
use super::entry::Epoch;
use super::fields::joined;
use super::forming::UNLISTED;
use super::hello::{Standing, Wish};
use super::membership::{DiskId, Member, Membership};
use super::raft::{Raft, Supply};
use super::saved::STATE_FILE;
use super::state::{Group, Phase};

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
}

/// For clients.
impl Group {
    /// The primary, if one is known to have committed an entry, and can have the data.
    pub fn primary_address(&self) -> Option<Address> {
        self.established_primary().filter(|it| !self.is_without_data(it.disk)).map(|it| it.address)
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
        let (members, primary) = (self.known_members(), self.primary_address());
        let voters = members.iter().filter(|member| member.is_voter && self.is_up(member.disk));
        let readable = voters.filter(|member| !self.is_without_data(member.disk));
        let followers =
            readable.map(|member| member.address.clone()).filter(|it| Some(it) != primary.as_ref());
        let sentinel = |member: &Member| {
            let hello = self.links.hello_at(&member.address).filter(|hello| hello.disk == member.disk)?;
            Some((member.disk, Address { port: hello.sentinel_port, ..member.address.clone() }))
        };
        Directory {
            name: self.settings.name.clone(),
            epoch: self.state.ballot.epoch,
            expected_until: self.primary_expected_until(),
            last_primary: None,
            majority: members.voters().count() / 2 + 1,
            followers: followers.collect(),
            sentinels: members
                .iter()
                .filter(|member| member.disk != self.disk())
                .filter_map(sentinel)
                .collect(),
            primary,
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

/// For operators.
impl Group {
    /// One word for what this server is in its group.
    pub fn state_word(&self) -> &'static str {
        match (&self.phase, self.raft().and_then(Raft::primary)) {
            (Phase::Starting, _) => "loading",
            (Phase::New | Phase::Founding | Phase::Forcing, _) => "forming",
            (Phase::Damaged { .. }, _) => "damaged",
            (Phase::Replaced, _) => "replaced",
            (Phase::Ahead, _) => "ahead",
            _ if self.is_removed() => "outside",
            _ if !self.state.has_log || self.raft.is_none() => "joining",
            (_, None) => "electing",
            _ if !self.membership().is_voter(self.disk()) => "learner",
            _ if self.is_loading(self.disk()) => "loading",
            (_, Some(primary)) if primary == self.disk() => "primary",
            _ => "follower",
        }
    }

    /// Why this server does not take part in a group that serves, and what to do.
    pub fn problem(&self) -> Option<String> {
        if let Some(why) = &self.saves.failure {
            return Some(format!("{STATE_FILE} cannot be saved: {why}."));
        }
        match &self.phase {
            Phase::Starting => Some("This server is reading its files.".into()),
            Phase::New => Some(self.problem_of_new()),
            Phase::Founding | Phase::Forcing | Phase::Saving(_) => Some("This server is writing the group's first files.".into()),
            Phase::Damaged { why, .. } => Some(format!(
                "This server cannot use its files: {why}. It copies the group's data as soon as the other members \
                 have a primary."
            )),
            Phase::Replaced => Some("GROUP FORCE has continued the group without this server. GROUP JOIN drops its data and adds it again.".into()),
            Phase::Ahead => Some(
                "This server has committed writes that the primary lacks. Were files of the other members put back? \
                 Copy its directory, if the writes matter. GROUP JOIN drops them and adds it again."
                    .into(),
            ),
            Phase::Member => self.problem_of_member(),
        }
    }

    fn problem_of_new(&self) -> String {
        let formed = self.peers().find(|hello| hello.group.is_some());
        let is_awaited =
            |address: Address| self.known_members().iter().any(|member| member.address == address);
        match formed {
            None => self.first_members().err().unwrap_or("The group is being formed.".into()),
            Some(_) if self.local.is_replica => {
                "The group exists, and this server is an ordinary replica. Send it REPLICAOF NO ONE, and GROUP JOIN.".into()
            }
            Some(_) if self.own_address().is_none() => UNLISTED.into(),
            Some(_) if self.standing() != Standing::Empty => {
                "The group exists, and this server has data of its own. GROUP JOIN drops them.".into()
            }
            Some(_) if self.primary_hello().is_none() => NO_PRIMARY.into(),
            Some(_) if self.wish.is_some() || self.own_address().is_some_and(is_awaited) => "The primary is about to add this server.".into(),
            Some(_) => OUTSIDE.into(),
        }
    }

    fn problem_of_member(&self) -> Option<String> {
        if self.is_removed() {
            return Some(
                if self.state.has_log { OUTSIDE } else { "The primary is about to add this server." }.into(),
            );
        }
        if self.is_misplaced() {
            return Some(
                "This server has the directory of another group. Stop it, and empty the directory.".into(),
            );
        }
        if !self.is_unique {
            return Some(self.problem_of_address());
        }
        match self.raft()?.primary() {
            Some(_) if !self.state.has_log => Some("This server is copying the group's data.".into()),
            Some(primary) if self.is_without_data(primary) => Some(format!(
                "{} is elected, and has no data. The group serves when a member with data has its log. {}",
                self.name_of(primary),
                self.absent().join(" ")
            )),
            Some(_) => None,
            None if !self.state.has_log && self.primary_hello().is_none() => Some(NO_PRIMARY.into()),
            None if !self.state.has_log => Some("The primary is about to add this server.".into()),
            None if self.membership().has_majority(|voter| self.is_up(voter)) => {
                Some("An election is under way.".into())
            }
            None => Some(format!(
                "No majority of the voters answers. {} If they are gone for good, see GROUP FORCE.",
                self.absent().join(" ")
            )),
        }
    }

    /// After a start, a member dials its own address to learn that its directory is no copy.
    fn problem_of_address(&self) -> String {
        let (members, name) = (self.membership(), self.name_of(self.disk()));
        let own = members.get(self.disk()).map(|member| &member.address);
        let has_failed =
            own.and_then(|it| self.links.destinations.get(it)).is_some_and(|it| it.failure.is_some());
        let is_other = own.and_then(|it| self.links.hello_at(it)).is_some_and(|hello| hello.run != self.run);
        if !has_failed && !is_other {
            return format!("This server is checking that {name} leads to it.");
        }
        format!(
            "This directory is that of {name}, which does not lead to this server. {}",
            self.absent().join(" ")
        )
    }

    /// A sentence for each member that cannot vote.
    fn absent(&self) -> Vec<String> {
        let members = self.membership();
        let addresses: BTreeSet<&Address> = match members.iter().next() {
            Some(_) => {
                members.iter().filter(|member| !self.is_up(member.disk)).map(|it| &it.address).collect()
            }
            None => {
                self.settings.list.iter().filter(|address| self.links.hello_at(address).is_none()).collect()
            }
        };
        addresses.into_iter().map(|address| self.absence_of(address)).collect()
    }

    fn absence_of(&self, address: &Address) -> String {
        let Some(hello) = self.links.hello_at(address) else { return self.silence_of(address) };
        let why = match hello.group {
            Some(id) if Some(id) == self.predecessor => "was left out by GROUP FORCE. Send it GROUP JOIN",
            Some(id) if Some(id) != self.id() => "has the directory of another group. Empty that directory",
            _ if hello.standing == Standing::Damaged => "cannot use its files",
            _ if hello.standing == Standing::WithData => "has a new disk with data. Send it GROUP JOIN",
            _ => "has a new disk, which has no vote yet",
        };
        format!("{address} {why}.")
    }

    pub(super) fn silence_of(&self, address: &Address) -> String {
        let why = self.links.destinations.get(address).and_then(|destination| destination.failure.as_deref());
        let why = why.unwrap_or("no answer yet").trim_end_matches('.');
        if why.contains("unknown command") {
            return format!("{address} has no parameter 'group'.");
        }
        let is_login = ["NOAUTH", "WRONGPASS", "NOPERM"].iter().any(|code| why.contains(code));
        let advice = if is_login { " See masterauth and masteruser." } else { "" };
        format!("{address} is not reached: {why}.{advice}")
    }

    /// What does not keep the group from serving, but should be changed.
    fn warnings(&self) -> Vec<String> {
        let members = self.known_members();
        let voters = if self.is_bound() { members.voters().count() } else { self.settings.list.len() };
        let few = (1..3).contains(&voters).then(|| {
            format!("With {voters} voter(s), any failure stops the group. It takes three to survive one.")
        });
        let with_data = members.voters().filter(|voter| !self.is_without_data(*voter)).count();
        let few =
            few.or((voters > 0 && with_data < 2 && self.is_bound() && self.raft.is_some()).then(|| {
                format!(
                    "{with_data} voter(s) have the data. It takes two to survive a failure. See group-role."
                )
            }));
        let addresses = members.iter().map(|member| member.address.clone()).collect();
        let differs = members.iter().next().is_some() && self.settings.list != addresses;
        let list = differs.then(|| {
            format!("The parameter 'group' differs from the members, which are {}.", joined(&addresses))
        });
        let absent = if self.timers.seen.primary.is_some() { self.absent() } else { Vec::new() };
        let leaves = (self.wish == Some(Wish::Leave))
            .then(|| "This server leaves as soon as the other members can serve without it.".to_owned());
        few.into_iter().chain(list).chain(absent).chain(leaves).collect()
    }

    /// The log names a problem when it has lasted, since most end within moments.
    pub(super) fn report_problem(&mut self, now: Monotonic) {
        let problem =
            self.problem().or_else(|| Some(self.warnings().join(" ")).filter(|text| !text.is_empty()));
        match (&mut self.problem, problem) {
            (Some((known, since, is_logged)), Some(problem)) if *known == problem => {
                if now - *since >= self.settings.timeout && !std::mem::replace(is_logged, true) {
                    warn!("Group {}: {problem}", self.settings.name);
                }
            }
            (known, problem) => *known = problem.map(|problem| (problem, now, false)),
        }
    }

    /// The reply to GROUP INFO.
    pub fn info(&self) -> String {
        let log = self.raft().map(Raft::log);
        let fields = [
            ("name", Some(self.settings.name.clone())),
            ("state", Some(self.state_word().to_owned())),
            ("role", Some(if self.settings.keeps_only_log { "log" } else { "data" }.to_owned())),
            ("problem", self.problem().map(|text| text.trim_end().to_owned())),
            ("warning", Some(self.warnings().join(" ")).filter(|text| !text.is_empty())),
            ("primary", self.primary_address().map(|address| address.to_string())),
            ("id", self.id().map(|id| id.to_string())),
            ("disk", Some(self.disk().to_string())),
            ("epoch", Some(self.state.ballot.epoch.to_string())),
            ("log_base_offset", log.map(|log| log.base().to_string())),
            ("log_end_offset", log.map(|log| log.end().offset.to_string())),
            ("commit_offset", self.raft().map(|raft| raft.commit().to_string())),
            ("applied_offset", self.local.applied.map(|offset| offset.to_string())),
        ];
        let mut text = String::new();
        // Writing to a string cannot fail.
        for (name, value) in fields {
            let _ = value.map(|value| write!(text, "group_{name}:{value}\r\n"));
        }
        for (number, member) in self.known_members().iter().enumerate() {
            let _ = write!(text, "member{number}:{}\r\n", self.member_line(member));
        }
        text
    }

    fn member_line(&self, Member { disk, address, is_voter }: &Member) -> String {
        let (vote, link) =
            (if *is_voter { "yes" } else { "no" }, if self.is_up(*disk) { "up" } else { "down" });
        let progress = self.follower(*disk).map(|follower| {
            let fetches = if follower.supply == Supply::Fetching { "yes" } else { "no" };
            format!(",offset={},copying={fetches}", follower.acknowledged)
        });
        let data = if self.is_without_data(*disk) { ",data=no" } else { "" };
        format!(
            "address={address},disk={disk},voter={vote},link={link}{}{data}",
            progress.unwrap_or_default()
        )
    }
}

const OUTSIDE: &str = "This server is no member of the group. GROUP JOIN adds it.";
const NO_PRIMARY: &str =
    "The group exists, and has no primary that could add this server. See GROUP INFO at its members.";
