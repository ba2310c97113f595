//! The rules of the manual that keep a loss or an outage small, and the claims about disks. Each has an invariant.
//! docs/testing/checks.md has the same list.

use super::scene::Machine;
use crate::events;

macro_rules! rules {
    ($($rule:ident($name:literal, $promise:literal, $demand:literal);)*) => {
        /// A rule that an invariant checks.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(super) enum Rule {
            $(#[doc = $demand] $rule,)*
        }

        impl Rule {
            pub const ALL: &[Rule] = &[$(Rule::$rule),*];

            /// Its name in verdicts, in the coverage and in the manual.
            pub fn name(self) -> &'static str {
                match self { $(Rule::$rule => $name,)* }
            }

            /// The rule as reports show it, with its promise.
            pub fn described(self) -> events::Rule {
                match self { $(Rule::$rule => events::Rule::new($name, $demand).of($promise),)* }
            }
        }
    };
}

rules! {
    ReadOnly("read-only", "P4", "A replica acknowledges no write.");
    MinReplicas("min-replicas", "P5", "Writes are refused while too few replicas have all data older than the lag.");
    ReplTimeout("repl-timeout", "P4", "A replica gives up a silent link after repl-timeout.");
    EmptyPrimary("empty-primary", "P15", "A replica that can be promoted keeps its data for a failover if its primary returns empty.");
    SavePoints("save-points", "P3", "A save begins when a save point is reached.");
    ShutdownTimeout("shutdown-timeout", "P10", "A shutdown waits no longer than shutdown-timeout.");

    SentinelFence("sentinel-fence", "P8", "Writes wait at a primary that is cut off from most sentinels and replicas.");
    NeedlessFence("needless-fence", "P8", "Writes do not wait while no machine is silent.");
    DownAfter("down-after", "P8", "A primary counts as down only after down-after-milliseconds.");
    Quorum("quorum", "P8", "A failover needs a quorum of sentinels that consider the primary down.");
    SentinelMajority("sentinel-majority", "P8", "A leader has the saved votes of a majority and of a quorum.");
    Priority("priority", "P8", "The replica with the best replica-priority is promoted, and none with priority 0.");
    MostData("most-data", "P8", "A promotion drops what another server has only if that was out of reach, and the chosen replica is not stale.");
    SentinelPatience("sentinel-patience", "P8", "A restarted replica is promoted only after 10 s without a better one.");
    ParallelSyncs("parallel-syncs", "P8", "At most parallel-syncs replicas change to a new primary at a time.");
    StepDown("step-down", "P8", "A replaced primary that returns is told to follow at once.");

    Lease("lease-time", "P9", "A primary accepts writes only for 0.95 node timeouts after a majority has heard it.");
    Successor("successor", "P9", "A primary accepts no write after its successor has accepted one.");
    ClusterFence("cluster-fence", "P9", "Writes wait at a primary that is cut off from a replica and the majority.");
    EmptyOwner("empty-owner", "P15", "A primary that starts empty does not serve while a replica has its data.");
    NodeTimeout("node-timeout", "P9", "A primary is replaced only after a node timeout without contact.");
    ClusterMajority("cluster-majority", "P9", "A replica takes over only with the votes of a majority.");
    Rank("rank", "P9", "The replica with the highest offset is elected.");
    Validity("validity", "P9", "No replica is elected whose data are too old, or that must not fail over.");
    ClusterPatience("cluster-patience", "P9", "A replica that lacks writes is elected only after 10 s.");
    Replacement("replacement", "P9", "A failed primary is replaced within 1.25 node timeouts and 3 s.");

    Always("always", "P1", "With appendfsync always, an acknowledged write survives a power loss.");
    EverySecond("everysec", "P2", "With appendfsync everysec, a write survives a power loss after 2 s.");
    WaitAof("waitaof", "P7", "A write survives a power loss of each node that has reported it as synced.");
    WholeAof("whole-aof", "P1", "The AOF can always be loaded, and has all data when all is synced.");
    Snapshot("snapshot", "P3", "A finished save survives a power loss, with its replication ID and offset.");
    Replaced("replaced-file", "P3", "A file is replaced only by one that is on disk.");
    NodesConf("nodes-conf", "P9", "A node would start with the epochs, roles and slots that it knows.");
    SentinelConf("sentinel-conf", "P8", "A sentinel would start with the epochs, servers and settings that it knows.");
    ConfigRewrite("config-rewrite", "P8", "A server would start with the parameters that CONFIG REWRITE has saved.");
}

/// A violation of a rule.
#[derive(Debug)]
pub(super) struct Broken {
    pub rule: Rule,
    /// The server or sentinel that has broken it, or that has suffered from it.
    pub machine: Machine,
    pub what: String,
}

/// The outcome of a check.
pub(super) type Checked = Result<(), Broken>;
