//! The modes of replication scenarios: number of nodes, configuration, faults, failover rules, and what the
//! clients ask for.

use std::time::Duration;

use crate::failover::{Rule, Shape};
use crate::faults::{Fault, Persistence};
use crate::simulation::Simulation;
use crate::workload::replicated::Asks;

/// A kind of deployment.
pub(super) struct Mode {
    pub name: &'static str,
    /// The smallest and the largest number of replicas.
    pub replicas: (usize, usize),
    pub shape: Shape,
    /// Whether replicas know their primary by its host name. Lookups then fail now and then.
    pub has_names: bool,
    /// Lines of redis.conf for all nodes.
    pub config: &'static str,
    /// More lines of redis.conf for nodes that start as replicas.
    pub replica_config: &'static str,
    /// More lines of redis.conf for all nodes. A run uses one line of each group.
    pub variants: &'static [&'static [&'static str]],
    /// The faults of each fault injector.
    pub injectors: &'static [&'static [Fault]],
    /// Faults that are aimed at the primary. At least two occur in each run.
    pub strikes: &'static [Fault],
    /// Whether the first node is never the target of a fault.
    pub spares_primary: bool,
    pub persistence: Persistence,
    /// The rules for failovers. A run uses one of them. If there are none, no replica is promoted.
    pub rules: &'static [Rule],
    pub asks: &'static [Asks],
    /// The number of writers that use only scripts and functions.
    pub scripters: u8,
    /// The longest time that lost writes may reach back (promise P5 in docs/promises.md).
    pub window_max: Option<Duration>,
    /// Names of counters. At least one of them must not be zero, or the run has not tested what it is meant
    /// to.
    pub meets: &'static [&'static str],
}

impl Mode {
    /// Whether an event that the scenario is meant to test has occurred.
    pub fn has_met(&self, sim: &Simulation) -> bool {
        self.meets.iter().any(|name| sim.counted_by_name(name) > 0)
    }
}

/// Parameters of replication: small backlogs, short timeouts, and every way to send and load a snapshot.
const VARIANTS: &[&[&str]] = &[
    &["repl-backlog-size 16kb", "repl-backlog-size 2kb", "repl-backlog-size 1mb"],
    &["repl-diskless-sync yes", "repl-diskless-sync no"],
    &["repl-diskless-sync-delay 0", "repl-diskless-sync-delay 1"],
    &["repl-diskless-load disabled", "repl-diskless-load on-empty-db", "repl-diskless-load swapdb"],
    &["repl-timeout 3", "repl-timeout 2", "repl-timeout 5"],
    &["client-output-buffer-limit replica 0 0 0", "client-output-buffer-limit replica 64kb 16kb 2"],
    &["replica-lazy-flush no", "replica-lazy-flush yes"],
    &["replica-serve-stale-data yes", "replica-serve-stale-data no"],
];

const LOG: &str = "appendonly yes";
const LOG_VARIANTS: &[&[&str]] = &[
    VARIANTS[0],
    VARIANTS[1],
    VARIANTS[2],
    VARIANTS[3],
    VARIANTS[4],
    VARIANTS[5],
    &["aof-use-rdb-preamble yes", "aof-use-rdb-preamble no"],
];

const STOP_VARIANTS: &[&[&str]] = &[
    VARIANTS[0],
    VARIANTS[1],
    VARIANTS[2],
    VARIANTS[3],
    VARIANTS[4],
    VARIANTS[5],
    &["save \"\"", "save 1 5", "appendonly yes", "appendonly yes\nappendfsync always"],
    // This makes the last save slow. Anything written while it runs would be lost.
    &["rdb-key-save-delay 0", "rdb-key-save-delay 10000"],
];

const CRASHES: &[Fault] = &[Fault::Crash, Fault::PowerLoss, Fault::Pause, Fault::Reset, Fault::Reset];
const RESETS: &[Fault] = &[Fault::Reset, Fault::Reset, Fault::Cut, Fault::Thin];

