//! MODULE, as far as it applies to a server without modules: clients call MODULE LIST to find out which are
//! loaded.

use seawall_engine::command::{Command, Flag, Group};
use seawall_engine::{Call, Failure};

use crate::help;

pub(super) const MODULE: Command = Command {
    name: "module",
    arity: -2,
    group: Group::Server,
    since: "4.0.0",
    summary: "Groups the commands for modules.",
    complexity: "Depends on subcommand.",
    subcommands: &[LIST, HELP],
    ..Command::DEFAULT
};

const LIST: Command = Command {
    name: "module|list",
    arity: 2,
    flags: &[Flag::Admin, Flag::NoScript],
    group: Group::Server,
    since: "4.0.0",
    summary: "Returns the loaded modules, which are always none here.",
    tips: &["nondeterministic_output_order"],
    handler: list,
    ..Command::DEFAULT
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
    call.reply.array(0);
    Ok(())
}
