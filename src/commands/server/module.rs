//! MODULE: lists the modules, and loads one while the server runs.

use seawall_base::protocol::request::OwnedRequest;
use seawall_config::Place;
use seawall_config::loadable::{ModuleLine, ParameterLine};
use seawall_config::loadmodule::is_loadable;
use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::host::{self, Situation};
use seawall_engine::{Call, Failure, is_local};

use crate::help;

const NOT_ENABLED: &str = "ERR MODULE command not allowed. Add a line 'loadmodule' to the configuration file, or set \
    enable-module-command there to \"yes\", or to \"local\" for local connections. Both need a restart.";
const NOT_LOADED: Failure = Failure::fixed("ERR Error loading the extension. Please check the server logs.");
const NO_UNLOAD: Failure =
    Failure::fixed("ERR Error unloading module: a module stays loaded until the server restarts");
/// A request has no position in a file.
const NOWHERE: Place = Place { source: String::new(), line: 0, text: String::new() };

pub(super) const MODULE: Command = Command {
    name: "module",
    arity: -2,
    data_use: DataUse::ByFlags,
    group: Group::Server,
    since: "4.0.0",
    summary: "Groups the commands for modules.",
    complexity: "Depends on subcommand.",
    subcommands: &[LIST, LOAD, LOADEX, UNLOAD, HELP],
    ..Command::DEFAULT
};

const LIST: Command = Command {
    name: "module|list",
    arity: 2,
    flags: &[Flag::Admin, Flag::NoScript],
    group: Group::Server,
    since: "4.0.0",
    summary: "Returns the modules that are built in or loaded.",
    tips: &["nondeterministic_output_order"],
    handler: list,
    ..Command::DEFAULT
};

const LOAD: Command = Command {
    name: "module|load",
    arity: -3,
    flags: &[Flag::Admin, Flag::NoScript, Flag::NoAsyncLoading],
    summary: "Loads a module, if enable-module-command allows it.",
    syntax: "path [arg [arg ...]]",
    tips: &[],
    handler: |call| load(call, Vec::new(), 3),
    ..LIST
};

const LOADEX: Command = Command {
    name: "module|loadex",
    since: "7.0.0",
    summary: "Loads a module with values for its parameters, if enable-module-command allows it.",
    syntax: "path [CONFIG name value [CONFIG name value ...]] [ARGS args [args ...]]",
    handler: loadex,
    ..LOAD
};

const UNLOAD: Command = Command {
    name: "module|unload",
    arity: 3,
    summary: "Returns an error, because a module stays loaded until the server restarts.",
    syntax: "name",
    handler: |_| Err(NO_UNLOAD),
    ..LOAD
};

const HELP: Command = Command {
    name: "module|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    group: Group::Server,
    since: "5.0.0",
    summary: "Prints this help.",
    handler: help::of_container,
    ..Command::DEFAULT
};

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    write_modules(call, true);
    Ok(())
}

/// The reply of MODULE LIST, which is also a part of HELLO's.
pub(crate) fn write_modules(call: &mut Call<'_>, shows_arguments: bool) {
    let (table, reply) = (call.engine.table(), &mut call.reply);
    reply.array(table.modules().count());
    for (name, version) in table.modules() {
        let loaded = call.engine.hosting.loaded().iter().find(|it| it.name == name);
        let arguments = loaded.filter(|_| shows_arguments).map_or(&[][..], |it| &it.arguments);
        reply.map(4);
        reply.text_field("name", name);
        reply.integer_field("ver", version);
        reply.text_field("path", loaded.map_or(&[][..], |it| &it.path));
        reply.bulk(b"args");
        reply.array(arguments.len());
        arguments.iter().for_each(|argument| reply.bulk(argument));
    }
}

/// Whether MODULE LIST would show this client any loaded module.
pub(crate) fn may_list_modules(call: &Call<'_>) -> bool {
    let (engine, user) = (&*call.engine, call.engine.sessions[call.client].shown_user());
    let list = engine.hosting.loaded().first().map(|_| OwnedRequest::from_iter(["module", "list"]));
    let is_allowed =
        |list| engine.command_of(list).is_some_and(|id| engine.denial(user, call.client, id, list).is_none());
    list.as_ref().map(OwnedRequest::request).is_some_and(is_allowed)
}

fn loadex(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut at, mut parameters) = (3, Vec::new());
    while at + 2 < call.len() && call.arg_is(at, "config") {
        parameters.push(ParameterLine::new(call.arg(at + 1), call.arg(at + 2).to_vec(), &NOWHERE));
        at += 3;
    }
    if at < call.len() && !call.arg_is(at, "args") {
        return Err(Failure::SYNTAX);
    }
    load(call, parameters, at + 1)
}

fn load(call: &mut Call<'_>, parameters: Vec<ParameterLine>, first_argument: usize) -> Result<(), Failure> {
    obstacle(call).map_or(Ok(()), |text| Err(Failure::fixed(text)))?;
    let arguments = call.request.iter().skip(first_argument).map(<[u8]>::to_vec).collect();
    let line = ModuleLine { path: call.arg(2).to_vec(), arguments, place: NOWHERE };
    // The module may write while it starts. Even then no replica and no AOF must get this command.
    call.propagate_nothing();
    host::load(call.engine, line, parameters).map_err(|reason| {
        tracing::warn!(
            "Module {} failed to load. {}",
            call.arg(2).escape_ascii(),
            reason.replace(char::is_control, " ")
        );
        NOT_LOADED
    })?;
    call.reply.ok();
    Ok(())
}

fn obstacle(call: &Call<'_>) -> Option<&'static str> {
    let (config, situation) = (&call.engine.config, Situation::of(call.engine, call.now.mono));
    if call.is_applying() || situation.is_in_script || situation.is_called_by_module {
        Some("ERR Only a client can load a module")
    } else if !config.enable_module_command.allows(is_local(&call.engine.sessions[call.client].peer)) {
        Some(NOT_ENABLED)
    } else if config.group.is_enabled() {
        Some(
            "ERR A member of a group loads modules only at its start. Add a line 'loadmodule' at every member",
        )
    } else if config.region.is_enabled() {
        Some("ERR Modules are not supported in an active-active region")
    } else {
        (!is_loadable(call.arg(2)))
            .then_some("ERR A module with this file name is built in or skipped, and is never loaded")
    }
}
