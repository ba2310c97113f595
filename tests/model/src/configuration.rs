//! The start and the bounds of one search.

use std::fmt;

use seawall_ha::group::{Address, Base, DiskId, Member, Membership, Position};

use crate::events::Event;
use crate::properties::Goal;

/// A member. Its index is its disk ID.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Name {
    A,
    B,
    C,
    D,
}

impl Name {
    pub const ALL: [Name; 4] = [Name::A, Name::B, Name::C, Name::D];

    pub fn of(disk: DiskId) -> Name {
        Name::ALL[disk.0 as usize]
    }

    pub fn disk(self) -> DiskId {
        DiskId(self as u64)
    }

    fn member(self, is_voter: bool) -> Member {
        Member { disk: self.disk(), address: Address { host: "m".into(), port: 1 + self as u16 }, is_voter }
    }
}

/// A change of the membership.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Change {
    AddLearner(Name),
    AddVoter(Name),
    Remove(Name),
}

impl Change {
    pub fn apply(self, membership: &Membership) -> Membership {
        match self {
            Change::AddLearner(name) => membership.with(name.member(false)),
            Change::AddVoter(name) => membership.with(name.member(true)),
            Change::Remove(name) => membership.without(name.disk()),
        }
    }
}

/// One line of the script that leads to the start state.
#[derive(Clone, Copy, Debug)]
pub enum Line {
    Do(Name, Event),
    /// These members exchange messages and finish their work on files. All other messages are lost.
    Exchange(&'static [Name]),
    /// All members exchange the messages of an election. The entries of its winner are lost.
    ExchangeVotes,
}

/// How often each event may still happen, at all members together. Heartbeats have no bound.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Budget {
    /// Candidacies, won or not. Each begins at most one epoch.
    pub elections: u8,
    pub writes: u8,
    pub reads: u8,
    pub restarts: u8,
    pub changes: u8,
    pub compactions: u8,
    /// A handover may begin one more epoch.
    pub handovers: u8,
    /// The inputs `Lost`, `Disconnected` and `Receiving`, apart from those that begin a candidacy.
    pub timeouts: u8,
}

impl Budget {
    pub const NONE: Budget = Budget {
        elections: 0,
        writes: 0,
        reads: 0,
        restarts: 0,
        changes: 0,
        compactions: 0,
        handovers: 0,
        timeouts: 0,
    };
}

/// A detail that multiplies the states, so that a configuration has to ask for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Detail {
    /// Saving a ballot is a step of its own.
    SlowBallots,
    /// Syncing an entry, truncating and installing are steps of their own.
    SlowLogs,
    /// `Flush` is a step of its own. Otherwise it follows each input.
    Batches,
    /// Pre-votes are asked for. Otherwise every candidate gets them at once, which allows more elections.
    PreVotes,
    /// A request from an earlier epoch is delivered, and answered with `Outdated`. Otherwise it is lost.
    Outdated,
    /// A message that was delivered can be delivered again.
    Repeats,
}

/// A start state, and bounds for what happens after it.
#[derive(Clone, Copy, Debug)]
pub struct Configuration {
    /// Its name on the command line.
    pub name: &'static str,
    pub(crate) voters: &'static [Name],
    pub(crate) learners: &'static [Name],
    pub(crate) script: &'static [&'static [Line]],
    pub(crate) budget: Budget,
    /// If more messages are in flight, each choice of those to lose is explored.
    pub(crate) in_flight: usize,
    pub(crate) details: &'static [Detail],
    /// The changes that a primary can choose from.
    pub(crate) changes: &'static [Change],
    pub(crate) goals: &'static [Goal],
}

impl Configuration {
    pub(crate) fn has(&self, detail: Detail) -> bool {
        self.details.contains(&detail)
    }

    /// Where the logs of the founders begin. Offset 0 is the end of a member without a log.
    pub(crate) fn founding(&self) -> Base {
        let voters = self.voters.iter().map(|name| name.member(true));
        let membership = voters.chain(self.learners.iter().map(|name| name.member(false))).collect();
        Base { position: Position { epoch: 0, offset: 1 }, membership }
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts = [
            ("elections", self.elections),
            ("writes", self.writes),
            ("reads", self.reads),
            ("restarts", self.restarts),
            ("changes", self.changes),
            ("compactions", self.compactions),
            ("handovers", self.handovers),
            ("timeouts", self.timeouts),
        ];
        counts
            .iter()
            .filter(|(_, count)| *count > 0)
            .try_for_each(|(what, count)| write!(f, "{what} {count}, "))
    }
}

impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.name)?;
        writeln!(
            f,
            "  members: voters {:?}, learners {:?}, changes {:?}",
            self.voters, self.learners, self.changes
        )?;
        writeln!(f, "  start:   {:?}", self.script.concat())?;
        writeln!(f, "  bounds:  {}messages in flight {}", self.budget, self.in_flight)?;
        write!(f, "  details: {:?}", self.details)
    }
}
