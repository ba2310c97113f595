//! The simulated world, the node in it, and the clients, faults and checks from which scenarios are built.
//!
//! Programs use it through the crate `seawall_sim`, which has the scenarios and offers these modules under its own name.
//! The two are apart so that an edit of a scenario does not compile the node again, and so that only this part, in which
//! a run spends its time, needs to be optimised.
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
//! - `bare_engine`, `answers`, `replies`, `regions`, `proxies`: the judges of all decisions and all output
//! - `client`, `workload`, `nemesis`, `node_files`, `file_copies`, `crashes`, `bugs`: building blocks of scenarios
//! - `deployment`, `sentinels`, `invariant`, `failover`, `faults`: building blocks of scenarios with several nodes
//! - `flex`: gives servers cold values, and checks those; `resources`: limits their memory, disks and time
//! - `features`: gives runs triggers, shared users and an audit log, and checks those; `loadable`: gives them mock modules
//! - `progress`: the judges of backlogs, waits, refusals and recovery
//! - `session`, `topology`, `run`, `ending`, `wild_clients`: what is the same for single servers, replicas, Sentinel and Cluster
//! - `request`, `history`: what a command's words say; traffic in the form of other checkers
//! - `scenario_files`: the deployments and faults that users describe
#![doc(hidden)]

#[cfg(not(madsim))]
compile_error!(
    "seawall-sim needs --cfg madsim from .cargo/config.toml; an environment RUSTFLAGS overrides it"
);

pub mod answers;
pub mod bare_engine;
pub mod bugs;
pub mod client;
pub mod clock;
pub mod cluster;
#[doc(hidden)]
pub mod compression;
pub mod coverage;
mod cpu;
pub mod crashes;
pub mod deployment;
pub mod disk;
pub mod ending;
pub mod environment;
pub mod events;
pub mod failover;
pub mod faults;
pub mod features;
pub mod file_copies;
pub mod flex;
pub mod history;
mod host;
pub mod invariant;
pub mod loadable;
pub mod nemesis;
pub mod network;
pub mod node_files;
mod observers;
pub mod options;
pub mod overrides;
pub mod parameters;
pub mod probe;
pub mod programs;
mod progress;
pub mod proxies;
pub mod queue;
pub mod regions;
pub mod released;
pub mod replies;
pub mod request;
pub mod resources;
pub mod run;
pub mod runtime;
pub mod scenario_files;
mod search;
pub mod sentinels;
pub mod server;
pub mod session;
pub mod simulation;
mod stress;
pub mod tasks;
pub mod timers;
pub mod topology;
pub mod trace;
pub mod variation;
mod wild_clients;
pub mod workload;
pub mod world;

pub use disk::{Effect, Operation, Trap, Trouble, When};
pub use environment::{NodeId, Status};
pub use options::{DiskSettings, Lies, LinkSettings, LookupSettings, NetworkOptions, Options};
pub use runtime::SimRuntime;
pub use seawall_random::{self as random, Random};
pub use simulation::{Outcome, RunReport, Simulation};
