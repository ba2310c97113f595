//! SLOWLOG and COMMANDLOG. SLOWLOG shows the latest slow commands; COMMANDLOG also shows those with a large
//! request or reply.

use seawall_base::protocol::reply::Reply;
use seawall_base::text::number;
use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::stats::{CommandLog, CommandLogEntry};
use seawall_engine::{Call, Engine, Failure};

use crate::help;

pub(super) const SLOWLOG: Command = Command {
    name: "slowlog",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "2.2.12",
    summary: "Groups the commands for the slow log.",
    complexity: "Depends on subcommand.",
    subcommands: &[GET, HELP, LEN, RESET],
    ..Command::DEFAULT
};

/// Common fields of the subcommands.
const SUBCOMMAND: Command = Command {
    flags: &[Flag::Admin, Flag::Loading, Flag::Stale],
    group: Group::Server,
    since: "2.2.12",
    ..Command::DEFAULT
};

const HELP: Command = Command {
    name: "slowlog|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    since: "6.2.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

const GET: Command = Command {
    name: "slowlog|get",
    arity: -2,
    summary: "Returns the newest entries of the slow log: 10 by default, all with -1.",
    complexity: "O(N) where N is the number of entries returned",
    syntax: "[count]",
    tips: &["request_policy:all_nodes", "nondeterministic_output"],
    handler: get,
    ..SUBCOMMAND
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let wanted = match call.len() {
        2 => 10,
        3 => wanted(call)?,
        _ => return Err(Failure::subcommand("slowlog", call.arg(1))),
    };
    write_entries(&mut call.reply, &call.engine.slowlog, wanted);
    Ok(())
}

/// Parses argument 2 as the number of entries to return. -1 means all.
fn wanted(call: &Call<'_>) -> Result<usize, Failure> {
    let count = number::parse_i64(call.arg(2)).filter(|count| *count >= -1);
    let count = count.ok_or(Failure::fixed("ERR count should be greater than or equal to -1"))?;
    Ok(usize::try_from(count).unwrap_or(usize::MAX))
}

fn write_entries(reply: &mut Reply<'_>, log: &CommandLog, wanted: usize) {
    let entries = log.entries();
    let count = wanted.min(entries.len());
    reply.array(count);
    entries.take(count).for_each(|entry| write_entry(reply, entry));
}

fn write_entry(reply: &mut Reply<'_>, entry: &CommandLogEntry) {
    reply.array(6);
    reply.integer(entry.id as i64);
    reply.integer(entry.time.seconds());
    reply.integer(entry.figure as i64);
    reply.array(entry.arguments.len());
    entry.arguments.iter().for_each(|word| reply.bulk(word));
    reply.bulk(entry.peer.as_bytes());
    reply.bulk(&entry.client_name);
}

const LEN: Command = Command {
    name: "slowlog|len",
    arity: 2,
    summary: "Returns the number of slow log entries.",
    tips: &["request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"],
    handler: len,
    ..SUBCOMMAND
};

fn len(call: &mut Call<'_>) -> Result<(), Failure> {
    let entries = call.engine.slowlog.entries().len();
    call.reply.integer(entries as i64);
    Ok(())
}

const RESET: Command = Command {
    name: "slowlog|reset",
    arity: 2,
    summary: "Deletes all slow log entries.",
    complexity: "O(N) where N is the number of entries",
    tips: &["request_policy:all_nodes", "response_policy:all_succeeded"],
    handler: reset,
    ..SUBCOMMAND
};

fn reset(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.slowlog.clear();
    call.reply.ok();
    Ok(())
}

pub(super) const COMMANDLOG: Command = Command {
    name: "commandlog",
    data_use: DataUse::ByFlags,
    since: "8.1.0",
    summary: "Groups the commands for the logs of slow commands, large requests and large replies.",
    subcommands: &[LOG_GET, LOG_HELP, LOG_LEN, LOG_RESET],
    ..SLOWLOG
};

const LOG_HELP: Command = Command { name: "commandlog|help", since: "8.1.0", ..HELP };

const LOG_GET: Command = Command {
    name: "commandlog|get",
    arity: 4,
    since: "8.1.0",
    summary: "Returns the newest entries of a command log, or all with -1.",
    syntax: "count <SLOW | LARGE-REQUEST | LARGE-REPLY>",
    handler: log_get,
    ..GET
};

fn log_get(call: &mut Call<'_>) -> Result<(), Failure> {
    let wanted = wanted(call)?;
    let log = &*log(call.engine, call.request.arg(3))?;
    write_entries(&mut call.reply, log, wanted);
    Ok(())
}

/// Finds a log by its name in COMMANDLOG.
fn log<'e>(engine: &'e mut Engine, name: &[u8]) -> Result<&'e mut CommandLog, Failure> {
    match &*name.to_ascii_lowercase() {
        b"slow" => Ok(&mut engine.slowlog),
        b"large-request" => Ok(&mut engine.large_requests),
        b"large-reply" => Ok(&mut engine.large_replies),
        _ => Err(Failure::fixed("ERR type should be one of the following: slow, large-request, large-reply")),
    }
}

const LOG_LEN: Command = Command {
    name: "commandlog|len",
    arity: 3,
    since: "8.1.0",
    summary: "Returns the number of entries of a command log.",
    syntax: "<SLOW | LARGE-REQUEST | LARGE-REPLY>",
    handler: log_len,
    ..LEN
};

fn log_len(call: &mut Call<'_>) -> Result<(), Failure> {
    let entries = log(call.engine, call.request.arg(2))?.entries().len();
    call.reply.integer(entries as i64);
    Ok(())
}

const LOG_RESET: Command = Command {
    name: "commandlog|reset",
    arity: 3,
    since: "8.1.0",
    summary: "Deletes all entries of a command log.",
    syntax: "<SLOW | LARGE-REQUEST | LARGE-REPLY>",
    handler: log_reset,
    ..RESET
};

fn log_reset(call: &mut Call<'_>) -> Result<(), Failure> {
    log(call.engine, call.request.arg(2))?.clear();
    call.reply.ok();
    Ok(())
}
