//! The commands.

mod aggregate;
mod cluster_deletion;
mod common;
mod config;
mod cursor;
mod databases;
mod documents;
mod dropping;
mod editing;
mod errors;
mod explain;
mod hybrid;
mod info;
mod listing;
mod profile;
mod restoring;
mod search;
mod shard_query;
mod shard_terms;
mod spellcheck;
mod spreading;
mod suggestions;
mod sync;
mod tag_values;

use seawall_engine::command::Command;

/// The commands that only an AOF, a primary or the source of an import may send.
pub const INTERNAL_COMMANDS: &[Command] = &[restoring::RESTORE_IF_MISSING];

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
    documents::ADD,
    documents::DEL,
    documents::GET,
    documents::MGET,
    explain::EXPLAIN,
    explain::EXPLAINCLI,
    hybrid::HYBRID,
    profile::PROFILE,
    search::SEARCH,
    shard_query::SHARD_QUERY,
    shard_terms::SHARD_TERMS,
    spellcheck::SPELLCHECK,
    suggestions::SUGADD,
    suggestions::SUGDEL,
    suggestions::SUGGET,
    suggestions::SUGLEN,
    tag_values::TAGVALS,
];
