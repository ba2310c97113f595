//! What the state machine needs to know about this node's data.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// The state of this node's data and replication.
#[derive(Clone, Copy, Debug, Default)]
pub struct Local {
    /// The replication offset. `None` if the data match no offset of a replication stream.
    pub offset: Option<u64>,
    /// A digest of the replication ID.
    pub stream: u32,
    /// When bytes last arrived from the primary, if the link to it is up.
    pub linked_at: Option<Monotonic>,
    /// A slot in which it has keys, if it would not give them up for an empty data set. One of its primary, if possible.
    pub keeps_keys_in: Option<u16>,
    /// It refuses the snapshot of a primary that has lost its data.
    pub is_refusing: bool,
    /// Writes are paused for a handover, and none is still running. So the offset is final.
    pub is_quiet: bool,
    /// It answers requests for keys with `LOADING`.
    pub is_loading: bool,
    /// It writes its files for the last time, so they would lack a new replication ID.
    pub is_shutting_down: bool,
    /// How many more clients `maxclients` admits. Each has a file descriptor set aside.
    pub free_clients: usize,
    /// For how long no replica has acknowledged a write.
    pub best_replica_lag: Duration,
    /// For how long some replica has not acknowledged a write.
    pub worst_replica_lag: Duration,
}
