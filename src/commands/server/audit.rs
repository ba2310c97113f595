//! AUDIT: the newest records of this node's audit log.

use seawall_engine::audit::Audit;
use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::{Call, Failure};

use crate::help;

const DEFAULT_COUNT: usize = 100;
const OFF: Failure = Failure::fixed("ERR The audit log is off. Set 'audit-log' and restart the server");

const BASE: Command = Command { group: Group::Server, since: "7.2.0", ..Command::DEFAULT };

pub(super) const AUDIT: Command = Command {
    name: "audit",
    arity: -2,
    summary: "Groups the commands for the audit log.",
    complexity: "Depends on subcommand.",
    subcommands: &[HELP, RECENT],
    ..BASE
};

const HELP: Command = Command {
    name: "audit|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Prints this help.",
    handler: help::of_container,
    ..BASE
};

const RECENT: Command = Command {
    name: "audit|recent",
    arity: -2,
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale],
    summary: "Returns this node's newest audit records as JSON, newest first: 100 by default.",
    complexity: "O(N) where N is the number of records returned",
    syntax: "[COUNT count]",
    tips: &["request_policy:all_nodes", "nondeterministic_output"],
    handler: recent,
    ..BASE
};

fn recent(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = match call.len() {
        2 => DEFAULT_COUNT,
        4 if call.arg_is(2, "count") => usize::try_from(call.integer(3)?)
            .map_err(|_| Failure::fixed("ERR value is out of range, must be positive"))?,
        _ => return Err(Failure::SYNTAX),
    };
    let records = Vec::from_iter(Audit::of_mut(call.engine).ok_or(OFF)?.recent().take(count));
    call.reply.array(records.len());
    records.into_iter().for_each(|record| call.reply.bulk(record));
    Ok(())
}
