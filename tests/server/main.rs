//! Tests with real processes: those that need Redis, Valkey or root are ignored, and `ci/test servers` runs them.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "clients outside the server: they need real sockets, processes and files"
)]

mod addresses;
mod aof;
mod backup;
mod budget;
mod cli;
mod cluster;
mod compression;
mod config;
mod copy;
mod dead_names;
mod defrag;
mod doctor;
mod dump;
mod figures;
mod flex;
mod group;
mod http;
#[cfg(target_os = "linux")]
mod idle_clients;
mod indexes;
mod limits;
mod log_lines;
mod many_arguments;
#[cfg(target_os = "linux")]
mod memory_limit;
mod modules;
mod platform;
mod playground;
#[path = "../support/ports.rs"]
mod ports;
#[path = "../support/process.rs"]
mod process;
mod rebalance;
mod replay;
mod replica;
mod replicas;
mod rounds;
#[path = "../support/sample.rs"]
mod sample;
mod saving;
mod scripts;
mod shared_names;
mod shutdown;
mod slow_readers;
mod stale_replica;
mod stalled_primary;
mod strong;
#[path = "../support/engine.rs"]
#[allow(dead_code, reason = "the tests of the engine use the rest")]
mod test_engine;
mod test_server;
mod threads;
mod traces;
mod turns;
mod waits;
