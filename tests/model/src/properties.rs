//! What must never happen, and what a configuration must reach.

/// A broken promise.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Violation {
    TwoPrimaries,
    PositionsDiffer,
    CommitChanged,
    PrimaryLacksCommit,
    CommitNotDurable,
    UncommittedOutput,
    StaleRead,
    Stop,
    Panic,
}

impl Violation {
    pub fn text(self) -> &'static str {
        match self {
            Violation::TwoPrimaries => "an epoch has a second primary",
            Violation::PositionsDiffer => "two logs have different bytes before equal positions",
            Violation::CommitChanged => "different bytes are committed at one offset",
            Violation::PrimaryLacksCommit => "a later primary lacks a committed entry",
            Violation::CommitNotDurable => "a committed entry is not on the disks of a majority",
            Violation::UncommittedOutput => "a confirmed round shows an entry that is not committed",
            Violation::StaleRead => "a stale read is answered",
            Violation::Stop => "a member stops",
            Violation::Panic => "an assertion fails",
        }
    }
}

/// Something that a configuration must reach. Otherwise its bounds are too tight to test what it is there for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Goal {
    /// A primary that was elected after the start commits an entry.
    NewPrimaryCommits,
    /// Two members act as primaries, of different epochs.
    DeposedPrimary,
    ChangeCommitted,
    /// A member is elected while another one has other voters in its log.
    ElectionDuringChange,
    Reply,
    StaleReadWaits,
    Truncation,
    Installation,
    EntriesFromFile,
    Takeover,
    /// The answer `Outdated` raises an epoch.
    Outdated,
    RestartLosesBallot,
    RestartLosesEntry,
    RestartInFileChange,
    RestartRaisesBallot,
}

/// A set of goals.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Goals(u16);

impl Goals {
    pub fn add(&mut self, goal: Goal, is_reached: bool) {
        self.0 |= u16::from(is_reached) << goal as u16;
    }

    pub fn has(self, goal: Goal) -> bool {
        self.0 & 1 << goal as u16 != 0
    }

    pub fn among(self, wanted: &[Goal]) -> Goals {
        Goals(wanted.iter().fold(0, |bits, goal| bits | self.0 & 1 << *goal as u16))
    }

    pub fn union(self, other: Goals) -> Goals {
        Goals(self.0 | other.0)
    }
}
