//! CLUSTER, CLUSTERSCAN, ASKING, READONLY, READWRITE and TRIMSLOTS.

mod access;
mod establish;
mod imports;
mod info;
mod members;
mod migration;
mod scan;
mod slot_jobs;
mod slot_stats;
mod slots;
mod views;

use seawall_engine::command::{Category, Command, DataUse, Flag, Group};
use seawall_engine::session::Session;
use seawall_engine::{Call, Failure};

use super::help;

pub(crate) use slots::slot;

/// The cluster commands.
pub const COMMANDS: &[Command] = &[CLUSTER, scan::CLUSTERSCAN, ASKING, READONLY, READWRITE, TRIMSLOTS];

const CLUSTER: Command = Command {
    name: "cluster",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Cluster,
    since: "3.0.0",
    summary: "Groups the commands for Redis Cluster.",
    complexity: "Depends on subcommand.",
    subcommands: SUBCOMMANDS,
    ..Command::DEFAULT
};

const READONLY: Command = Command {
    name: "readonly",
    data_use: DataUse::ByFlags,
    summary: "Allows the connection to read from a cluster replica.",
    handler: |call| set_mode(call, |session| session.accepts_replica = true),
    ..CONNECTION
};

const READWRITE: Command = Command {
    name: "readwrite",
    data_use: DataUse::ByFlags,
    summary: "Reverts READONLY.",
    handler: |call| set_mode(call, |session| session.accepts_replica = false),
    ..CONNECTION
};

const ASKING: Command = Command {
    name: "asking",
    data_use: DataUse::ByFlags,
    flags: &[Flag::Fast],
    summary: "Allows the next command to use a hash slot that this node is importing.",
    handler: |call| set_mode(call, |session| session.asking_for = session.commands + 1),
    ..CONNECTION
};

const TRIMSLOTS: Command = Command {
    name: "trimslots",
    arity: -5,
    flags: &[Flag::Write],
    categories: &[Category::Keyspace, Category::Dangerous],
    group: Group::Server,
    since: "8.4.0",
    summary: "Deletes the keys of hash slots that this node does not serve.",
    complexity: "O(N) where N is the number of keys removed",
    syntax: "RANGES numranges start-slot end-slot [start-slot end-slot ...]",
    handler: imports::trimslots,
    ..Command::DEFAULT
};

/// Common fields of the commands that set a mode of their connection.
const CONNECTION: Command = Command {
    arity: 1,
    flags: &[Flag::Loading, Flag::Stale, Flag::Fast],
    categories: &[Category::Connection],
    ..VIEW
};

/// Common fields of the subcommands that only read.
const VIEW: Command = Command {
    flags: &[Flag::Loading, Flag::Stale],
    group: Group::Cluster,
    since: "3.0.0",
    ..Command::DEFAULT
};

/// Common fields of the subcommands that change the cluster.
const CHANGE: Command = Command { flags: &[Flag::Admin, Flag::Stale, Flag::NoAsyncLoading], ..VIEW };

