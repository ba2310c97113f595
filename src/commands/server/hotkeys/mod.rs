//! HOTKEYS: tracks which keys take the most run time and traffic.

mod options;
mod report;

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::hot_keys::HotKeys;
use seawall_engine::{Call, Failure};

use crate::help;

pub(super) const HOTKEYS: Command = Command {
    name: "hotkeys",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "8.6.0",
    summary: "Groups the commands that find the keys with the most run time and traffic.",
    complexity: "Depends on subcommand.",
    subcommands: &[GET, HELP, RESET, START, STOP],
    ..Command::DEFAULT
};

/// Common fields of the subcommands.
const SUBCOMMAND: Command = Command {
    arity: 2,
    flags: &[Flag::Admin, Flag::NoScript],
    group: Group::Server,
    since: "8.6.0",
    tips: &["request_policy:special"],
    ..Command::DEFAULT
};

const HELP: Command = Command {
    name: "hotkeys|help",
    flags: &[Flag::Loading, Flag::Stale],
    since: "8.6.1",
    summary: "Prints this help.",
    tips: &[],
    handler: help::of_container,
    ..SUBCOMMAND
};

const START: Command = Command {
    name: "hotkeys|start",
    arity: -2,
    summary: "Starts to track keys by run time (CPU), traffic (NET) or both. Drops earlier results.",
    syntax: "METRICS count [CPU] [NET] [COUNT k:integer] [DURATION seconds] [SAMPLE ratio:integer] \
        [SLOTS count slot [slot ...]]",
    handler: start,
    ..SUBCOMMAND
};

fn start(call: &mut Call<'_>) -> Result<(), Failure> {
    if is_tracking(call) {
        return Err(Failure::fixed("ERR hotkey tracking session already in progress"));
    }
    let (options, seed) = (options::parse(call)?, call.engine.random());
    call.engine.hot_keys.start(options, seed, call.now, call.engine.process_cpu);
    call.reply.ok();
    Ok(())
}

const STOP: Command = Command {
    name: "hotkeys|stop",
    summary: "Stops tracking, and keeps the results.",
    handler: stop,
    ..SUBCOMMAND
};

fn stop(call: &mut Call<'_>) -> Result<(), Failure> {
    match is_tracking(call) && call.engine.hot_keys.stop(call.now.mono, call.engine.process_cpu) {
        true => call.reply.ok(),
        false => call.reply.null(),
    }
    Ok(())
}

const GET: Command = Command {
    name: "hotkeys|get",
    summary: "Returns the hottest keys and the totals, during tracking or after it.",
    complexity: "O(K) where K is the number of keys returned",
    tips: &["nondeterministic_output", "request_policy:special", "response_policy:special"],
    handler: get,
    ..SUBCOMMAND
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let is_tracking = is_tracking(call);
    report::write(call, is_tracking);
    Ok(())
}

const RESET: Command = Command {
    name: "hotkeys|reset",
    summary: "Drops the results and frees their memory. Tracking must have stopped.",
    handler: reset,
    ..SUBCOMMAND
};

fn reset(call: &mut Call<'_>) -> Result<(), Failure> {
    if is_tracking(call) {
        return Err(Failure::fixed("ERR hotkey tracking session in progress, stop tracking first"));
    }
    call.engine.hot_keys = HotKeys::default();
    call.reply.ok();
    Ok(())
}

/// The duration may have passed since the last tick.
fn is_tracking(call: &mut Call<'_>) -> bool {
    call.engine.hot_keys.stop_if_due(call.now.mono, call.engine.process_cpu);
    call.engine.hot_keys.is_tracking()
}