/// One primary all the time, whose replicas come and go.
pub(super) const PLAIN: Mode = Mode {
    name: "replication-plain",
    replicas: (2, 4),
    shape: Shape::Star,
    has_names: false,
    config: "",
    // A replica neither evicts keys nor refuses writes of its primary, whatever its own limit is.
    replica_config: "maxmemory 1\nmaxmemory-policy allkeys-random",
    variants: VARIANTS,
    injectors: &[Fault::HARMLESS, CRASHES, RESETS],
    strikes: &[],
    spares_primary: true,
    persistence: Persistence::None,
    rules: &[],
    asks: &[Asks::Nothing, Asks::Wait(1), Asks::Nothing, Asks::Wait(2)],
    scripters: 0,
    window_max: None,
    meets: &["partial resyncs", "full syncs"],
};

/// Failovers by any rule. No data are kept on disk.
pub(super) const ASYNC: Mode = Mode {
    name: "replication-async",
    replica_config: "",
    injectors: &[Fault::ALL_BUT_FAILOVER],
    strikes: &[Fault::Crash, Fault::PowerLoss, Fault::Pause, Fault::Partition],
    spares_primary: false,
    rules: &[Rule::Furthest, Rule::Random, Rule::First],
    asks: &[Asks::Nothing, Asks::Nothing, Asks::Nothing, Asks::Wait(1)],
    meets: &["promotion after silence"],
    ..PLAIN
};

/// Failovers to the furthest replica, with clients that use WAIT.
pub(super) const WAIT: Mode = Mode {
    name: "replication-wait",
    rules: &[Rule::Furthest],
    asks: &[Asks::Wait(1), Asks::Wait(2), Asks::Wait(1), Asks::Wait(2)],
    ..ASYNC
};

/// The AOF on all nodes, with clients that use WAITAOF.
pub(super) const PERSISTENT: Mode = Mode {
    name: "replication-persistent",
    config: LOG,
    variants: LOG_VARIANTS,
    persistence: Persistence::Synced,
    asks: &[Asks::WaitAof(1, 1), Asks::WaitAof(1, 0), Asks::WaitAof(0, 1), Asks::WaitAof(1, 2)],
    meets: &["promotion after silence", "node crashes", "node power losses"],
    ..WAIT
};

/// Snapshots on disk, so that nodes come back with older data.
pub(super) const DUMPS: Mode = Mode {
    name: "replication-dumps",
    config: "save 1 5",
    asks: &[Asks::Nothing, Asks::Wait(1), Asks::Wait(2), Asks::Nothing],
    meets: &["node crashes", "node power losses", "promotion after silence"],
    ..WAIT
};

/// FAILOVER at any moment.
pub(super) const FAILOVER: Mode = Mode {
    name: "replication-failover",
    injectors: &[Fault::WITH_FAILOVER],
    strikes: &[Fault::Failover],
    meets: &["failover done", "failover forced", "failover not done"],
    ..ASYNC
};

/// Replicas of replicas.
pub(super) const CHAIN: Mode = Mode {
    name: "replication-chain",
    replicas: (3, 4),
    shape: Shape::Chain,
    has_names: true,
    rules: &[Rule::Furthest],
    ..ASYNC
};

/// Writes are accepted only while the primary hears from every replica. This bounds the loss.
pub(super) const BOUNDED: Mode = Mode {
    name: "replication-min-replicas",
    replicas: (2, 2),
    config: "min-replicas-to-write 2\nmin-replicas-max-lag 2",
    strikes: &[Fault::Partition],
    rules: &[Rule::Furthest],
    asks: &[Asks::Nothing, Asks::Nothing, Asks::Nothing, Asks::Wait(1)],
    scripters: 2,
    // The allowed lag in whole seconds, and one tick, because the primary knows the age of a replica's data
    // only that precisely.
    window_max: Some(Duration::from_millis(3200)),
    ..ASYNC
};

/// Orderly stops at any moment. The nodes save snapshots, write an AOF, or keep nothing.
pub(super) const STOP: Mode = Mode {
    name: "replication-stop",
    variants: STOP_VARIANTS,
    injectors: &[Fault::WITH_STOP],
    strikes: &[Fault::Stop],
    rules: &[Rule::Furthest],
    asks: &[Asks::Nothing, Asks::Nothing, Asks::Nothing, Asks::Wait(1)],
    scripters: 2,
    meets: &["orderly stop done"],
    ..ASYNC
};
