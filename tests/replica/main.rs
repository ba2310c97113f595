//! A real node as a replica, of a primary that the test imitates byte by byte, and of a real server.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a primary and clients outside the server: they need real sockets, processes and files"
)]

mod applying;
mod connecting;
mod empty;
mod following;
mod names;
#[path = "../support/ports.rs"]
mod ports;
mod primary;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;
mod real;
mod restart;
mod sentinels;
mod snapshot;
