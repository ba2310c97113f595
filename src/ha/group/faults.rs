//! Injected bugs of groups. Production never sets one.

/// Switches for injected bugs. The model checker and the simulator must find each.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct GroupFaults {
    /// Messages do not wait until the epoch and the vote are on disk.
    pub votes_before_save: bool,
    /// A voter compares only the lengths of logs.
    pub votes_by_length: bool,
    /// A follower acknowledges entries that are not on disk yet.
    pub acknowledges_before_sync: bool,
    /// A primary counts the acknowledgement of a follower whose log has diverged.
    pub acknowledges_without_epoch: bool,
    /// A learner's acknowledgements count as those of a voter that lags.
    pub learner_counts: bool,
    /// Entries of an earlier epoch are committed without one of the primary's own.
    pub commits_earlier_epoch: bool,
    /// A change of the membership does not wait until the one before is committed.
    pub changes_twice: bool,
    /// A follower obeys an order to truncate that was made for an earlier state of its log.
    pub truncates_late: bool,
    /// Output does not wait until a majority has answered.
    pub reads_without_round: bool,
    /// A server that has lost its log keeps its disk ID.
    pub reuses_disk_id: bool,
    /// A follower applies entries that are not committed.
    pub applies_early: bool,
    /// A deposed primary keeps data whose entries were truncated.
    pub keeps_memory: bool,
    /// A rewrite of the AOF comes into force before its position is committed.
    pub uncommitted_base: bool,
    /// A group is formed when a majority of the list is new.
    pub formed_by_majority: bool,
}
