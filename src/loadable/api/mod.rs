//! The functions of the API, and their table.

pub mod administration;
mod applied_waits;
mod blocking;
mod call_replies;
mod calls;
pub mod children;
pub mod command_docs;
mod command_info;
pub mod commands;
mod data;
mod defragmentation;
mod digests;
pub mod events;
pub mod flags;
mod io;
mod key_writes;
mod keys;
mod memory;
pub mod notifications;
mod refused;
mod replies;
pub mod running;
mod server;
mod strings;
mod threads;
pub mod timers;
pub mod types;
pub mod unblocking;
pub mod values;

use crate::ffi::{Data, Family};

const FAMILIES: &[Family] = &[
    ("Commands", &[commands::FUNCTIONS, command_info::FUNCTIONS, running::FUNCTIONS]),
    ("Memory", &[memory::FUNCTIONS]),
    ("Strings", &[strings::FUNCTIONS]),
    ("Replies", &[replies::FUNCTIONS]),
    ("Calls and replication", &[calls::FUNCTIONS, call_replies::FUNCTIONS]),
    ("Keys", &[keys::FUNCTIONS]),
    ("Data types", &[types::FUNCTIONS, values::FUNCTIONS, io::FUNCTIONS, digests::FUNCTIONS]),
    ("Events", &[notifications::FUNCTIONS, events::FUNCTIONS]),
    ("Blocked clients", &[blocking::FUNCTIONS]),
    ("Timers, threads and children", &[timers::FUNCTIONS, threads::FUNCTIONS, children::FUNCTIONS]),
    ("The server", &[server::FUNCTIONS, flags::FUNCTIONS]),
];

const WITHOUT_EFFECT: &[Family] =
    &[("Defragmentation", &[defragmentation::FUNCTIONS]), ("Refused functions", &[refused::FUNCTIONS])];

pub fn families() -> impl Iterator<Item = &'static Family> {
    [FAMILIES, data::FAMILIES, administration::FAMILIES, WITHOUT_EFFECT].into_iter().flatten()
}

/// The titles of the families with the names of their functions, for the reference.
pub fn function_names() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    families().map(|(title, files)| (*title, files.iter().copied().flatten().map(|it| it.0).collect()))
}

pub fn find(name: &[u8]) -> Option<Data> {
    let mut all = families().flat_map(|(_, files)| files.iter().copied().flatten());
    all.find(|function| function.0.as_bytes() == name).map(|function| function.1)
}
