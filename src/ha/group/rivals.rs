//! Other groups of the same name: the *successor* that GROUP FORCE has made, and a *claimant* that lists this address.
//!
//! Hellos are no part of the log, so they stop no majority that serves. They only keep a group that has no primary
//! from electing one beside its successor. That counts only if the successor answers at an address of this group: a
//! copy that was forced elsewhere has replaced nothing.

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use tracing::warn;

use super::hello::Hello;
use super::state::{Group, Phase};

/// Successors.
impl Group {
    fn succeeds(&self, hello: &Hello) -> bool {
        hello.name == self.settings.name && hello.predecessor.is_some() && hello.predecessor == self.id()
    }

    /// A hello of a group that GROUP FORCE has made of this server's.
    pub(super) fn successor(&self) -> Option<&Hello> {
        self.successor_in_place().or_else(|| self.peers().find(|hello| self.succeeds(hello)))
    }

    fn successor_in_place(&self) -> Option<&Hello> {
        // It may have reached this server first.
        let is_awaited =
            |at: &_| self.links.destinations.contains_key(at) && self.links.hello_at(at).is_none();
        let calling = self
            .peers()
            .filter(|hello| self.succeeds(hello) && hello.address.as_ref().is_some_and(is_awaited));
        let all = self
            .links
            .answering()
            .map(|(_, hello)| hello)
            .filter(|hello| self.succeeds(hello))
            .chain(calling);
        all.max_by_key(|hello| hello.forced_at)
    }

    /// Whether its group has a primary, which may not have reached this server.
    #[doc(hidden)]
    pub fn knows_primary(&self) -> bool {
        self.timers.seen.primary.is_some() || self.undeposed_primary_hello().is_some()
    }

    /// The same, also if only another member hears it.
    #[doc(hidden)]
    pub fn hears_of_primary(&self) -> bool {
        let is_own = |hello: &&Hello| self.id().is_none_or(|id| hello.group == Some(id));
        self.knows_primary() || self.peers().filter(is_own).any(|hello| hello.readings.has_primary)
    }

    pub(super) fn check_successor(&mut self, now: Monotonic) {
        if self.faults.stops_for_successor && self.successor().is_some() {
            return self.on_damage("it is replaced".into(), now);
        }
        let (before, id) = (
            (self.state.is_replaced, self.state.outlived),
            self.successor_in_place().and_then(|it| it.group),
        );
        let is_outlived =
            id.is_some() && (id == before.1 || self.fellows().any(|hello| hello.outlived == id));
        let after = match self.knows_primary() || is_outlived {
            true => (false, id.or(before.1)),
            false => (before.0 || id.is_some(), before.1),
        };
        if after != before && !matches!(self.phase, Phase::Starting) {
            sometimes!("group: member learns of GROUP FORCE", after.0);
            sometimes!("group: majority goes on beside its successor", after.1 != before.1);
            (self.state.is_replaced, self.state.outlived) = after;
            self.saves.note();
        }
    }

    /// Whether a successor serves in place of this server's group.
    pub(super) fn is_replaced(&self) -> bool {
        let is_hopeless =
            || !self.knows_primary() && !self.membership().has_majority(|voter| self.is_up(voter));
        self.state.is_replaced || self.successor_in_place().is_some() && is_hopeless()
    }

    /// GROUP RESUME: this member stands for election again, although its group has a successor.
    #[doc(hidden)]
    pub fn resume(&mut self, now: Monotonic) -> Result<(), &'static str> {
        if !self.is_replaced() {
            return Err("ERR This server has not been replaced. See GROUP INFO.");
        }
        warn!("GROUP RESUME: taking part in the group from before GROUP FORCE again.");
        let outlived = self.successor().and_then(|hello| hello.group).or(self.state.outlived);
        (self.state.is_replaced, self.state.outlived, self.timers.tick_at) = (false, outlived, now);
        self.saves.note();
        Ok(())
    }
}

/// Claimants.
impl Group {
    /// The hellos of an unrelated group of the same name that has a member at this server's address.
    pub(super) fn claimants(&self) -> impl Iterator<Item = &Hello> {
        let is_other =
            |it: &&Hello| it.group != self.id() && it.group != self.predecessor && !self.succeeds(it);
        let has_address = |hello: &&Hello| {
            self.own_address().is_some_and(|own| hello.members.iter().any(|it| it.address == own))
        };
        self.peers().filter(is_other).filter(has_address)
    }

    /// Whether its directory is of another group than the one that has a member at its address.
    pub(super) fn is_misplaced(&self) -> bool {
        let is_alone = self.primary_hello().is_none() && self.timers.seen.primary.is_none();
        self.claimants().any(|hello| !self.is_unique || hello.is_primary && is_alone)
    }

    /// A server that has lost its disk may have founded a group of one, while its own group could not reach it. Only
    /// a restart ends the claim, since a partition must not.
    pub(super) fn check_claim(&mut self) {
        let members = self.membership();
        // A directory from another address is misplaced, and no command gives it up.
        let is_from_here = || members.iter().all(|it| Some(&it.address) == self.own_address().as_ref());
        let is_alone =
            members.iter().count() == 1 && self.predecessor.is_none() && (self.is_unique || is_from_here());
        if is_alone && self.claimed_by.is_none() && !self.faults.founds_at_once {
            let has_voter = |hello: &&Hello| {
                hello.members.iter().any(|it| it.is_voter && Some(&it.address) == self.own_address().as_ref())
            };
            let claimant = self.claimants().find(has_voter).and_then(|hello| hello.group);
            sometimes!("group: group of one is claimed", claimant.is_some());
            self.claimed_by = claimant;
        }
    }

    /// Whether this server's data must not be served, because another group or a longer log has the valid ones.
    #[doc(hidden)]
    pub fn is_set_aside(&self) -> bool {
        self.claimed_by.is_some() || self.state.is_replaced || self.shortfall.is_some()
    }
}
