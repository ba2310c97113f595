//! Which change of the membership a primary makes next, and what an operator can ask for.
//!
//! A new member is a learner until it has caught up (§4.2.1). A lost disk is replaced without a command: the new one
//! learns, the old one is removed, and the new one gets its vote.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::{info, warn};

use super::address::Address;
use super::hello::{Hello, Standing, Wish};
use super::membership::{DiskId, Member, Membership};
use super::raft::{Input, Progress, Raft};
use super::state::{Group, Phase};

/// A membership, and what the log says about the change to it.
type Change = (Membership, String);

/// Changes that the primary makes by itself.
impl Group {
    pub(super) fn change_membership(&mut self, now: Monotonic) {
        let Some(raft) = self.raft().filter(|raft| raft.may_change()) else { return };
        let (members, commit) = (self.membership(), raft.commit());
        let changes = [Group::moved, Group::leaving, Group::arriving, Group::caught_up, Group::needless];
        let change =
            changes.iter().filter_map(|find| find(self, &members)).find(|(new, _)| self.is_viable(new));
        self.timers.earlier_commit = commit;
        change.into_iter().for_each(|change| self.change(change, now));
    }

    fn change(&mut self, (membership, what): Change, now: Monotonic) {
        info!("Changing the members of the group: {what}.");
        self.step(Input::Change(membership), now);
        self.timers.tick_at = self.timers.tick_at.min(now + self.settings.timeout / 200);
    }

    /// A change must not leave the group without a majority that answers.
    fn is_viable(&self, new: &Membership) -> bool {
        let is_heard = |voter| {
            voter == self.disk() || self.follower(voter).is_some_and(|it| it.is_heard && it.acknowledged > 0)
        };
        new.is_voter(self.disk()) && new.has_majority(is_heard)
    }

    pub(super) fn follower(&self, disk: DiskId) -> Option<&Progress> {
        self.raft()?.followers().iter().find(|follower| follower.disk == disk)
    }

    /// A slow link may deliver a hello long after its wish was met. So all links to the server must agree.
    fn wishing(&self, wish: Wish) -> impl Iterator<Item = &Hello> {
        let has_it = move |hello: &Hello| hello.wish == Some(wish);
        self.peers()
            .filter(move |hello| has_it(hello) && self.peers().filter(|it| it.disk == hello.disk).all(has_it))
    }

    fn leaving(&self, members: &Membership) -> Option<Change> {
        let is_recent = |hello: &&Hello| hello.epoch == self.state.ballot.epoch;
        let leaving = self.wishing(Wish::Leave).filter(is_recent).filter(|hello| hello.disk != self.disk());
        let member = leaving.filter_map(|hello| members.get(hello.disk)).next()?;
        Some((members.without(member.disk), format!("{} leaves", member.address)))
    }

    /// A server that asks to join, or a new one at a member's address. It takes the place of a learner there.
    fn arriving(&self, members: &Membership) -> Option<Change> {
        let is_listed = |address: &Address| members.iter().any(|member| member.address == *address);
        let replacing = self.links.answering().filter(|(address, _)| is_listed(address));
        let asking = self
            .wishing(Wish::Join)
            .filter_map(|hello| hello.address.as_ref().zip(Some(hello)))
            .filter(|(at, _)| !is_listed(at));
        let (address, hello) = replacing.chain(asking).find(|(_, hello)| self.can_add(hello, members))?;
        let kept = members.iter().filter(|member| member.is_voter || member.address != *address).cloned();
        let learner = Member { disk: hello.disk, address: address.clone(), is_voter: false };
        Some((kept.chain([learner]).collect(), format!("{address} is added as a learner")))
    }

    fn can_add(&self, hello: &Hello, members: &Membership) -> bool {
        let is_ready = match hello.group {
            None => hello.standing == Standing::Empty,
            group => group == self.id() && matches!(hello.standing, Standing::Empty | Standing::Member),
        };
        is_ready
            && hello.name == self.settings.name
            && members.get(hello.disk).is_none()
            && hello.lacked_module(&self.parameters).is_none()
            && !self.would_drop_feed(hello)
    }

