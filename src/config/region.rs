//! What an active-active region excludes, and the size of its backlog.

use super::error::SetError;
use super::region_settings::REGION_PEER;
use super::store::Config;

/// The default of `repl-backlog-size` suits replicas nearby. A region takes more.
const DEFAULT_BACKLOG_BYTES: u64 = 1 << 20;
const REGION_BACKLOG_BYTES: u64 = 64 << 20;

/// A parameter, the value that a region cannot have, and whether it has it.
type Exclusion = (&'static str, &'static str, fn(&Config) -> bool);

const EXCLUSIONS: [Exclusion; 8] = [
    ("cluster-enabled", "yes", |it| it.cluster.enabled),
    ("enable-flex", "yes", |it| it.flex().is_some()),
    ("replica-read-only", "no", |it| !it.replica_read_only),
    ("replica-ignore-maxmemory", "no", |it| !it.replica_ignore_maxmemory),
    ("aof-use-rdb-preamble", "no", |it| !it.aof_use_rdb_preamble),
    ("aof-skip-failing-commands", "yes", |it| it.aof_skip_failing_commands),
    ("proto-max-bulk-len", "above 512mb", |it| it.proto_max_bulk_len_bytes > 512 << 20),
    (REGION_PEER, "with the region's own name", |it| {
        it.region.peers.iter().any(|peer| peer.name == it.region.name)
    }),
];

impl Config {
    /// A parameter that does not fit `region`, and why.
    pub(crate) fn region_conflict(&self) -> Option<(&'static str, String)> {
        let (name, value, _) =
            EXCLUSIONS.iter().find(|(.., holds)| self.region.is_enabled() && holds(self))?;
        Some((name, format!("{name} {value} is not supported in an active-active region")))
    }

    pub(crate) fn check_region_change(&self, before: &Config) -> Result<(), SetError> {
        if self.region.is_enabled() && self.region.name != before.region.name {
            return Err(SetError::refused("region", "a region is turned on or renamed only at the start"));
        }
        self.region_conflict().map_or(Ok(()), |(name, reason)| Err(SetError::refused(name, reason)))
    }

    /// The size of the backlog that peers resume from.
    #[doc(hidden)]
    #[inline]
    pub fn region_backlog_bytes(&self) -> usize {
        // A cut fills the backlog. By default that must not make a cache evict which has a tenth of its memory free.
        let (wanted, share) = match self.repl_backlog_size_bytes {
            DEFAULT_BACKLOG_BYTES => (REGION_BACKLOG_BYTES, self.maxmemory_bytes / 16),
            configured => (configured, self.maxmemory_bytes / 10),
        };
        (if self.maxmemory_bytes == 0 { wanted } else { wanted.min(share) }) as usize
    }
}
