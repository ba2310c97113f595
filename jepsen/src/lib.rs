//! Runs real servers on one machine, injects faults into network and processes, and reports what became of
//! the writes that they acknowledged. docs/testing/jepsen.md describes its use.
//!
//! The modules, from the top layer to the bottom:
//!
//! | module | what it does |
//! |---|---|
//! | [`comparison`] | repeated runs of two servers, side by side |
//! | [`series`] | the runs that check strong mode, and those that check the tools |
//! | `batch` | executes many runs, several at a time |
//! | [`options`] | the command line |
//! | [`report`] | results on the terminal and as JSON |
//! | [`page`] | results as a page with charts |
//! | [`tools`] | runs a backup, a restore or a copy during the faults, and judges it |
//! | [`run`] | starts servers, runs clients and faults, heals, reads the final state |
//! | [`verdict`] | what was promised, and whether it was kept |
//! | [`workload`] | what clients do, and how the result is judged |
//! | [`tally`] | outcomes and latencies of operations |
//! | [`record`] | everything that happened in a run |
//! | [`nemesis`] | applies faults to a deployment |
//! | [`deployment`] | servers and sentinels, and how they belong together |
//! | [`client`] | connections, routing, outcomes |
//! | [`network`] | machines with addresses of their own, and the switch between them |
//! | [`namespaces`] | namespaces in which a run leaves nothing behind |
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a tool with sockets, processes, threads and clocks"
)]

mod batch;
pub mod client;
pub mod comparison;
pub mod deployment;
pub mod namespaces;
pub mod nemesis;
pub mod network;
pub mod options;
pub mod page;
pub mod record;
mod released;
pub mod report;
pub mod run;
pub mod series;
pub mod tally;
pub mod tools;
pub mod verdict;
pub mod workload;

#[allow(deprecated, reason = "programs of earlier versions use it")]
pub use released::seclusion;