const SUBCOMMANDS: &[Command] = &[
    Command {
        name: "cluster|addslots",
        arity: -3,
        summary: "Assigns hash slots to this node.",
        syntax: "slot [slot ...]",
        handler: slots::add,
        ..CHANGE
    },
    Command {
        name: "cluster|addslotsrange",
        arity: -4,
        since: "7.0.0",
        summary: "Assigns ranges of hash slots to this node.",
        syntax: "start-slot end-slot [start-slot end-slot ...]",
        handler: slots::add,
        ..CHANGE
    },
    Command {
        name: "cluster|bumpepoch",
        arity: 2,
        summary: "Increments the configuration epoch of this node.",
        tips: &["nondeterministic_output"],
        handler: members::bumpepoch,
        ..CHANGE
    },
    Command {
        name: "cluster|cancelslotmigrations",
        arity: 2,
        since: "9.0.0",
        summary: "Cancels the atomic slot migrations of which this node is the source.",
        handler: slot_jobs::cancelslotmigrations,
        ..CHANGE
    },
    Command {
        name: "cluster|count-failure-reports",
        arity: 3,
        flags: &[Flag::Admin, Flag::Stale],
        summary: "Returns the number of nodes that report a node as failing.",
        syntax: "node-id",
        tips: &["nondeterministic_output"],
        handler: views::count_failure_reports,
        ..VIEW
    },
    Command {
        name: "cluster|countkeysinslot",
        arity: 3,
        flags: &[Flag::Stale],
        summary: "Returns the number of keys in one hash slot.",
        syntax: "slot",
        handler: slots::countkeysinslot,
        ..VIEW
    },
    Command {
        name: "cluster|delslots",
        arity: -3,
        summary: "Removes hash slots from this node.",
        syntax: "slot [slot ...]",
        handler: slots::delete,
        ..CHANGE
    },
    Command {
        name: "cluster|delslotsrange",
        arity: -4,
        since: "7.0.0",
        summary: "Removes ranges of hash slots from this node.",
        syntax: "start-slot end-slot [start-slot end-slot ...]",
        handler: slots::delete,
        ..CHANGE
    },
    Command {
        name: "cluster|failover",
        arity: -2,
        summary: "Promotes this replica to the primary of its shard.",
        syntax: "[FORCE | TAKEOVER]",
        handler: members::failover,
        ..CHANGE
    },
    Command {
        name: "cluster|flushslot",
        arity: -3,
        flags: &[Flag::Write, Flag::Admin, Flag::NoAsyncLoading],
        categories: &[Category::Keyspace],
        since: "9.0.0",
        summary: "Deletes the keys of a hash slot.",
        complexity: "O(N) where N is the number of keys removed",
        syntax: "slot [ASYNC | SYNC]",
        handler: imports::flushslot,
        ..CHANGE
    },
    Command {
        name: "cluster|flushslots",
        arity: 2,
        summary: "Removes all hash slots from this node.",
        handler: slots::flushslots,
        ..CHANGE
    },
    Command {
        name: "cluster|forget",
        arity: 3,
        summary: "Removes a node from this node's list of known nodes.",
        syntax: "node-id",
        handler: members::forget,
        ..CHANGE
    },
    Command {
        name: "cluster|getkeysinslot",
        arity: 4,
        flags: &[Flag::Stale],
        summary: "Returns keys of a hash slot, up to a limit.",
        syntax: "slot count",
        tips: &["nondeterministic_output"],
        handler: slots::getkeysinslot,
        ..VIEW
    },
    Command {
        name: "cluster|getslotmigrations",
        arity: 2,
        flags: &[Flag::Admin, Flag::Loading, Flag::Stale],
        since: "9.0.0",
        summary: "Lists the current and recent atomic slot migrations of this node.",
        handler: slot_jobs::getslotmigrations,
        ..CHANGE
    },
    Command {
        name: "cluster|help",
        arity: 2,
        since: "5.0.0",
        summary: "Prints this help.",
        handler: help,
        ..VIEW
    },
    Command {
        name: "cluster|info",
        arity: 2,
        summary: "Returns the state of the cluster.",
        tips: &["nondeterministic_output"],
        handler: info::info,
        ..VIEW
    },
    Command {
        name: "cluster|keyslot",
        arity: 3,
        flags: &[Flag::Stale],
        summary: "Computes the hash slot of a key.",
        syntax: "key",
        handler: slots::keyslot,
        ..VIEW
    },
    Command {
        name: "cluster|links",
        arity: 2,
        flags: &[Flag::Stale],
        since: "7.0.0",
        summary: "Lists the connections to and from other nodes.",
        tips: &["nondeterministic_output"],
        handler: views::links,
        ..VIEW
    },
    Command {
        name: "cluster|local",
        arity: 2,
        flags: &[Flag::Fast],
        since: "8.8.0",
        summary: "Makes the next query by labels answer for this shard alone, and returns the ranges of its slots.",
        handler: views::local,
        ..VIEW
    },
    Command {
        name: "cluster|meet",
        arity: -4,
        summary: "Connects this node to another node, so that both are in the same cluster.",
        syntax: "ip port [cluster-bus-port]",
        handler: members::meet,
        ..CHANGE
    },
    Command {
        name: "cluster|migrateslots",
        arity: -4,
        since: "9.0.0",
        summary: "Moves hash slots with their keys to other nodes, atomically.",
        syntax: "SLOTSRANGE start-slot end-slot [start-slot end-slot ...] NODE node-id [SLOTSRANGE ...]",
        handler: slot_jobs::migrateslots,
        ..CHANGE
    },
    Command {
        name: "cluster|migration",
        arity: -4,
        since: "8.4.0",
        summary: "Imports hash slots atomically, or lists or cancels such migrations.",
        syntax: "<IMPORT start-slot end-slot [start-slot end-slot ...] | CANCEL <ID task-id | ALL> | STATUS <ID task-id | ALL>>",
        handler: migration::migration,
        ..CHANGE
    },
    Command {
        name: "cluster|myid",
        arity: 2,
        summary: "Returns the cluster ID of this node.",
        handler: views::myid,
        ..VIEW
    },
    Command {
        name: "cluster|myshardid",
        arity: 2,
        since: "7.2.0",
        summary: "Returns the ID of the shard of this node.",
        tips: &["nondeterministic_output"],
        handler: views::myshardid,
        ..VIEW
    },
    Command {
        name: "cluster|nodes",
        arity: 2,
        summary: "Returns all known nodes, in the format of nodes.conf.",
        tips: &["nondeterministic_output"],
        handler: views::nodes,
        ..VIEW
    },
    Command {
        name: "cluster|replicas",
        arity: 3,
        flags: &[Flag::Admin, Flag::Stale],
        since: "5.0.0",
        summary: "Lists the replicas of a primary.",
        syntax: "node-id",
        tips: &["nondeterministic_output"],
        handler: views::replicas,
        ..VIEW
    },
    Command {
        name: "cluster|replicate",
        arity: -3,
        summary: "Makes this node a replica of another.",
        syntax: "node-id",
        handler: members::replicate,
        ..CHANGE
    },
    Command {
        name: "cluster|reset",
        arity: -2,
        flags: &[Flag::Admin, Flag::NoScript, Flag::Stale],
        summary: "Removes all knowledge of the cluster from this node.",
        syntax: "[HARD | SOFT]",
        handler: members::reset,
        ..VIEW
    },
    Command {
        name: "cluster|saveconfig",
        arity: 2,
        summary: "Writes the cluster configuration to nodes.conf.",
        handler: members::saveconfig,
        ..CHANGE
    },
    Command {
        name: "cluster|set-config-epoch",
        arity: 3,
        summary: "Sets the configuration epoch of a new node.",
        syntax: "config-epoch",
        handler: members::set_config_epoch,
        ..CHANGE
    },
    Command {
        name: "cluster|setslot",
        arity: -4,
        flags: &[Flag::Admin, Flag::Stale, Flag::NoAsyncLoading, Flag::MayReplicate],
        summary: "Sets the owner of a hash slot, or its state during a migration.",
        syntax: "slot <IMPORTING node-id | MIGRATING node-id | NODE node-id | STABLE>",
        handler: slots::setslot,
        ..CHANGE
    },
    Command {
        name: "cluster|shards",
        arity: 2,
        since: "7.0.0",
        summary: "Lists the shards with their hash slots and nodes.",
        tips: &["nondeterministic_output"],
        handler: views::shards,
        ..VIEW
    },
    Command {
        name: "cluster|slaves",
        arity: 3,
        flags: &[Flag::Admin, Flag::Stale],
        summary: "Lists the replicas of a primary.",
        syntax: "node-id",
        tips: &["nondeterministic_output"],
        handler: views::replicas,
        ..VIEW
    },
    Command {
        name: "cluster|slot-stats",
        arity: -4,
        since: "8.0.0",
        summary: "Returns the keys, memory, run time and traffic of the hash slots of this shard.",
        complexity: "O(N log N) where N is the number of hash slots",
        syntax: "<SLOTSRANGE start-slot end-slot | ORDERBY metric [LIMIT limit] [ASC | DESC]>",
        tips: &["nondeterministic_output", "request_policy:all_shards"],
        handler: slot_stats::slot_stats,
        ..VIEW
    },
    Command {
        name: "cluster|slots",
        arity: 2,
        summary: "Lists the hash slots with the nodes that serve them.",
        tips: &["nondeterministic_output"],
        handler: views::slots,
        ..VIEW
    },
    Command {
        name: "cluster|syncslots",
        arity: -3,
        since: "9.0.0",
        summary: "Carries an atomic slot migration between nodes. Not for clients.",
        syntax: "subcommand [argument ...]",
        handler: imports::syncslots,
        ..CHANGE
    },
];

fn help(call: &mut Call<'_>) -> Result<(), Failure> {
    access::routes(call)?;
    help::of_container(call)
}

fn set_mode(call: &mut Call<'_>, set: fn(&mut Session)) -> Result<(), Failure> {
    if call.engine.group.is_none() || call.arg_is(0, "asking") {
        access::routes(call)?;
    }
    set(call.session());
    call.reply.ok();
    Ok(())
}
