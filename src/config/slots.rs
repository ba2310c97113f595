//! The parameters of slot migration, and the kind of cluster. They are looked up, so they are not for each request.

use std::time::Duration;

use seawall_base::text::number::parse_i64;

use super::rows::slots::ROWS;
use super::store::Config;

/// The parameters of atomic slot migration.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct SlotMigrationSettings {
    /// `slot-migration-max-bytes-per-second`; 0 for no limit.
    pub bytes_per_second_max: u64,
    /// `cluster-slot-migration-handoff-max-lag-bytes`: what the target may lack when the slots are frozen.
    pub handoff_lag_bytes_max: u64,
    /// `slot-migration-max-failover-repl-bytes`: the unsent changes when the slots are frozen, in Valkey's protocol.
    pub unsent_bytes_max: u64,
    /// `cluster-slot-migration-write-pause-timeout`
    pub write_pause_timeout: Duration,
    /// `cluster-slot-migration-log-max-len`: how many jobs are listed after their end.
    pub log_len_max: usize,
    /// `cluster-accept-internal-secret`
    pub accepts_internal_secret: bool,
}

#[doc(hidden)]
impl Config {
    /// Whether the node is part of a cluster whose nodes talk over the bus.
    pub fn has_bus(&self) -> bool {
        self.cluster.enabled && self.sentinel.is_none() && !self.group.is_enabled()
    }

    /// Whether the node is part of a cluster whose shards are groups.
    pub fn is_strong_cluster(&self) -> bool {
        self.cluster.enabled && self.group.is_enabled()
    }

    /// The number of databases. A strong cluster has one.
    pub fn database_count(&self) -> usize {
        match self.cluster.enabled {
            true if self.has_bus() => self.slots_number("cluster-databases") as usize,
            true => 1,
            false => self.databases as usize,
        }
    }

    /// The parameters of atomic slot migration.
    pub fn slot_migration(&self) -> SlotMigrationSettings {
        let number = |name| self.slots_number(name);
        SlotMigrationSettings {
            bytes_per_second_max: number("slot-migration-max-bytes-per-second"),
            handoff_lag_bytes_max: number("cluster-slot-migration-handoff-max-lag-bytes"),
            unsent_bytes_max: number("slot-migration-max-failover-repl-bytes"),
            write_pause_timeout: Duration::from_millis(number("cluster-slot-migration-write-pause-timeout")),
            log_len_max: number("cluster-slot-migration-log-max-len") as usize,
            accepts_internal_secret: self.slots_text("cluster-accept-internal-secret") == b"yes",
        }
    }

    fn slots_text(&self, name: &str) -> &[u8] {
        ROWS.iter().find(|row| row.name == name).map_or(&[], |row| self.stored_text(row))
    }

    /// The row has checked the range. -1 stands for no limit.
    fn slots_number(&self, name: &str) -> u64 {
        parse_i64(self.slots_text(name)).and_then(|number| number.try_into().ok()).unwrap_or(u64::MAX)
    }
}
