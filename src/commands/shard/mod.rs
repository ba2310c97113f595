//! SHARD: what operators, other shards and the log tell a shard of a strong cluster. Each server has it, since any may
//! follow a member or load its AOF.

mod handlers;
mod info;

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_ha::shard::Request;

use crate::help;

/// The commands of a strong cluster.
pub const COMMANDS: &[Command] = &[SHARD];

const VIEW: Command = Command {
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    group: Group::Cluster,
    since: "8.8.0",
    ..Command::DEFAULT
};

/// Common fields of the subcommands that add a record. That is always a batch of its own.
const CHANGE: Command =
    Command { arity: 3, flags: &[Flag::Write, Flag::Admin, Flag::NoScript, Flag::NoMulti], ..VIEW };

const SHARD: Command = Command {
    name: "shard",
    arity: -2,
    data_use: DataUse::ByFlags,
    flags: &[],
    summary: "Inspects and changes the place of this group in a strong cluster.",
    complexity: "Depends on subcommand.",
    subcommands: SUBCOMMANDS,
    ..VIEW
};

const SUBCOMMANDS: &[Command] = &[
    Command {
        name: "shard|create",
        arity: 2,
        summary: "Makes this group the first shard of a new cluster, with all hash slots.",
        handler: handlers::create,
        ..CHANGE
    },
    Command {
        name: "shard|data",
        flags: &[Flag::Write, Flag::Admin, Flag::NoScript, Flag::NoMulti, Flag::SkipCommandLog],
        summary: "Adds keys to the import of this connection (internal command).",
        syntax: "commands",
        handler: handlers::data,
        ..CHANGE
    },
    Command {
        name: "shard|drop",
        summary: "Ends an import that its source has aborted (internal command).",
        syntax: "move",
        handler: |call| handlers::decide(call, Request::Drop),
        ..CHANGE
    },
    Command {
        name: "shard|forget",
        summary: "Removes another shard from the cluster for good.",
        syntax: "shard-id",
        handler: handlers::forget,
        ..CHANGE
    },
    Command { name: "shard|help", summary: "Prints this help.", handler: help::of_container, ..VIEW },
    Command {
        name: "shard|import",
        arity: -6,
        summary: "Begins an import of hash slots on this connection (internal command).",
        syntax: "move name bytes functions",
        handler: handlers::import,
        ..CHANGE
    },
    Command {
        name: "shard|info",
        flags: &[Flag::Loading, Flag::Stale, Flag::AllowBusy],
        summary: "Returns the hash slots and the job of this shard, and why it does not serve.",
        handler: info::info,
        ..VIEW
    },
    Command {
        name: "shard|join",
        summary: "Makes this empty group a shard of the cluster from which SHARD STATE has come.",
        syntax: "state",
        handler: handlers::join,
        ..CHANGE
    },
    Command {
        name: "shard|leave",
        arity: 2,
        summary: "Takes this shard out of its cluster. It must have no hash slots.",
        handler: handlers::leave,
        ..CHANGE
    },
    Command {
        name: "shard|publish",
        arity: 5,
        flags: &[Flag::Admin, Flag::NoScript, Flag::NoMulti, Flag::Loading, Flag::Stale, Flag::AllowBusy],
        summary: "Delivers a message that was published at another member (internal command).",
        syntax: "cluster-id channel message",
        handler: handlers::publish,
        ..VIEW
    },
    Command {
        name: "shard|record",
        summary: "Changes the state of a shard as its log says (internal command).",
        syntax: "record",
        handler: handlers::record,
        ..CHANGE
    },
    Command {
        name: "shard|resume",
        arity: 2,
        summary: "Makes this superseded copy the shard again, after the other copy is lost.",
        handler: handlers::resume,
        ..CHANGE
    },
    Command {
        name: "shard|seal",
        arity: -6,
        summary: "Confirms that an import has all keys (internal command).",
        syntax: "move keys checksum functions",
        handler: handlers::seal,
        ..CHANGE
    },
    Command {
        name: "shard|settle",
        summary: "Carries out a step of 'seawall cluster repair' (internal command).",
        syntax: "assignment",
        handler: handlers::assign,
        ..CHANGE
    },
    Command {
        name: "shard|state",
        flags: &[Flag::Admin, Flag::NoScript, Flag::Stale],
        summary: "Returns the committed state of this shard as JSON.",
        handler: handlers::state,
        ..VIEW
    },
    Command {
        name: "shard|take",
        summary: "Makes this shard the owner of hash slots that their source has given (internal command).",
        syntax: "move",
        handler: |call| handlers::decide(call, Request::Take),
        ..CHANGE
    },
    Command {
        name: "shard|watch",
        arity: -5,
        flags: &[Flag::Admin, Flag::NoScript, Flag::NoMulti, Flag::Loading, Flag::Stale, Flag::AllowBusy],
        summary: "Makes this connection get the reports of this shard (internal command).",
        syntax: "shard-id report timeout-ms",
        handler: handlers::watch,
        ..VIEW
    },
];
