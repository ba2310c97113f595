//! What a node tells about itself beside INFO: whether it is healthy, which writes are at risk, which failovers it
//! has seen, and spans for traces. No decision about data or roles depends on anything here.
//!
//! | file | what it has |
//! |---|---|
//! | `health` | the answers to health checks |
//! | `sampling` | the periodic work, and the figures that it gives |
//! | `waits` | the reasons for which requests wait, and the waits that are long |
//! | `failovers` | collects failovers from the state machines, and from plain replication |
//! | `overview` | the shards and the long work, for the status page |
//! | `requests`, `work` | the spans of requests, and of long work |
//! | `history`, `spans`, `unconfirmed` | the state of these |

mod failovers;
mod health;
mod history;
mod overview;
mod requests;
mod sampling;
pub mod spans;
mod unconfirmed;
#[doc(hidden)]
pub mod waits;
mod work;

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::{Monotonic, UnixTime};
use seawall_config::Config;
use seawall_ha::cluster::OpenSlot;

pub use history::History;
use history::RoleChange;
use spans::Spans;
use unconfirmed::Unconfirmed;

/// Why writes wait.
pub const DELAYS: [&str; 10] = [
    "pause",
    "failover",
    "shutdown",
    "reload",
    "fence",
    "promotion",
    "election",
    "slow_replica",
    "migration",
    "script",
];

/// What is kept only to be shown.
#[derive(Debug, Default)]
pub struct Observation {
    /// Whether the node has begun to serve clients.
    pub has_started: bool,
    /// How the last link to the primary has ended.
    pub link_end: LinkEnd,
    /// The failovers that it has seen.
    pub history: History,
    /// The spans that wait to be sent.
    pub spans: Spans,
    /// For how long writes have waited, for each of [`DELAYS`].
    pub delayed: [Duration; DELAYS.len()],
    /// Whether this member of a group has had a primary since its start.
    has_been_in_group: bool,
    /// Whether this primary has had a replica, or has been one.
    expects_replicas: bool,
    pub(crate) waits: waits::LongWaits,
    unreplicated: Unconfirmed,
    unsynced: Unconfirmed,
    sampled_at: Option<Monotonic>,
    role_change: Option<RoleChange>,
    /// While traces are on: the slots that are being moved, and since when.
    open_slots: BTreeMap<u16, (OpenSlot, UnixTime)>,
}

impl Observation {
    pub(crate) fn new(config: &Config) -> Observation {
        let mut observation = Observation::default();
        observation.spans.is_on = !config.trace_endpoint().is_empty();
        observation
    }
}

/// How a link to the primary has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum LinkEnd {
    /// In a way that says nothing about the next one, or not at all.
    #[default]
    Passing,
    /// The primary did not answer.
    Unreachable,
    /// The next one will probably end in the same way, until an operator acts.
    Lasting,
}
