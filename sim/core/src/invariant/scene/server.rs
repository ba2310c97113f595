//! What has been seen of a server. It is read after each of its polls, so reading allocates nothing.

use std::time::Duration;

use seawall_config::{AppendFsync, Config};
use seawall_engine::persistence::Purpose;
use seawall_engine::{Engine, PausePurpose};
use seawall_ha::cluster::{Cluster, NodeId};
use seawall_ha::replication::{Link, ReplicationId};

use crate::deployment::{Number, number_of};

/// The parameters from which limits take their bounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::invariant) struct Parameters {
    pub min_replicas: u32,
    pub max_lag_seconds: u32,
    pub repl_timeout_seconds: u32,
    pub ping_period_seconds: u32,
    pub shutdown_timeout_seconds: u32,
    pub priority: u32,
    pub is_read_only: bool,
    pub accepts_empty_primary: bool,
    pub has_renamed_commands: bool,
    pub has_aof: bool,
    /// The save point with the shortest time: its seconds and its changes.
    pub save_point: Option<(u64, u64)>,
    pub node_timeout_ms: u64,
    pub validity_factor: u32,
    pub never_fails_over: bool,
}

/// A node's own place in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::invariant) struct Shard {
    pub name: NodeId,
    pub epoch: u64,
    pub has_slots: bool,
    /// The epoch of the last election that it has won.
    pub elected: Option<u64>,
}

/// The state of a server, without the counters that each write changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::invariant) struct Role {
    /// The number of its process.
    pub life: u32,
    pub id: ReplicationId,
    /// Its second replication ID, and where that ends.
    pub second: Option<(ReplicationId, u64)>,
    /// The server that it follows. `Number::MAX` stands for one outside the deployment.
    pub upstream: Option<Number>,
    pub is_linked: bool,
    /// Whether its data belong to its replication offset.
    pub is_settled: bool,
    pub is_refusing: bool,
    /// Whether it is a replica without a link, and nothing would promote it if it refused its primary.
    pub is_unwatched: bool,
    pub has_keys: bool,
    /// Whether its process has started with data from a file.
    pub has_loaded: bool,
    /// Whether CLIENT PAUSE is in force.
    pub is_paused: bool,
    pub is_stopping: bool,
    pub saving: Option<Purpose>,
    /// When that save has begun. One may end and the next begin within one poll.
    pub saving_since: Option<seawall_runtime::Monotonic>,
    pub has_failed_save: bool,
    /// Whether its disk makes it answer writes and PING with MISCONF.
    pub has_disk_failure: bool,
    /// How the AOF is synced, if it protects writes.
    pub fsync: Option<AppendFsync>,
    pub shard: Option<Shard>,
    pub parameters: Parameters,
}

impl Parameters {
    fn of(config: &Config) -> Parameters {
        Parameters {
            min_replicas: config.min_replicas_to_write,
            max_lag_seconds: config.min_replicas_max_lag_seconds,
            repl_timeout_seconds: config.repl_timeout_seconds,
            ping_period_seconds: config.repl_ping_replica_period_seconds,
            shutdown_timeout_seconds: config.shutdown_timeout_seconds,
            priority: config.replica_priority,
            is_read_only: config.replica_read_only,
            accepts_empty_primary: config.replica_accept_empty_primary,
            has_renamed_commands: !config.renames.is_empty(),
            has_aof: config.appendonly,
            save_point: config.save.0.iter().map(|point| (point.seconds, point.changes)).min(),
            node_timeout_ms: config.cluster.node_timeout_ms,
            validity_factor: config.cluster.replica_validity_factor,
            never_fails_over: config.cluster.replica_no_failover,
        }
    }

    pub fn node_timeout(&self) -> Duration {
        Duration::from_millis(self.node_timeout_ms.min(u32::MAX.into()))
    }
}

impl Shard {
    fn of(cluster: &Cluster) -> Shard {
        let (myself, elected) = (cluster.myself(), cluster.report.elected.as_ref());
        Shard {
            name: myself.id,
            epoch: myself.config_epoch,
            has_slots: myself.is_voter(),
            elected: elected.map(|(epoch, _)| *epoch),
        }
    }
}

impl Role {
    pub fn of(engine: &Engine, life: u32) -> Role {
        let (replication, config) = (&engine.replication, &engine.config);
        let upstream = replication.upstream.as_ref();
        let has_place =
            upstream.is_none_or(|up| up.has_position && !matches!(up.link, Link::Transfer { .. }));
        let may_skip_syncs = config.no_appendfsync_on_rewrite && engine.aof.last_rewrite().begun > 0;
        let is_protected = config.appendonly && engine.aof.policy.is_in_force() && !may_skip_syncs;
        Role {
            life,
            id: replication.stream.id(),
            second: replication.stream.second(),
            upstream: upstream.map(|upstream| number_of(&upstream.host).unwrap_or(Number::MAX)),
            is_linked: upstream.is_some_and(|upstream| upstream.link == Link::Connected),
            is_settled: has_place && engine.persistence.loading().is_none(),
            is_refusing: engine.is_refusing(),
            is_unwatched: upstream.is_some_and(|it| !it.is_connected()) && !engine.can_take_over(),
            has_keys: !engine.keyspace.is_empty(),
            has_loaded: replication.has_loaded,
            is_paused: engine.pause.is_for(PausePurpose::Client),
            is_stopping: engine.shutdown.is_under_way(),
            saving: engine.persistence.saving_for(),
            saving_since: engine
                .persistence
                .is_saving()
                .then(|| engine.save_figures().under_way)
                .flatten()
                .map(|(since, ..)| since.mono),
            has_failed_save: engine.persistence.has_failed(),
            has_disk_failure: engine.aof.policy.refusal().is_some()
                || engine.persistence.has_failed()
                    && config.stop_writes_on_bgsave_error
                    && !config.save.0.is_empty(),
            fsync: is_protected.then_some(config.appendfsync),
            shard: engine.cluster.as_deref().map(Shard::of),
            parameters: Parameters::of(config),
        }
    }

