//! A simulated world in which Seawall's nodes run unchanged. The seed of a run repeats it exactly.
//!
//! [`Simulation::run`] starts a world. A node is generic over [`seawall_runtime::Runtime`] and gets
//! [`SimRuntime`].
//!
//! The world and the building blocks of scenarios come from the crate `seawall_sim_core`, whose head lists their layers.
//! These modules stand above them, from the bottom to the top:
//!
//! - `scenario`: the scenarios themselves
//! - `explain`: why a run has failed, in sentences and as a page
//! - `shrink`: makes a failing run smaller
//!
//! `serve` offers a simulated deployment on local ports. It comes from the crate `seawall_sim_serve`.
//!
//! Guarantees:
//!
//! - All random choices come from the seed. Each consumer has a random stream of its own.
//! - After a power loss, synced data are still there. Unsynced data may be lost.
//! - Nothing passes a cut link.
//! - A process that has ended has no further effect.

pub mod explain;
pub mod scenario;
pub mod shrink;

#[allow(deprecated, reason = "programs of earlier versions use them")]
pub use seawall_sim_core::released::{ground, havoc, operator, plants, wrecker};
pub use seawall_sim_core::{
    DiskSettings, Effect, Lies, LinkSettings, LookupSettings, NetworkOptions, NodeId, Operation, Options,
    Outcome, Random, RunReport, SimRuntime, Simulation, Status, Trap, Trouble, When,
};
pub use seawall_sim_core::{
    bugs, client, clock, coverage, crashes, deployment, disk, environment, events, failover, faults,
    invariant, nemesis, network, node_files, options, probe, programs, queue, random, runtime, sentinels,
    server, tasks, timers, trace, workload, world,
};
// The scenarios use these, and programs do not.
use seawall_sim_core::{
    answers, bare_engine, cluster, compression, ending, features, file_copies, flex, loadable, parameters,
    proxies, regions, replies, resources, run, scenario_files, session, simulation, topology,
};
#[doc(hidden)]
pub use seawall_sim_core::{history, variation};
pub use seawall_sim_serve::serve;
#[doc(hidden)]
pub use seawall_sim_serve::verdict;
