//! A simulated world in which Seawall's nodes run unchanged. The seed of a run repeats it exactly.
//!
//! [`Simulation::run`] starts a world. A node is generic over [`seawall_runtime::Runtime`] and gets
//! [`SimRuntime`].
//!
//! Modules are layered. From the bottom to the top:
//!
//! - `trace`, `coverage`, `clock`, `cpu`, `queue`, `options`, `overrides`, `parameters`, `programs`
//! - `environment`: the state that all parts of the world share
//! - `events`: what happened in a run, as data; `variation`: how a run differs from its seed's
//! - `network`, `disk`, `tasks`, `timers`, `observers`: independent of each other
//! - `world`: ties these parts together
//! - `probe`: what the server's named points do
//! - `runtime`: what a node sees; `host`: the executor below the world
//! - `simulation`, `stress`: what a scenario sees
//! - `bare_engine`, `answers`, `replies`, `regions`: the judges of all decisions and all output
//! - `client`, `workload`, `nemesis`, `node_files`, `file_copies`, `crashes`, `bugs`: building blocks of scenarios
//! - `deployment`, `sentinels`, `invariant`, `failover`, `faults`: building blocks of scenarios with several nodes
//! - `flex`: gives servers cold values, and checks those; `resources`: limits their memory, disks and time
//! - `features`: gives runs triggers, shared users and an audit log, and checks those; `loadable`: gives them mock modules
//! - `session`, `topology`, `run`: what is the same for single servers, replicas, Sentinel and Cluster
//! - `scenario`: the scenarios themselves
//! - `explain`: why a run has failed, in sentences and as a page
//! - `request`, `history`: what a command's words say; traffic in the form of other checkers
//! - `verdict`: what faults have done to a user's program
//! - `serve`: a simulated deployment on local ports, and runs of such a program
//! - `shrink`: makes a failing run smaller
//!
//! Guarantees:
//!
//! - All random choices come from the seed. Each consumer has a random stream of its own.
//! - After a power loss, synced data are still there. Unsynced data may be lost.
//! - Nothing passes a cut link.
//! - A process that has ended has no further effect.

#[cfg(not(madsim))]
compile_error!(
    "seawall-sim needs --cfg madsim from .cargo/config.toml; an environment RUSTFLAGS overrides it"
);

mod answers;
mod bare_engine;
pub mod bugs;
pub mod client;
pub mod clock;
#[cfg(madsim)]
mod cluster;
pub mod coverage;
mod cpu;
#[cfg(madsim)]
pub mod crashes;
#[cfg(madsim)]
pub mod deployment;
pub mod disk;
pub mod environment;
pub mod events;
#[cfg(madsim)]
pub mod explain;
#[cfg(madsim)]
pub mod failover;
#[cfg(madsim)]
pub mod faults;
#[cfg(madsim)]
mod features;
#[cfg(madsim)]
mod file_copies;
#[cfg(madsim)]
mod flex;
#[cfg(madsim)]
#[doc(hidden)]
pub mod history;
#[cfg(madsim)]
mod host;
#[cfg(madsim)]
pub mod invariant;
#[cfg(madsim)]
mod loadable;
#[cfg(madsim)]
pub mod nemesis;
pub mod network;
#[cfg(madsim)]
pub mod node_files;
mod observers;
pub mod options;
mod overrides;
mod parameters;
pub mod probe;
pub mod programs;
pub mod queue;
mod regions;
#[cfg(madsim)]
mod released;
mod replies;
#[cfg(madsim)]
mod request;
#[cfg(madsim)]
mod resources;
#[cfg(madsim)]
mod run;
pub mod runtime;
#[cfg(madsim)]
pub mod scenario;
mod search;
#[cfg(madsim)]
pub mod sentinels;
#[cfg(madsim)]
pub mod serve;
#[cfg(madsim)]
pub mod server;
#[cfg(madsim)]
mod session;
#[cfg(madsim)]
pub mod shrink;
#[cfg(madsim)]
mod simulation;
#[cfg(madsim)]
mod stress;
pub mod tasks;
pub mod timers;
#[cfg(madsim)]
mod topology;
pub mod trace;
#[doc(hidden)]
pub mod variation;
#[cfg(madsim)]
#[doc(hidden)]
pub mod verdict;
#[cfg(madsim)]
pub mod workload;
pub mod world;

pub use disk::{Effect, Operation, Trap, Trouble, When};
pub use environment::{NodeId, Status};
pub use options::{DiskSettings, Lies, LinkSettings, LookupSettings, NetworkOptions, Options};
#[cfg(madsim)]
#[allow(deprecated, reason = "programs of earlier versions use them")]
pub use released::{ground, havoc, operator, plants, wrecker};
pub use runtime::SimRuntime;
pub use seawall_random::{self as random, Random};
#[cfg(madsim)]
pub use simulation::{Outcome, RunReport, Simulation};
