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
    /// A server with an empty disk takes the disk ID of the member at its address.
    pub takes_lost_disk_id: bool,
    /// A follower whose log has diverged drops all that it does not know to be committed.
    pub truncates_to_commit: bool,
    /// A truncation is not synced.
    pub skips_sync_of_truncation: bool,
    /// A follower's snapshot does not wait until the data have reached the position in its header.
    pub snapshot_is_early: bool,
    /// The header of an increment has the members of the base before it.
    pub header_has_old_members: bool,
    /// A new primary serves before an entry of its epoch is committed.
    pub serves_at_once: bool,
    /// Errors do not wait for a round.
    pub errors_pass: bool,
    /// A deposed primary answers requests that wait with an error.
    pub refuses_when_deposed: bool,
    /// A learner stands for election.
    pub learner_stands: bool,
    /// A long message shows that the primary lives only when it is complete.
    pub waits_for_whole_message: bool,
    /// Members do not compare their data.
    pub compares_nothing: bool,
    /// A member that cannot apply the log gets no new base.
    pub repairs_nothing: bool,
    /// A script with flags passes the gate of a follower.
    pub runs_scripts_anywhere: bool,
    /// A member stops when it hears of GROUP FORCE, although its group serves.
    pub stops_for_successor: bool,
    /// A member whose log has lost its end votes all the same.
    pub trusts_cut_log: bool,
    /// A new server founds a group of one, although another group lists it.
    pub founds_at_once: bool,
    /// The recorded address of a member does not follow its disk.
    pub keeps_addresses: bool,
    /// A member whose `maxmemory` is too low serves like any other.
    pub ignores_parameters: bool,
    /// A member whose clock is wrong serves like any other.
    pub ignores_clocks: bool,
    /// GROUP FORCE does not look for a longer log.
    pub forces_shorter_log: bool,
    /// `rdbchecksum no` applies to the base of the log.
    pub skips_checksum: bool,
}
