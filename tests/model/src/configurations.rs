//! The named configurations, and which of them finds each injected bug.

use seawall_ha::group::GroupFaults;

use crate::configuration::Change::{AddLearner, AddVoter, Remove};
use crate::configuration::Detail::{Batches, Outdated, PreVotes, Repeats, SlowBallots, SlowLogs};
use crate::configuration::Line::{Do, Exchange, ExchangeVotes};
use crate::configuration::Name::{A, B, C, D};
use crate::configuration::{Budget, Configuration, Line};
use crate::events::Event::{Campaign, Compact, Heartbeat, Restart, Write};
use crate::properties::Goal;

const NONE: Budget = Budget::NONE;

/// A is the primary of epoch 1, and every member knows that its first entry is committed.
const A_IS_PRIMARY: &[Line] =
    &[Do(A, Campaign), Exchange(&[A, B, C, D]), Do(A, Heartbeat), Exchange(&[A, B, C, D])];
/// A has a write on its disk that no other member has.
const A_WRITES_ALONE: &[Line] = &[Do(A, Write(9)), Exchange(&[A])];
/// C lacks a committed write.
const C_LAGS: &[Line] = &[Do(A, Write(8)), Exchange(&[A, B])];
/// A has no entries in memory any more.
const A_RESTARTS: &[Line] = &[Do(A, Restart { keeps_commit: true })];

const THREE: Configuration = Configuration {
    name: "",
    voters: &[A, B, C],
    learners: &[],
    script: &[A_IS_PRIMARY],
    budget: NONE,
    in_flight: 1,
    details: &[],
    changes: &[],
    goals: &[],
};

const VOTES: Configuration = Configuration {
    name: "votes",
    script: &[],
    budget: Budget { elections: 2, restarts: 1, ..NONE },
    details: &[SlowBallots],
    goals: &[Goal::NewPrimaryCommits, Goal::RestartLosesBallot, Goal::RestartRaisesBallot],
    ..THREE
};

const PRE_VOTES: Configuration = Configuration {
    name: "pre-votes",
    budget: Budget { elections: 2, timeouts: 1, ..NONE },
    details: &[PreVotes, Outdated, Repeats],
    goals: &[Goal::NewPrimaryCommits, Goal::Outdated],
    ..THREE
};

const FAILOVER: Configuration = Configuration {
    name: "failover",
    budget: Budget { elections: 2, writes: 1, ..NONE },
    goals: &[Goal::NewPrimaryCommits, Goal::Truncation, Goal::Reply],
    ..THREE
};

const SYNCS: Configuration = Configuration {
    name: "syncs",
    budget: Budget { elections: 1, restarts: 1, ..NONE },
    script: &[A_IS_PRIMARY, A_WRITES_ALONE],
    details: &[SlowLogs],
    goals: &[Goal::NewPrimaryCommits, Goal::RestartLosesEntry, Goal::RestartInFileChange],
    ..THREE
};

const REPEATS: Configuration = Configuration {
    name: "repeats",
    script: &[A_IS_PRIMARY, A_WRITES_ALONE],
    budget: Budget { elections: 1, ..NONE },
    in_flight: 2,
    details: &[Repeats],
    goals: &[Goal::NewPrimaryCommits, Goal::Truncation],
    ..THREE
};

/// The start of figure 3.7 of the dissertation: A and C each have an entry that no other member has.
const EARLIER_EPOCH: Configuration = Configuration {
    name: "earlier-epoch",
    script: &[A_IS_PRIMARY, A_WRITES_ALONE, A_RESTARTS, &[Do(C, Campaign), ExchangeVotes]],
    budget: Budget { elections: 2, ..NONE },
    goals: &[Goal::NewPrimaryCommits, Goal::EntriesFromFile, Goal::Truncation],
    ..THREE
};

const READS: Configuration = Configuration {
    name: "reads",
    budget: Budget { elections: 1, writes: 1, reads: 1, ..NONE },
    details: &[Batches],
    goals: &[Goal::Reply, Goal::DeposedPrimary, Goal::StaleReadWaits],
    ..THREE
};

