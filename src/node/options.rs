//! What a node needs to start.

use seawall_config::{Apply, Config};
use seawall_engine::access::AccessFaults;
use seawall_engine::replication::ReplicationFaults;
use seawall_engine::table::CommandTable;
use seawall_engine::{Identity, IoThreadFaults};
use seawall_ha::cluster::ClusterFaults;
use seawall_ha::group::GroupFaults;
use seawall_ha::sentinel::faults::SentinelFaults;

/// What a node needs to start.
pub struct NodeOptions {
    /// The node's configuration.
    pub config: Config,
    /// The commands that it supports.
    pub table: CommandTable,
    /// Applies a change by CONFIG SET to the process: log, working directory, limits. An error is the reason
    /// that the client gets.
    pub host: ApplyHook,
    /// Identifies the node in INFO. Start time, run ID and memory at start are filled in by
    /// [`Node::start`](super::Node::start).
    pub identity: Identity,
    /// Injected bugs. Always empty in production; tests set it to verify the checkers.
    pub faults: Faults,
}

/// Applies a change by CONFIG SET to the process: log, working directory, limits. It may normalise the value,
/// for example to an absolute path. An error is the reason that the client gets.
pub type ApplyHook = Box<dyn Fn(Apply, &mut Config) -> Result<(), String>>;

/// Injected bugs, to prove that the checkers notice them, and settings for simulations. Production never sets
/// any.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Faults {
    /// On loading, skips an incomplete record of the AOF and loads what follows it.
    pub load_past_torn: bool,
    /// Saves omit the expiry of keys.
    pub forget_expiry: bool,
    /// Runs scripts as a simulation needs them. Lua's memory does not count as used memory, since it depends
    /// on addresses. A time slice has few instructions, so that scripts with many slices are cheap.
    pub simulated_scripts: bool,
    /// Injected bugs of access control.
    pub access: AccessFaults,
    /// Injected bugs of I/O threads. The field keeps its released name, since a field cannot have an alias.
    pub lanes: IoThreadFaults,
    /// Injected bugs of replication.
    pub replication: ReplicationFaults,
    /// Injected bugs of sentinels.
    pub sentinel: SentinelFaults,
    /// Injected bugs of Cluster.
    pub cluster: ClusterFaults,
    /// Injected bugs of groups.
    pub group: GroupFaults,
}
