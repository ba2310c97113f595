//! The counters that programs outside this crate cannot name.

use std::collections::BTreeMap;
use std::time::Duration;

use super::requests::{RequestCounts, SlowCalls};

/// The part of [`Stats`](super::Stats) that may change between releases.
#[derive(Clone, Debug, Default)]
pub struct PrivateStats {
    /// The part of `expired_keys` that the expiry cycle has removed.
    pub(crate) expired_keys_active: u64,
    /// The part of `expired_fields` that the expiry cycle has removed.
    pub(crate) expired_fields_active: u64,
    /// The commands of the primary or the AOF that have failed and were skipped, since a module is loaded.
    pub(crate) failed_applied_commands: u64,
    pub(crate) counts: RequestCounts,
    pub(crate) slow: SlowCalls,
    /// By the row in the command table.
    pub(crate) slow_by_command: BTreeMap<usize, SlowCalls>,
    pub(crate) active_defrag_hits: u64,
    pub(crate) active_defrag_misses: u64,
    pub(crate) active_defrag_key_hits: u64,
    /// The length of all passes of active defragmentation that have ended.
    pub(crate) defrag_time: Duration,
    /// The children that were started for snapshots, and how long the last start held up the node.
    pub(crate) forks: u64,
    pub(crate) latest_fork_us: u64,
    /// When `peak_memory_bytes` was sampled, in Unix seconds.
    pub(crate) peak_memory_time: i64,
}
