//! The engine's part of Cluster: it connects requests, data and replication with the decisions in
//! [`seawall_ha::cluster`].
//!
//! | file | what it does |
//! |---|---|
//! | `gate` | redirects requests |
//! | `observing` | tells the state machine about the data |
//! | `obeying` | makes role, pauses, clients and keys agree with the state machine |
//! | `shard` | what a primary and its replicas do for each other |

pub(crate) mod gate;
mod obeying;
mod observing;
mod shard;

use seawall_base::time::Monotonic;
use seawall_ha::replication::Probe;

/// What the engine keeps about the replication within its shard.
#[derive(Debug, Default)]
pub(crate) struct Shard {
    /// Measures the lag of the replica that is furthest.
    best: Probe,
    /// Measures the lag of the replica that is furthest behind.
    worst: Probe,
    /// The IDs of the replicas' sessions that have been told of all open slots.
    told: Vec<u64>,
    /// Whether the bus showed the primary as down at the last tick.
    was_primary_down: bool,
    behind: Option<Behind>,
}

/// This replica knows that it is behind its primary.
#[derive(Debug)]
struct Behind {
    since: Monotonic,
    /// The number of bytes that it had received then.
    received_bytes: u64,
}
