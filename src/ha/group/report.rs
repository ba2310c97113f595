//! What a server tells operators about its group.

use std::collections::BTreeSet;
use std::fmt::Write;

use seawall_base::time::Monotonic;
use tracing::warn;

use super::address::Address;
use super::forming::UNLISTED;
use super::hello::Standing;
use super::membership::Member;
use super::obstacles::Obstacle;
use super::raft::{Raft, Supply};
use super::saved::STATE_FILE;
use super::state::{Group, Phase};

impl Group {
    /// One word for what this server is in its group.
    pub fn state_word(&self) -> &'static str {
        match (&self.phase, self.raft().and_then(Raft::primary)) {
            (Phase::Starting, _) => "loading",
            (Phase::New | Phase::Founding | Phase::Forcing, _) => "forming",
            _ if self.is_replaced() || self.claimed_by.is_some() => "replaced",
            (Phase::Damaged { .. }, _) => "damaged",
            _ if self.shortfall.is_some() => "damaged",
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
            _ if self.claimed_by.is_some() => Some(CLAIMED.into()),
            _ if self.is_replaced() => Some(self.problem_of_replaced()),
            Phase::Damaged { why, .. } => Some(problem_of_damage(why)),
            Phase::Ahead => Some(
                "This server has committed writes that the primary lacks. Were files of the other members put back? \
                 Copy its directory, if the writes matter. GROUP JOIN drops them and adds it again."
                    .into(),
            ),
            Phase::Member => self.shortfall.as_deref().map(problem_of_damage).or_else(|| self.problem_of_member()),
        }
    }

    fn problem_of_replaced(&self) -> String {
        let ends =
            self.raft().map(|raft| raft.log().end().offset).zip(self.successor().and_then(|it| it.forced_at));
        let later = ends.filter(|(own, forced)| own > forced).map(|(own, forced)| {
            format!(" This server has {} bytes of later writes, which that group lacks.", own - forced)
        });
        format!(
            "GROUP FORCE has continued the group without this server.{} GROUP JOIN drops its data and adds it again. \
             If that was a mistake, stop the forced server, and send GROUP RESUME to the others.",
            later.unwrap_or_default()
        )
    }

    fn problem_of_new(&self) -> String {
        let formed = self.peers().find(|hello| hello.group.is_some());
        let is_awaited =
            |address: Address| self.known_members().iter().any(|member| member.address == address);
        if let Some(name) = formed.and_then(|member| self.hello()?.lacked_module(&member.parameters)) {
            return format!("The group has the module {name}, and does not admit a server that lacks it.");
        }
        match formed {
            None => self.first_members().err().unwrap_or("The group is being formed.".into()),
            Some(_) if self.local.is_replica => {
                "The group exists, and this server is an ordinary replica. Send it REPLICAOF NO ONE, and GROUP JOIN.".into()
            }
            Some(_) if self.own_address().is_none() => UNLISTED.into(),
            Some(_) if self.standing() != Standing::Empty => {
                "The group exists, and this server has data of its own. GROUP JOIN drops them.".into()
            }
            Some(hello) if hello.predecessor.is_some() && !self.peers().any(|it| self.may_join(it)) => format!(
                "A group made by GROUP FORCE calls from outside the parameter 'group'. If it is no copy, send GROUP JOIN. {}",
                self.absent().join(" ")
            ),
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
        if self.is_unconfirmed_copy() {
            return Some(format!("{} {}", super::put_back::UNCONFIRMED, self.absent().join(" ")));
        }
        match self.raft()?.primary() {
            Some(_) if !self.state.has_log => Some("This server is copying the group's data.".into()),
            Some(primary) if self.is_without_data(primary) => Some(format!(
                "{} is elected, and has no data. The group serves when a member with data has its log. {}",
                self.name_of(primary),
                self.absent().join(" ")
            )),
            Some(_) => self.is_stalled().then(|| self.problem_of_disks()),
            None if !self.state.has_log && self.primary_hello().is_none() => Some(NO_PRIMARY.into()),
            None if !self.state.has_log => Some("The primary is about to add this server.".into()),
            None if self.majority_needs(Obstacle::SlowDisk) => Some(self.problem_of_disks()),
            None if self.undeposed_primary_hello().is_some() => {
                Some("The primary has not reached this server yet.".into())
            }
            None if self.membership().has_majority(|voter| self.is_up(voter)) => {
                Some("An election is under way.".into())
            }
            None => Some(format!(
                "No majority of the voters answers. {} If they are gone for good, see GROUP FORCE.",
                self.absent().join(" ")
            )),
        }
    }

    fn problem_of_disks(&self) -> String {
        format!("Nothing can be committed. {}", [self.obstacle_sentences(), self.absent()].concat().join(" "))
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
    pub(super) fn absent(&self) -> Vec<String> {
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
            Some(_) if hello.predecessor == self.id() => {
                "has left by GROUP FORCE. Stop it, and empty its directory"
            }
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
        if why.contains("DENIED") {
            return format!(
                "{address} replies DENIED: it is in protected mode. Give all members requirepass and masterauth."
            );
        }
        let is_login = ["NOAUTH", "WRONGPASS", "NOPERM"].iter().any(|code| why.contains(code));
        let advice = if is_login { " See masterauth and masteruser." } else { "" };
        format!("{address} is not reached: {why}.{advice}")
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
            ("comparisons", self.local.is_serving.then(|| self.comparing.walks.to_string())),
            ("repairs", Some(self.repair.count.to_string())),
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
        let obstacles = self.obstacles_of(*disk).with(Obstacle::NoData, false);
        let obstacles = obstacles.worst().map(|_| format!(",obstacles={obstacles}")).unwrap_or_default();
        format!(
            "address={address},disk={disk},voter={vote},link={link}{}{data}{obstacles}",
            progress.unwrap_or_default()
        )
    }
}

fn problem_of_damage(why: &str) -> String {
    format!(
        "This server cannot use its files: {why}. It copies the group's data as soon as the other members have a primary."
    )
}

const CLAIMED: &str = "This server has formed a group by itself, and another group of this name has a member at its \
    address. GROUP JOIN drops its data and adds it there. Or stop that group, and restart this server.";
const OUTSIDE: &str = "This server is no member of the group. GROUP JOIN adds it.";
const NO_PRIMARY: &str =
    "The group exists, and has no primary that could add this server. See GROUP INFO at its members.";
