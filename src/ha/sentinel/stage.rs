//! The state of a failover in progress: its stage, and what an operator has requested.

use seawall_base::time::Monotonic;

use super::link::ServerId;
use super::saves::Change;

/// A failover that this sentinel does or wants to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failover {
    /// Its epoch.
    pub epoch: u64,
    /// The change that saves this epoch.
    pub change: Change,
    /// What is being done.
    pub stage: Stage,
    /// When that has begun.
    pub since: Monotonic,
    /// What an operator has requested. `None` if the primary has failed.
    pub request: Option<Request>,
    /// The old primary, until it has been told to follow the new one. Only if an operator has replaced it.
    pub replaced: Option<ServerId>,
}

/// A failover that an operator requests with SENTINEL FAILOVER.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// Promote the best replica. Writes are lost only if the primary cannot prevent it.
    Best,
    /// Promote the best replica if a majority of sentinels agrees and no write is lost.
    Coordinated,
    /// Promote this replica, whatever it lacks.
    Given(ServerId),
}

/// The stages of a failover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// Votes are collected.
    Election {
        /// Whether the other sentinels have been asked for their votes.
        is_asked: bool,
    },
    /// Replicas are asked for their offsets, and one is chosen.
    Selection,
    /// The primary hands its role over to this replica.
    Handover {
        /// The replica.
        to: ServerId,
    },
    /// The primary does not hand its role over. It delays writes until this replica has received all earlier
    /// ones.
    CatchingUp {
        /// The replica.
        to: ServerId,
    },
    /// This replica is being promoted.
    Promotion {
        /// The replica.
        to: ServerId,
        /// Whether it has been told.
        is_told: bool,
    },
    /// The other replicas are told to follow the new primary.
    Reconfiguring,
}

impl Stage {
    /// The replica that is about to become the primary, from its selection until it is.
    pub(super) fn chosen(self) -> Option<ServerId> {
        match self {
            Stage::Handover { to } | Stage::CatchingUp { to } | Stage::Promotion { to, .. } => Some(to),
            Stage::Election { .. } | Stage::Selection | Stage::Reconfiguring => None,
        }
    }

    /// Whether a failover may go from this stage to the next. It never changes its choice of a replica.
    pub(super) fn leads_to(self, next: Stage) -> bool {
        use Stage::{CatchingUp, Election, Handover, Promotion, Reconfiguring, Selection};
        match (self, next) {
            (Election { is_asked: false }, Election { is_asked: true })
            | (Election { is_asked: true }, Selection)
            | (Selection, Selection | Handover { .. } | Promotion { is_told: false, .. })
            | (Handover { .. } | Promotion { is_told: true, .. }, Reconfiguring) => true,
            (Handover { .. }, CatchingUp { .. })
            | (Handover { .. } | CatchingUp { .. }, Promotion { is_told: false, .. })
            | (Promotion { is_told: false, .. }, Promotion { is_told: true, .. }) => {
                self.chosen() == next.chosen()
            }
            _ => false,
        }
    }
}
