//! Injected bugs of Cluster.

/// Injected bugs of Cluster. Always empty in production; tests set them to verify the checkers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ClusterFaults {
    /// A primary serves without a lease.
    pub ignores_lease: bool,
    /// A vote is sent before it is on disk.
    pub votes_before_save: bool,
    /// A voter does not remember in which epoch it has voted.
    pub votes_twice: bool,
    /// Replicas vote too, and their votes count.
    pub all_nodes_vote: bool,

    /// A primary accepts writes while it hands its role over.
    pub writes_in_handover: bool,
    /// MIGRATE does not notice writes to the keys that it sends.
    pub migrates_unlocked: bool,
    /// Replicas are not told which slots are being moved.
    pub hides_open_slots: bool,
    /// The keys of a lost slot are deleted, but not on the replicas.
    pub drops_keys_alone: bool,
    /// A node that is loading its data answers ASK for the keys of an open slot that it has not loaded yet.
    pub asks_while_loading: bool,
}
