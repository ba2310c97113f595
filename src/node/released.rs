//! Names of earlier versions. Programs that were written against them still compile.
#![allow(deprecated, reason = "the names belong together")]

use seawall_config::{Apply, Config};
use seawall_engine::Identity;
use seawall_engine::table::CommandTable;

use super::{Faults, NodeOptions};

/// Applies a change by CONFIG SET to the process.
#[deprecated(note = "use `ApplyHook`, which can refuse a change")]
pub type HostHook = Box<dyn Fn(Apply, &Config)>;

/// What a node needs to start, if the process accepts every change by CONFIG SET.
#[deprecated(note = "use `NodeOptions`, whose hook can refuse a change")]
pub struct Options {
    /// The node's configuration.
    pub config: Config,
    /// The commands that it supports.
    pub table: CommandTable,
    /// Applies a change by CONFIG SET to the process: log, working directory, limits.
    pub host: HostHook,
    /// Identifies the node in INFO. Start time, run ID and memory at start are filled in by
    /// [`Node::start`](super::Node::start).
    pub identity: Identity,
    /// Injected bugs. Always empty in production; tests set it to verify the checkers.
    pub faults: Faults,
}

impl From<Options> for NodeOptions {
    fn from(options: Options) -> NodeOptions {
        let Options { config, table, host, identity, faults } = options;
        let host = Box::new(move |apply, config: &mut Config| {
            host(apply, config);
            Ok(())
        });
        NodeOptions { config, table, host, identity, faults }
    }
}
