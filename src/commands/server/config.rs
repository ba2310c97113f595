//! CONFIG: reads and changes parameters, and resets the counters of INFO.

use seawall_config::{Apply, Config, SetError, rows};
use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::host::{Event, parameters};
use seawall_engine::{Call, Failure, Flow, Job, is_local};

use crate::help;

pub(super) const CONFIG: Command = Command {
    name: "config",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "2.0.0",
    summary: "Groups the commands for configuration parameters.",
    complexity: "Depends on subcommand.",
    subcommands: &[GET, HELP, RESETSTAT, REWRITE, SET],
    ..Command::DEFAULT
};

/// Common fields of the subcommands.
const SUBCOMMAND: Command = Command {
    flags: &[Flag::Admin, Flag::NoScript, Flag::Loading, Flag::Stale],
    group: Group::Server,
    since: "2.0.0",
    ..Command::DEFAULT
};

/// Tips for subcommands that a client of a cluster must send to all nodes, because each node has its own
/// configuration.
pub(super) const ON_ALL_NODES: &[&str] = &["request_policy:all_nodes", "response_policy:all_succeeded"];

const HELP: Command = Command {
    name: "config|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    since: "5.0.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..SUBCOMMAND
};

const GET: Command = Command {
    name: "config|get",
    arity: -3,
    summary: "Returns the names and values of the parameters that match the given patterns.",
    complexity: "O(N) where N is the number of configuration parameters provided",
    syntax: "parameter [parameter ...]",
    handler: get,
    ..SUBCOMMAND
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let patterns: Vec<&[u8]> = call.request.iter_from(2).collect();
    parameters::read(call.engine);
    let found = call.engine.config.get(&patterns);
    call.reply.map(found.len());
    for (name, value) in found {
        call.reply.bulk(&name);
        call.reply.bulk(&value);
    }
    Ok(())
}

const SET: Command = Command {
    name: "config|set",
    arity: -4,
    summary: "Sets one or more parameters, or none of them if one is invalid.",
    complexity: "O(N) where N is the number of configuration parameters provided",
    syntax: "parameter value [parameter value ...]",
    tips: ON_ALL_NODES,
    handler: set,
    ..SUBCOMMAND
};

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    if !call.len().is_multiple_of(2) {
        return Err(Failure::SYNTAX);
    }
    let pairs: Vec<_> = (2..call.len()).step_by(2).map(|at| (call.arg(at), call.arg(at + 1))).collect();
    let local = is_local(&call.session().peer);
    // While files are loaded, `dir` must not change: they are opened by names relative to the working
    // directory.
    let moves = pairs.iter().any(|(name, _)| name.eq_ignore_ascii_case(b"dir"));
    if moves && call.engine.persistence.loading().is_some() {
        return Err(Failure::LOADING);
    }
    let changes = parameters::set(call.engine, &pairs, local).map_err(|e| Failure::new(e.to_string()))?;
    let is_in_force = !changes.list.iter().any(|changed| changed.apply.reaches_outside());
    if changes.list.iter().any(|changed| changed.name == CHANGE_FEED) {
        if let Some(why) = call.obstacle_to_feed() {
            parameters::undo(call.engine, &changes);
            return Err(Failure::new(SetError::refused(CHANGE_FEED, why).to_string()));
        }
        call.update_feed(is_in_force);
    }
    call.engine.config.warnings(&changes).iter().for_each(|warning| tracing::warn!("{warning}"));
    call.engine.refresh_default_user();
    call.engine.refresh_cluster(call.now);
    seawall_engine::regions::update(call.engine, call.now);
    if changes.ask_for(Apply::Memory) {
        call.engine.memory_policy_changed();
    }
    if changes.list.iter().any(|changed| changed.name == "maxmemory") {
        call.engine.warn_of_low_limit();
    }
    if !is_in_force {
        // Some parameters take effect outside the engine. The node applies them and replies when all are in
        // force, or none.
        call.then(Flow::Job(Job::Configure(changes)));
    } else {
        // As in Redis, modules also hear of values that have stayed the same.
        let names = pairs.iter().filter_map(|(name, _)| main_name(&call.engine.config, name)).collect();
        call.engine.hosting.notify(Event::Parameters(names));
        match changes.replaces_passwords() && call.config().shares_users() {
            true => call.share_required_password(),
            false => call.reply.ok(),
        }
    }
    Ok(())
}

const CHANGE_FEED: &str = "change-feed";

fn main_name(config: &Config, name: &[u8]) -> Option<String> {
    rows::find(name)
        .map(|(row, _)| row.name.into())
        .or_else(|| config.loadable.parameter(name)?.names.first().cloned())
}

const RESETSTAT: Command = Command {
    name: "config|resetstat",
    arity: 2,
    summary: "Resets the counters that INFO shows.",
    tips: ON_ALL_NODES,
    handler: resetstat,
    ..SUBCOMMAND
};

fn resetstat(call: &mut Call<'_>) -> Result<(), Failure> {
    call.engine.stats.reset();
    call.engine.flex.iter_mut().for_each(|flex| flex.reset_statistics());
    call.engine.background.compression.reset_statistics();
    call.reply.ok();
    Ok(())
}

const REWRITE: Command = Command {
    name: "config|rewrite",
    arity: 2,
    since: "2.8.0",
    summary: "Writes the current parameters to the configuration file.",
    tips: ON_ALL_NODES,
    handler: rewrite,
    ..SUBCOMMAND
};

/// The path of the configuration file. Fails if the server was started without one. It also fetches the values
/// of modules for the rewrite.
pub(super) fn file(call: &mut Call<'_>) -> Result<String, Failure> {
    parameters::read(call.engine);
    let file = call.engine.identity.config_file.clone();
    match file.is_empty() {
        true => Err(Failure::fixed("ERR The server is running without a config file")),
        false => Ok(file),
    }
}

fn rewrite(call: &mut Call<'_>) -> Result<(), Failure> {
    let file = file(call)?;
    call.then(Flow::Job(Job::RewriteConfig(file)));
    Ok(())
}
