//! What a WAIT or WAITAOF waits for.

use seawall_ha::replication::Copies;

/// How many acknowledgements a WAIT or WAITAOF needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Goal {
    /// The number of replicas that must have the client's last write.
    pub replicas: usize,
    /// Whether they must have it in memory or on disk.
    pub copies: Copies,
    /// Whether it must also be on this node's own disk.
    pub local: bool,
}

impl Goal {
    /// Whether the goal is reached.
    pub(super) fn is_reached(self, found: Found) -> bool {
        found.replicas >= self.replicas && (found.local || !self.local)
    }
}

/// How far a client's last write has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Found {
    /// The number of replicas that have it.
    pub replicas: usize,
    /// It is on this node's own disk.
    pub local: bool,
}
