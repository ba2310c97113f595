//! The commands in an AOF have already been executed once. All of them must be applied, whatever the rules
//! for clients say. Otherwise the server must refuse to start and give the reason.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a client outside the server: it needs real sockets, processes and files"
)]

mod applied;
mod files;
#[path = "../support/ports.rs"]
mod ports;
#[path = "../support/process.rs"]
#[allow(dead_code, reason = "other tests use the rest")]
mod process;
mod refused;
mod slots;
