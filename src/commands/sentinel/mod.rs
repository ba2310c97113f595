//! SENTINEL, and the smaller command table of a sentinel.

mod asked;
mod changed;
mod failover;
mod fields;
mod forget;
mod listed;
mod report;
mod settings;
mod shared;
mod simulate;
mod state;

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::table::CommandTable;

use crate::GROUPS;

/// Commands that a sentinel has like any other server.
const SHARED: [&str; 13] = [
    "acl",
    "audit",
    "auth",
    "client",
    "command",
    "hello",
    "info",
    "ping",
    "shutdown",
    "subscribe",
    "psubscribe",
    "unsubscribe",
    "punsubscribe",
];

/// The commands that only a sentinel has.
pub const COMMANDS: &[Command] = &[SENTINEL, asked::PUBLISH, state::ROLE];

const SENTINEL: Command = Command {
    name: "sentinel",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[Flag::Admin],
    group: Group::Sentinel,
    since: "2.8.4",
    summary: "Inspects and changes what a sentinel monitors.",
    complexity: "Depends on subcommand.",
    subcommands: &[
        state::CKQUORUM,
        settings::CONFIG,
        settings::DEBUG,
        changed::FLUSHCONFIG,
        failover::FAILOVER,
        forget::FORGET,
        asked::GET_PRIMARY,
        asked::GET_PRIMARY_NEWER,
        state::HELP,
        state::INFO_CACHE,
        asked::IS_DOWN,
        asked::IS_DOWN_NEWER,
        listed::MASTER,
        listed::MASTERS,
        changed::MONITOR,
        state::MYID,
        state::PENDING_SCRIPTS,
        listed::PRIMARIES,
        listed::PRIMARY,
        changed::REMOVE,
        listed::REPLICAS,
        changed::RESET,
        listed::SENTINELS,
        changed::SET,
        listed::SLAVES,
        report::REPORT,
        simulate::SIMULATE_FAILURE,
    ],
    ..Command::DEFAULT
};

/// The command table of a sentinel.
pub fn table() -> CommandTable {
    let all = GROUPS.iter().flat_map(|group| group.iter());
    CommandTable::of(all.filter(|command| SHARED.contains(&command.name)).chain(COMMANDS))
}
