//! How a proxy finds the primary: it asks all members with PROXY WATCH, and follows the highest epoch.
//!
//! It gets only the reports of the proxy's [deployment](super::Tie). No promise rests on the choice among these. A deposed
//! primary cannot confirm a reply, so it can only delay requests.

use std::collections::{BTreeMap, BTreeSet};

use super::slots::Shard;
use crate::group::{Address, Epoch};

/// More members than any group has. A report cannot make a proxy open connections without end.
const MEMBERS_MAX: usize = 64;
const UNKNOWN: &str = "-";
const BEFORE_IDENTITY: &str = " | ";

/// The primary of a group in one epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Primary {
    /// The ID of the group. GROUP FORCE and a restore make a new one.
    pub group: String,
    /// The epoch in which it was elected.
    pub epoch: Epoch,
    /// Its data port.
    pub address: Address,
}

/// What a member belongs to, whether or not it knows a primary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// The name in its parameter `group`.
    pub name: String,
    /// The ID of its group, unless it waits for one.
    pub group: Option<String>,
    /// The ID of the group from which GROUP FORCE has made that.
    pub predecessor: Option<String>,
    /// The ID of its strong cluster.
    pub cluster: Option<String>,
    /// Whether no election can make its group serve: that has been replaced, or waits to become a shard.
    pub is_idle: bool,
}

impl Identity {
    fn text(&self) -> String {
        let ids = [&self.group, &self.predecessor, &self.cluster].map(|id| id.as_deref().unwrap_or(UNKNOWN));
        format!("{} {} {}", self.name, ids.join(" "), self.is_idle)
    }

    /// Further words are left to later versions.
    fn parse(text: &str) -> Option<Identity> {
        let mut words = text.split(' ');
        let name = words.next()?.to_owned();
        let mut id = || words.next().map(|word| (word != UNKNOWN).then(|| word.to_owned()));
        let (group, predecessor, cluster) = (id()?, id()?, id()?);
        Some(Identity { name, group, predecessor, cluster, is_idle: words.next()?.parse().ok()? })
    }
}

/// What a member answers to PROXY WATCH.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// Its shard.
    pub shard: Shard,
    /// Its `group-timeout`.
    pub timeout_ms: u64,
    /// The primary, if it knows one.
    pub primary: Option<Primary>,
    /// The data ports of all members.
    pub members: Vec<Address>,
    /// It is told only to a proxy that asks for it, and by no older version.
    pub identity: Option<Identity>,
}

impl Report {
    pub(super) fn name(&self) -> Option<&str> {
        self.identity.as_ref().map(|it| it.name.as_str())
    }

    /// The ID of the member's group, if the report has it.
    pub fn group(&self) -> Option<&str> {
        let own = self.identity.as_ref().and_then(|it| it.group.as_deref());
        own.or(self.primary.as_ref().map(|it| it.group.as_str()))
    }

    pub(super) fn is_idle(&self) -> bool {
        self.identity.as_ref().is_some_and(|it| it.is_idle)
    }

    /// One line: the shard, the timeout, the group's ID, the epoch, the primary, the members, and the identity.
    pub fn text(&self) -> String {
        let primary = self.primary.as_ref().map(|it| format!("{} {} {}", it.group, it.epoch, it.address));
        let members = String::from_iter(self.members.iter().map(|member| format!(" {member}")));
        let identity =
            self.identity.as_ref().map(|it| format!("{BEFORE_IDENTITY}{}", it.text())).unwrap_or_default();
        format!(
            "{} {} {}{members}{identity}",
            self.shard,
            self.timeout_ms,
            primary.unwrap_or_else(|| [UNKNOWN; 3].join(" "))
        )
    }

    /// `None` if the line is no report.
    pub fn parse(line: &str) -> Option<Report> {
        let (line, identity) = match line.split_once(BEFORE_IDENTITY) {
            Some((line, identity)) => (line, Some(Identity::parse(identity)?)),
            None => (line, None),
        };
        let mut words = line.split(' ');
        let shard = words.next()?.parse().ok()?;
        let timeout_ms = words.next()?.parse().ok().filter(|it| (1..=3_600_000).contains(it))?;
        let primary = match (words.next()?, words.next()?, words.next()?) {
            (UNKNOWN, ..) => None,
            (group, epoch, address) => Some(Primary {
                group: group.to_owned(),
                epoch: epoch.parse().ok()?,
                address: address.parse().ok()?,
            }),
        };
        let members = words.take(MEMBERS_MAX).map(|word| word.parse().ok()).collect::<Option<_>>()?;
        Some(Report { shard, timeout_ms, primary, members, identity })
    }
}

/// The latest report of each member that answers, and the primary that follows from them.
#[derive(Debug, Default)]
pub struct Reports {
    latest: BTreeMap<Address, Report>,
    /// The report that has last named the primary.
    chosen: Option<Report>,
}

impl Reports {
    /// Takes a member's answer, or `None` if it has given none. Returns whether there is another primary now.
    pub fn update(&mut self, member: &Address, report: Option<Report>) -> bool {
        match report {
            Some(report) => self.latest.insert(member.clone(), report),
            None => self.latest.remove(member),
        };
        let Some(best) = self.best().cloned() else { return false };
        let before = self.chosen.replace(best).and_then(|report| report.primary);
        before.as_ref() != self.primary()
    }

    /// A member belongs to an old copy of its shard. That has elections of its own, so its epoch says nothing about the
    /// shard's. Returns whether there is another primary now.
    pub fn on_superseded(&mut self, member: &Address) -> bool {
        let names_it = |report: &Report| report.primary.as_ref().is_some_and(|it| it.address == *member);
        self.latest.retain(|_, report| !names_it(report));
        let was_chosen = self.chosen.take_if(|report| names_it(report)).is_some();
        self.update(member, None) || was_chosen
    }

    /// A group that succeeds the present one counts only while no member names a primary of that.
    fn best(&self) -> Option<&Report> {
        let rank = |report: &Report| {
            let (named, present) = (report.primary.as_ref()?, self.primary());
            let is_same = present.is_some_and(|present| present.group == named.group);
            let is_old = is_same && present.is_some_and(|present| named.epoch < present.epoch);
            (!is_old).then_some((is_same, named.epoch))
        };
        self.latest.values().filter(|report| rank(report).is_some()).max_by_key(|report| rank(report))
    }

    /// The latest primary that is known. It may have failed since.
    pub fn primary(&self) -> Option<&Primary> {
        self.chosen.as_ref()?.primary.as_ref()
    }

    /// Whether every member that answers names that primary, and the primary itself answers.
    pub fn are_unanimous(&self) -> bool {
        let Some(primary) = self.primary() else { return false };
        let named = |report: &Report| report.primary.as_ref() == Some(primary);
        self.latest.contains_key(&primary.address) && self.latest.values().all(named)
    }

    /// Whether no member answers.
    pub fn is_empty(&self) -> bool {
        self.latest.is_empty()
    }

    /// The `group-timeout` of the members, once one has answered.
    pub fn timeout_ms(&self) -> Option<u64> {
        self.chosen.iter().chain(self.latest.values()).next().map(|report| report.timeout_ms)
    }

    /// The members of the latest primary's group, or those that any member names while none is known.
    pub fn members(&self) -> BTreeSet<&Address> {
        let others = self.latest.values().filter(|_| self.chosen.is_none());
        let named = self.chosen.iter().chain(others).flat_map(|report| &report.members);
        named.take(MEMBERS_MAX).chain(self.primary().map(|primary| &primary.address)).collect()
    }
}
