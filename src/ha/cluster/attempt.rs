//! The states of failovers that are under way.

use std::collections::BTreeSet;

use seawall_base::saves::Change;
use seawall_base::time::Monotonic;

use super::id::NodeId;

/// A replica wants to replace its primary.
#[derive(Debug)]
pub(super) struct Candidacy {
    /// When the next election begins, if no other replica ranks before this one.
    pub starts_at: Monotonic,
    pub lost_elections: u32,
    pub election: Option<Election>,
}

/// The votes of one epoch are being collected.
#[derive(Debug)]
pub(super) struct Election {
    pub epoch: u64,
    /// The change that saves the epoch.
    pub change: Change,
    pub ends_at: Monotonic,
    pub asked_at: Option<Monotonic>,
    /// Whether another candidate has been seen in this epoch or a later one.
    pub is_contested: bool,
    pub votes: BTreeSet<NodeId>,
}

/// A vote that this node has given.
#[derive(Clone, Copy, Debug)]
pub(super) struct Vote {
    pub candidate: NodeId,
    /// The change that saves the vote.
    pub change: Change,
    pub is_sent: bool,
}

/// CLUSTER FAILOVER, at the replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct Request {
    pub since: Monotonic,
    /// The primary's offset after it has paused writes.
    pub final_offset: Option<u64>,
    /// The primary's writes were paused at some moment after this one. `None` with FORCE.
    pub paused_at: Option<Monotonic>,
    /// Whether votes may be asked for.
    pub is_ready: bool,
}

/// CLUSTER FAILOVER, at the primary. Writes wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handover {
    pub to: NodeId,
    pub ends_at: Monotonic,
    /// Whether the replica has been sent the final offset.
    pub is_told: bool,
    /// The replica's epoch when it asked. Its elections have higher ones.
    pub epoch: u64,
}

/// A handover has timed out at the primary. The replica may have been elected all the same, so writes still wait.
#[derive(Clone, Copy, Debug)]
pub(super) struct ExpiredHandover {
    pub handover: Handover,
    /// Since when a majority has confirmed this primary.
    pub confirmed_at: Option<Monotonic>,
    /// The change that saves the epoch with which this primary overrules the election.
    pub change: Option<Change>,
}