    fn caught_up(&self, members: &Membership) -> Option<Change> {
        let wanted = self.timers.earlier_commit.max(self.raft()?.log().last_note_end());
        let has_caught_up =
            |disk| self.follower(disk).is_some_and(|it| it.is_heard && it.acknowledged >= wanted);
        let learner = members.iter().find(|member| !member.is_voter && has_caught_up(member.disk))?;
        let address = &learner.address;
        Some(match members.iter().find(|member| member.is_voter && member.address == *address) {
            Some(old) => (members.without(old.disk), format!("the earlier disk of {address} is removed")),
            None => (
                members.with(Member { is_voter: true, ..learner.clone() }),
                format!("{address} gets its vote"),
            ),
        })
    }

    /// A learner that is gone, while the voter that it was to replace is back. GROUP REMOVE would take both.
    fn needless(&self, members: &Membership) -> Option<Change> {
        let is_gone = |disk| self.links.answering().all(|(_, hello)| hello.disk != disk);
        let has_voter = |address: &Address| {
            members.iter().any(|it| it.is_voter && it.address == *address && self.is_up(it.disk))
        };
        let learner = members.iter().find(|it| !it.is_voter && is_gone(it.disk) && has_voter(&it.address))?;
        let what = format!("the earlier disk of {} is back, so the new one is removed", learner.address);
        Some((members.without(learner.disk), what))
    }

    /// The recorded address follows the disk. A member that is recorded at the new address gets the old one, until it
    /// is found or replaced.
    fn moved(&self, members: &Membership) -> Option<Change> {
        let (member, new) = members.iter().find_map(|member| Some((member, self.new_address_of(member)?)))?;
        let place = |other: &Member| match other {
            _ if other.disk == member.disk => Member { address: new.clone(), ..other.clone() },
            _ if other.address == *new => Member { address: member.address.clone(), ..other.clone() },
            _ => other.clone(),
        };
        sometimes!("group: address follows its disk");
        Some((members.iter().map(place).collect(), format!("{} has moved to {new}", member.address)))
    }

    /// Another address at which a member answers: one that it names as its own, or the list's spelling of the old one.
    /// A name server with old answers shows only the first, and a copy of the disk takes no part.
    pub(super) fn new_address_of(&self, member: &Member) -> Option<&Address> {
        let (list, is_it) =
            (&self.settings.list, |it: &Hello| it.disk == member.disk && it.group == self.id());
        let is_there = self.links.hello_at(&member.address).is_some_and(is_it) || self.faults.keeps_addresses;
        let takes_part = self.follower(member.disk).is_none_or(|it| it.is_heard && it.acknowledged > 0);
        if is_there && list.contains(&member.address) || !takes_part {
            return None;
        }
        let is_new = |at: &Address| *at != member.address && (list.contains(at) || !is_there);
        let mut found = self
            .links
            .answering()
            .filter(|(at, it)| is_new(at) && is_it(it) && it.standing == Standing::Member);
        found.find(|(at, it)| is_there || it.address.as_ref() == Some(at)).map(|(at, _)| at)
    }
}

