//! What the engine keeps about migrations over the bus, beside their records and their list.

use std::collections::{BTreeMap, BTreeSet};

use seawall_base::time::Monotonic;
use seawall_ha::cluster::NodeId;

use crate::roles::slot_jobs::SlotJob;

/// The state of the jobs that have a connection, and switches for tests.
#[derive(Debug, Default)]
pub struct HandoffState {
    /// The imports that sources have asked for, by the ID of the session, until the node takes the connection.
    pub offers: BTreeMap<u64, SlotJob>,
    /// The IDs of the sessions that have logged in with the internal secret of Redis, until the node takes them.
    pub(super) internal: BTreeSet<u64>,
    /// DEBUG SLOTMIGRATION PREVENT-PAUSE: a source keeps sending changes.
    pub prevents_pause: bool,
    /// DEBUG SLOTMIGRATION PREVENT-FAILOVER: a target does not claim.
    pub prevents_claim: bool,
    /// The job to which the running export belongs.
    pub(super) exporting: Option<NodeId>,
    /// The last export that has paused writes, and when.
    pub(super) paused: Option<(NodeId, Monotonic)>,
}