const REMOVAL: Configuration = Configuration {
    name: "removal",
    budget: Budget { elections: 1, writes: 1, restarts: 1, changes: 1, ..NONE },
    changes: &[Remove(C)],
    goals: &[Goal::ChangeCommitted, Goal::ElectionDuringChange, Goal::NewPrimaryCommits, Goal::Truncation],
    ..THREE
};

const TWO_CHANGES: Configuration = Configuration {
    name: "two-changes",
    budget: Budget { elections: 1, changes: 2, ..NONE },
    changes: &[Remove(A), Remove(B), Remove(C)],
    goals: &[Goal::ChangeCommitted, Goal::ElectionDuringChange],
    ..THREE
};

const PROMOTION: Configuration = Configuration {
    name: "promotion",
    learners: &[D],
    budget: Budget { elections: 1, changes: 1, ..NONE },
    changes: &[AddVoter(D)],
    goals: &[Goal::ChangeCommitted, Goal::ElectionDuringChange],
    ..THREE
};

const LEARNER: Configuration = Configuration {
    name: "learner",
    budget: Budget { changes: 1, restarts: 1, timeouts: 1, ..NONE },
    changes: &[AddLearner(D)],
    goals: &[Goal::ChangeCommitted, Goal::Installation],
    ..THREE
};

const SNAPSHOTS: Configuration = Configuration {
    name: "snapshots",
    script: &[A_IS_PRIMARY, C_LAGS, &[Do(A, Compact)], A_RESTARTS],
    budget: Budget { elections: 1, restarts: 1, compactions: 1, ..NONE },
    details: &[SlowLogs],
    goals: &[Goal::Installation, Goal::RestartInFileChange, Goal::NewPrimaryCommits],
    ..THREE
};

const HANDOVER: Configuration = Configuration {
    name: "handover",
    budget: Budget { writes: 1, handovers: 2, ..NONE },
    details: &[Repeats],
    goals: &[Goal::Takeover, Goal::NewPrimaryCommits, Goal::Reply],
    ..THREE
};

/// The configurations that the tests run.
pub const SMALL: &[Configuration] = &[
    VOTES,
    PRE_VOTES,
    FAILOVER,
    SYNCS,
    REPEATS,
    EARLIER_EPOCH,
    READS,
    REMOVAL,
    TWO_CHANGES,
    PROMOTION,
    LEARNER,
    SNAPSHOTS,
    HANDOVER,
];

/// Larger bounds, to be run by hand.
pub const LARGE: &[Configuration] = &[
    Configuration { name: "disks-large", details: &[SlowBallots, SlowLogs], ..SYNCS },
    Configuration { name: "failover-large", budget: Budget { restarts: 1, ..FAILOVER.budget }, ..FAILOVER },
    Configuration {
        name: "removal-large",
        budget: Budget { elections: 2, writes: 0, ..REMOVAL.budget },
        ..REMOVAL
    },
    Configuration { name: "promotion-large", in_flight: 2, ..PROMOTION },
    Configuration {
        name: "handover-large",
        budget: Budget { handovers: 1, ..HANDOVER.budget },
        in_flight: 2,
        ..HANDOVER
    },
];

/// An injected bug of the core.
pub struct Bug {
    /// Its field in [`GroupFaults`].
    pub name: &'static str,
    /// A configuration in which it breaks a property.
    pub found_by: Configuration,
    inject: fn(&mut GroupFaults),
}

impl Bug {
    /// The switches with only this one set.
    pub fn faults(&self) -> GroupFaults {
        let mut faults = GroupFaults::default();
        (self.inject)(&mut faults);
        faults
    }
}

macro_rules! bug {
    ($name:ident, $found_by:expr) => {
        Bug { name: stringify!($name), found_by: $found_by, inject: |faults| faults.$name = true }
    };
}

/// The injected bugs that are in the core. The others of [`GroupFaults`] are in the server around it.
pub const BUGS: &[Bug] = &[
    bug!(votes_before_save, VOTES),
    bug!(votes_by_length, FAILOVER),
    bug!(acknowledges_before_sync, SYNCS),
    bug!(acknowledges_without_epoch, FAILOVER),
    bug!(learner_counts, LEARNER),
    bug!(commits_earlier_epoch, EARLIER_EPOCH),
    bug!(changes_twice, TWO_CHANGES),
    bug!(truncates_late, REPEATS),
    bug!(reads_without_round, READS),
];
