//! Server commands: configuration, statistics, persistence, replication and debugging.

mod acl;
mod audit;
mod backup;
mod command;
mod config;
mod databases;
mod debug;
mod hotkeys;
mod info;
mod latency;
mod lolwut;
mod memory;
pub(crate) mod module;
mod process;
mod region;
mod replication;
mod save;
mod slowlog;

use seawall_engine::command::Command;

/// The server commands.
pub const COMMANDS: &[Command] = &[
    acl::ACL,
    audit::AUDIT,
    backup::BACKUP,
    command::COMMAND,
    config::CONFIG,
    databases::DBSIZE,
    debug::DEBUG,
    region::REGION,
    replication::FAILOVER,
    databases::FLUSHALL,
    databases::FLUSHDB,
    hotkeys::HOTKEYS,
    info::INFO,
    latency::LATENCY,
    lolwut::LOLWUT,
    memory::MEMORY,
    module::MODULE,
    process::MONITOR,
    replication::PSYNC,
    replication::REPLCONF,
    replication::REPLICAOF,
    replication::ROLE,
    replication::SLAVEOF,
    replication::SYNC,
    process::SHUTDOWN,
    save::BGREWRITEAOF,
    save::BGSAVE,
    save::LASTSAVE,
    save::SAVE,
    slowlog::COMMANDLOG,
    slowlog::SLOWLOG,
    databases::SWAPDB,
    process::TIME,
];
