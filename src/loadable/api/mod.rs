//! The functions of the API, and their table.

pub mod administration;
mod blocking;
mod call_replies;
mod calls;
mod children;
pub mod commands;
mod data;
mod digests;
pub mod events;
pub mod flags;
mod io;
mod keys;
mod memory;
pub mod notifications;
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
    ("Commands", &[commands::FUNCTIONS, running::FUNCTIONS]),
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

pub fn families() -> impl Iterator<Item = &'static Family> {
    [FAMILIES, data::FAMILIES, administration::FAMILIES].into_iter().flatten()
}

pub fn find(name: &[u8]) -> Option<Data> {
    let mut all = families().flat_map(|(_, files)| files.iter().copied().flatten());
    all.find(|function| function.0.as_bytes() == name).map(|function| function.1)
}
