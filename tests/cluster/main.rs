//! Nodes of a cluster as processes: their files, their bus, and MIGRATE.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a client outside the server: it needs real sockets, processes and files"
)]

mod files;
mod loading;
mod migrate;
mod open_slot;
mod strangers;

#[path = "../support/ports.rs"]
mod ports;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;
