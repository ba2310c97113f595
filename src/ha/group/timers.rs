//! When the core gets which timeout.

use std::collections::BTreeMap;

use seawall_base::time::Monotonic;

use super::heartbeats::Heartbeats;
use super::lag::Lag;
use super::membership::DiskId;
use super::obstacles::Obstacles;
use super::raft::Ballot;

/// The part of the core's state on which timers depend.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Seen {
    pub ballot: Ballot,
    pub primary: Option<DiskId>,
    pub candidacy: Option<bool>,
}

#[derive(Debug, Default)]
pub(super) struct Timers {
    pub seen: Seen,
    /// When the periodic work is due.
    pub tick_at: Monotonic,
    pub hello_at: Monotonic,
    /// When the commit offset may be saved again.
    pub commit_saved_at: Monotonic,
    /// When this member stands for election. `None` while it hears a primary.
    pub campaign_at: Option<Monotonic>,
    /// That time is later because its data are being loaded.
    pub waits_for_load: bool,
    /// The elections that it has begun since it last heard a primary.
    pub candidacies: u32,
    /// Since when it has heard no primary, and which one it heard last.
    pub alone_since: Monotonic,
    pub last_primary: Option<DiskId>,
    /// Until a primary serves again: the one that was lost, when it was last heard, and when it was given up.
    pub outage: Option<(DiskId, Monotonic, Monotonic)>,
    /// When the primary, or each follower, last sent a message.
    pub heard_at: BTreeMap<DiskId, Monotonic>,
    pub heartbeats: Heartbeats,
    /// When the primary was last told that a long message is arriving.
    pub receiving_at: Monotonic,
    /// The obstacles at the last turn. The others learn of a change at once.
    pub obstacles: Obstacles,
    pub observed_at: Monotonic,
    pub started_at: Monotonic,
    /// When it last learnt of another primary.
    pub primary_since: Monotonic,
    /// The last commit offset that a primary has named. The own log may not reach that far.
    pub told_commit: Option<u64>,
    /// When the save of a new ballot has begun, while it runs.
    pub voting_since: Option<Monotonic>,
    /// When its disk was last seen not to be full.
    pub had_room_at: Monotonic,
    /// When slow disks last kept it from committing.
    pub stalled_at: Option<Monotonic>,
    /// The difference of its two clocks when they were last compared with those of the others.
    pub compared_clock_ms: i64,
    pub applying: Lag,
    pub syncing: Lag,
    /// The commit offset at the last tick. A learner that has reached it gets its vote.
    pub earlier_commit: u64,
}
