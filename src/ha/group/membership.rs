//! The members of a group, and what a majority of them is.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use super::address::Address;
use super::fields::{joined, split};

/// Names a member's data directory. A server that has lost what it had written gets a new one, so that its
/// earlier votes and acknowledgements are not counted for it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct DiskId(pub u64);

impl fmt::Display for DiskId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl FromStr for DiskId {
    type Err = ();

    fn from_str(text: &str) -> Result<DiskId, ()> {
        u64::from_str_radix(text, 16).map(DiskId).map_err(drop)
    }
}

/// One member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Member {
    /// What identifies it.
    pub disk: DiskId,
    /// Where it is reached. While a lost disk is being replaced, two members have the same address.
    pub address: Address,
    /// A member without a vote is a *learner*. It gets the log, and counts for no majority.
    pub is_voter: bool,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", if self.is_voter { "voter" } else { "learner" }, self.disk, self.address)
    }
}

impl FromStr for Member {
    type Err = ();

    fn from_str(text: &str) -> Result<Member, ()> {
        let (kind, rest) = text.split_once('/').ok_or(())?;
        let (disk, address) = rest.split_once('/').ok_or(())?;
        Ok(Member { disk: disk.parse()?, address: address.parse().map_err(drop)?, is_voter: kind == "voter" })
    }
}

/// All members at one position of the log. Cheap to clone.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Membership(Arc<[Member]>);

impl Membership {
    /// Voters and learners.
    pub fn iter(&self) -> impl Iterator<Item = &Member> + Clone {
        self.0.iter()
    }

    /// The disks of the voters.
    pub fn voters(&self) -> impl Iterator<Item = DiskId> + Clone {
        self.iter().filter(|member| member.is_voter).map(|member| member.disk)
    }

    /// The member with this disk.
    pub fn get(&self, disk: DiskId) -> Option<&Member> {
        self.iter().find(|member| member.disk == disk)
    }

    /// Whether this disk has a vote.
    pub fn is_voter(&self, disk: DiskId) -> bool {
        self.voters().any(|voter| voter == disk)
    }

    /// Whether more than half of the voters meet the condition.
    pub fn has_majority(&self, meets: impl Fn(DiskId) -> bool) -> bool {
        2 * self.voters().filter(|voter| meets(*voter)).count() > self.voters().count()
    }

    /// The highest value that a majority of the voters has reached.
    pub fn reached_by_majority(&self, value: impl Fn(DiskId) -> u64) -> u64 {
        let is_reached = |wanted: &u64| self.has_majority(|voter| value(voter) >= *wanted);
        self.voters().map(&value).filter(is_reached).max().unwrap_or(0)
    }

    /// Whether at most one voter was added or removed. Then any two majorities have a voter in common (§4.1).
    pub fn is_one_step_from(&self, other: &Membership) -> bool {
        let lacking =
            |one: &Membership, other: &Membership| one.voters().filter(|it| !other.is_voter(*it)).count();
        lacking(self, other) + lacking(other, self) <= 1
    }

    /// With this member in place of the one that has its disk, or added.
    pub fn with(&self, new: Member) -> Membership {
        let mut all = self.0.to_vec();
        match all.iter_mut().find(|member| member.disk == new.disk) {
            Some(member) => *member = new,
            None => all.push(new),
        }
        all.into_iter().collect()
    }

    /// Without the member that has this disk.
    pub fn without(&self, disk: DiskId) -> Membership {
        self.iter().filter(|member| member.disk != disk).cloned().collect()
    }
}

impl FromIterator<Member> for Membership {
    fn from_iter<I: IntoIterator<Item = Member>>(members: I) -> Membership {
        Membership(members.into_iter().collect())
    }
}

impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(self.iter()))
    }
}

impl FromStr for Membership {
    type Err = ();

    fn from_str(text: &str) -> Result<Membership, ()> {
        split(text)
    }
}
