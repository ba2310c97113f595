//! The engine's part of Cluster: it connects requests, data and replication with the decisions in
//! [`seawall_ha::cluster`].
//!
//! | file | what it does |
//! |---|---|
//! | `gate` | redirects requests |
//! | `observing` | tells the state machine about the data |
//! | `obeying` | makes role, pauses, clients and keys agree with the state machine |
//! | `shard` | what a primary and its replicas do for each other |

pub(super) mod gate;
mod obeying;
mod observing;
mod shard;

use seawall_base::time::Monotonic;
use seawall_ha::replication::Probe;

/// What the engine keeps about the replication within its shard.
#[derive(Debug, Default)]
pub(super) struct Shard {
    /// Measures the lag of the replica that is furthest.
    best: Probe,
    /// Measures the lag of the replica that is furthest behind.
    worst: Probe,
    /// The IDs of the replicas' sessions that have been told of all open slots.
    told: Vec<u64>,
    /// Whether the bus showed the primary as down at the last tick.
    was_primary_down: bool,
    /// Since when this replica has known that it is behind, and how many bytes it had received then.
    behind: Option<(Monotonic, u64)>,
}
