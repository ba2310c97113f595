//! The commands.

mod aggregate;
mod common;
mod cursor;
mod hybrid;
mod search;
mod shard_query;

use seawall_engine::command::Command;

/// The commands of this family.
pub const COMMANDS: &[Command] =
    &[aggregate::AGGREGATE, cursor::CURSOR, hybrid::HYBRID, search::SEARCH, shard_query::SHARD_QUERY];
