//! The commands.

mod aggregate;
mod common;
mod config;
mod cursor;
mod dropping;
mod editing;
mod hybrid;
mod info;
mod listing;
mod search;
mod shard_query;
mod spreading;
mod sync;

use seawall_engine::command::Command;

/// The commands of this family.
pub const COMMANDS: &[Command] = &[
    aggregate::AGGREGATE,
    config::CONFIG,
    cursor::CURSOR,
    dropping::DROP_INDEX,
    dropping::DROP_INDEX_IF_PRESENT,
    dropping::DROP,
    dropping::DROP_IF_PRESENT,
    editing::CREATE,
    editing::CREATE_IF_MISSING,
    editing::ALTER,
    editing::ALTER_IF_MISSING,
    editing::ALIAS_ADD,
    editing::ALIAS_ADD_IF_MISSING,
    editing::ALIAS_UPDATE,
    editing::ALIAS_DEL,
    editing::ALIAS_DEL_IF_PRESENT,
    editing::SYN_UPDATE,
    editing::DICT_ADD,
    editing::DICT_DEL,
    listing::LIST,
    listing::EXPORT,
    listing::SYN_DUMP,
    listing::DICT_DUMP,
    info::INFO,
    sync::SYNC,
    hybrid::HYBRID,
    search::SEARCH,
    shard_query::SHARD_QUERY,
];
