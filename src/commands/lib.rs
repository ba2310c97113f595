//! The commands, with one folder for each group of the Redis documentation. A command's declaration (a
//! [`Command`] constant) stands beside its handler, and each group lists its commands in a constant
//! `COMMANDS`.
//!
//! Handlers never wait and never see a socket.

pub mod bitmap;
mod chance;
pub mod cluster;
pub mod connection;
mod expiry;
mod field_ttl;
pub mod generic;
pub mod geo;
pub mod group;
pub mod hash;
mod help;
pub mod hyperloglog;
pub mod list;
#[doc(hidden)]
pub mod logged;
mod newer;
mod propagation;
pub mod pubsub;
pub mod scripting;
pub mod sentinel;
pub mod server;
pub mod set;
#[doc(hidden)]
pub mod shard;
pub mod sorted_set;
pub mod stream;
pub mod string;
mod timeout;
pub mod transaction;

use seawall_engine::command::Command;
use seawall_engine::table::CommandTable;

/// The commands of all groups.
pub const GROUPS: &[&[Command]] = &[
    string::COMMANDS,
    generic::COMMANDS,
    list::COMMANDS,
    set::COMMANDS,
    hash::COMMANDS,
    sorted_set::COMMANDS,
    stream::COMMANDS,
    bitmap::COMMANDS,
    hyperloglog::COMMANDS,
    geo::COMMANDS,
    pubsub::COMMANDS,
    transaction::COMMANDS,
    scripting::COMMANDS,
    connection::COMMANDS,
    cluster::COMMANDS,
    shard::COMMANDS,
    server::COMMANDS,
    seawall_json::COMMANDS,
    seawall_search::COMMANDS,
    seawall_sketches::COMMANDS,
    seawall_timeseries::COMMANDS,
    seawall_vectors::COMMANDS,
    seawall_arrays::COMMANDS,
    seawall_pathhashes::COMMANDS,
];

/// The command table that a production node uses. Simulated nodes may get another one.
pub fn table() -> CommandTable {
    table_of(GROUPS)
}

/// A table of these commands, whose search indexes are saved and loaded with the keys.
#[doc(hidden)]
pub fn table_of(groups: &[&'static [Command]]) -> CommandTable {
    with_internals(CommandTable::new(groups))
}

/// Adds the state of search, and the commands that only the AOF and a primary may send.
fn with_internals(table: CommandTable) -> CommandTable {
    table
        .with_state::<seawall_search::Catalog>()
        .with_internal(seawall_search::INTERNAL_COMMANDS)
        .with_internal(bitmap::INTERNAL_COMMANDS)
}

/// The command table for a configuration: that of a sentinel, of a member of a group, or of any other server.
pub fn table_for(config: &seawall_config::Config) -> CommandTable {
    match config.sentinel {
        Some(_) => sentinel::table(),
        None if config.group.is_enabled() => group::table(),
        None => table(),
    }
}