    pub fn is_primary(&self) -> bool {
        self.upstream.is_none() && self.is_settled
    }
}

/// When parts of a server's [`Role`] last changed. A restart changes all. Zero stands for the first start.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::invariant) struct Since {
    pub life: Duration,
    pub upstream: Duration,
    /// Its replication ID, or whether its data are settled.
    pub stream: Duration,
    pub link: Duration,
    pub pause: Duration,
    pub stopping: Duration,
    /// No script has been suspended.
    pub scripts: Duration,
    pub saving: Duration,
    pub disk_failure: Duration,
    pub fsync: Duration,
    pub epoch: Duration,
    pub parameters: Duration,
}

/// A server and its past. The record of a process that has ended stays until the next one has started.
#[derive(Clone, Debug, Default)]
pub(in crate::invariant) struct Server {
    pub role: Option<Role>,
    pub since: Since,
    /// The number of changes of its data.
    pub changes: u64,
    /// The number of keys and fields that have expired or were evicted.
    pub removals: u64,
    /// When its suspended script began, by its own clock.
    pub script: Option<seawall_runtime::Monotonic>,
    /// Each offset that it has had under its present replication ID, and since when.
    offsets: Vec<(Duration, u64)>,
    /// The highest offset that it has had under each replication ID, in any process.
    reached: Vec<(ReplicationId, u64)>,
    /// In a cluster: the primaries with slots that it knows, and since when.
    pub voters: (Vec<NodeId>, Duration),
}

impl Server {
    /// Returns the role before.
    pub fn set_role(&mut self, role: Role, at: Duration) -> Option<Role> {
        let (before, since) = (self.role.replace(role), &mut self.since);
        let at = if before.is_some() { at } else { Duration::ZERO };
        let same = before.filter(|before| before.life == role.life);
        let note = |since: &mut Duration, is_same: fn(&Role, &Role) -> bool| {
            *since = if same.is_some_and(|before| is_same(&before, &role)) { *since } else { at };
        };
        note(&mut since.life, |_, _| true);
        note(&mut since.upstream, |one, other| one.upstream == other.upstream);
        note(&mut since.stream, |one, other| (one.id, one.is_settled) == (other.id, other.is_settled));
        note(&mut since.link, |one, other| one.is_linked == other.is_linked);
        note(&mut since.pause, |one, other| one.is_paused == other.is_paused);
        note(&mut since.stopping, |one, other| one.is_stopping == other.is_stopping);
        note(&mut since.saving, |one, other| one.saving == other.saving);
        note(&mut since.disk_failure, |one, other| one.has_disk_failure == other.has_disk_failure);
        note(&mut since.fsync, |one, other| one.fsync == other.fsync);
        note(&mut since.epoch, |one, other| one.shard == other.shard);
        note(&mut since.parameters, |one, other| one.parameters == other.parameters);
        if same.is_none_or(|before| (before.id, before.is_settled) != (role.id, role.is_settled)) {
            self.offsets.clear();
        }
        before
    }

    pub fn set_offset(&mut self, offset: u64, at: Duration) {
        let Some(role) = self.role.as_ref().filter(|_| self.offset() != Some(offset)) else { return };
        self.offsets.push((at, offset));
        match self.reached.iter_mut().rfind(|(id, _)| *id == role.id) {
            Some((_, highest)) => *highest = offset.max(*highest),
            None => self.reached.push((role.id, offset)),
        }
    }

    pub fn offset(&self) -> Option<u64> {
        self.offsets.last().map(|(_, offset)| *offset)
    }

    /// When its offset last changed.
    pub fn moved_at(&self) -> Duration {
        self.offsets.last().map_or(self.since.stream, |(at, _)| *at)
    }

    /// Its offset just before this time. `None` if it had another replication ID then.
    pub fn offset_before(&self, time: Duration) -> Option<u64> {
        let earlier = self.offsets.partition_point(|(at, _)| *at < time);
        Some(self.offsets[earlier.checked_sub(1)?].1)
    }

    /// The highest offset that it has ever had under this replication ID.
    pub fn reached(&self, id: ReplicationId) -> Option<u64> {
        self.reached.iter().rfind(|(known, _)| *known == id).map(|(_, offset)| *offset)
    }
}