/// Commands. An error is the reply.
impl Group {
    /// GROUP JOIN: this server is to become a member, and may drop its data for that.
    pub fn join(&mut self, now: Monotonic) -> Result<(), &'static str> {
        match self.phase {
            Phase::New if self.local.is_replica => {
                return Err("ERR This server is a replica. Send REPLICAOF NO ONE first.");
            }
            Phase::Member | Phase::Damaged { .. } | Phase::Ahead
                if self.is_replaced() || self.claimed_by.is_some() =>
            {
                let id = self.claimed_by.or_else(|| self.successor()?.group);
                self.start_again(
                    id.ok_or("ERR No member of the group that has replaced this one answers.")?,
                    now,
                );
            }
            Phase::Member if self.is_misplaced() => {
                return Err(
                    "ERR This server has the directory of another group. Stop it, and empty the directory.",
                );
            }
            Phase::New | Phase::Member | Phase::Damaged { .. } => {}
            Phase::Ahead => self.id().into_iter().for_each(|id| self.start_again(id, now)),
            _ => return Err("TRYAGAIN This server is loading or saving its data."),
        }
        (self.wish, self.timers.tick_at) = (Some(Wish::Join), now);
        Ok(())
    }

    /// GROUP LEAVE: this server is to be removed. A primary has to hand its role over for that.
    pub fn leave(&mut self, now: Monotonic) -> Result<(), &'static str> {
        if !self.membership().voters().any(|voter| voter != self.disk()) {
            return Err("ERR This server is no member of a group with another voter.");
        }
        (self.wish, self.timers.tick_at) = (Some(Wish::Leave), now);
        Ok(())
    }

    /// Begins a round, by which a primary learns which members still run. Returns its number.
    pub fn begin_round(&mut self, now: Monotonic) -> u64 {
        let round = self.raft().map_or(0, Raft::next_round);
        self.confirm(round, now);
        round
    }

    /// Whether each follower that would remain has answered this round, or counts as silent.
    pub fn has_outcome_of(&self, round: u64, removed: &Address) -> bool {
        let members = self.membership();
        let remaining = members.iter().filter(|member| member.address != *removed);
        remaining.filter_map(|member| self.follower(member.disk)).all(|it| it.round >= round || !it.is_heard)
    }

    /// GROUP REMOVE at the primary: removes the voter at an address, with a learner that was to replace it.
    pub fn remove(&mut self, address: &Address, now: Monotonic) -> Result<(), &'static str> {
        let members = self.membership();
        let new: Membership = members.iter().filter(|member| member.address != *address).cloned().collect();
        if new == members {
            return Err("ERR No member has this address. See GROUP INFO.");
        } else if !new.is_voter(self.disk()) {
            return Err("ERR This is the primary's own address. Use GROUP LEAVE.");
        } else if !self.raft().is_some_and(Raft::may_change) || !new.is_one_step_from(&members) {
            return Err("TRYAGAIN Another change of the members, or a failover, is under way.");
        } else if !self.is_viable(&new) {
            return Err("ERR Without this member, no majority of the voters would answer.");
        }
        self.change((new, format!("{address} is removed")), now);
        Ok(())
    }

    /// GROUP FORCE: this member continues alone, with its whole log.
    pub fn force(&mut self, now: Monotonic) -> Result<(), &'static str> {
        let (members, is_changing) = (self.membership(), self.raft().is_none_or(Raft::is_changing_files));
        if !matches!(self.phase, Phase::Member) || is_changing || members.get(self.disk()).is_none() {
            return Err("ERR This server has no log of a group that it could continue. See GROUP INFO.");
        }
        if self.timers.seen.primary.is_some()
            || self.is_misplaced()
            || self.undeposed_primary_hello().is_some()
            || members.has_majority(|it| self.is_up(it))
        {
            return Err("ERR The group has a primary, or enough voters to elect one.");
        }
        if self.state.is_replaced {
            return Err("ERR This server has been replaced. See GROUP INFO.");
        } else if !self.links.have_tried_all() {
            return Err("TRYAGAIN This server has not asked all other members yet.");
        } else if self.member_with_longer_log().is_some() {
            return Err("ERR Another member has a longer log.");
        }
        warn!("GROUP FORCE: continuing alone. Writes that only the other members had are lost.");
        (self.phase, self.timers.tick_at) = (Phase::Forcing, now);
        Ok(())
    }

    /// The address of the member with the longest log, if that is another one, and the group cannot elect it.
    #[doc(hidden)]
    pub fn member_with_longer_log(&self) -> Option<String> {
        let own =
            self.raft().filter(|_| !self.knows_primary() && !self.faults.forces_shorter_log)?.log().end();
        let longest = self.fellows().max_by_key(|hello| hello.readings.end)?;
        let is_stuck = !self.membership().has_majority(|voter| self.is_up(voter));
        (is_stuck && longest.readings.end > Some(own)).then(|| self.name_of(longest.disk))
    }

    /// Whether a member answers, and is able to vote.
    pub(super) fn is_up(&self, disk: DiskId) -> bool {
        let is_able = |it: &Hello| it.disk == disk && it.standing != Standing::Damaged;
        match self.id() {
            _ if disk == self.disk() => !self.doubts_its_log(),
            Some(_) => self.hello_of(disk).is_some_and(is_able),
            None => self.links.answering().any(|(_, hello)| is_able(hello)),
        }
    }
}
