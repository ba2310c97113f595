//! MODULE, as far as it applies to modules that are built in: clients call MODULE LIST to find out which there are.

use seawall_engine::command::{Command, DataUse, Flag, Group};
use seawall_engine::{Call, Failure};

use crate::help;

pub(super) const MODULE: Command = Command {
    name: "module",
    arity: -2,
    data_use: DataUse::ByFlags,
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
    summary: "Returns the modules that are built in.",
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
    write_modules(call);
    Ok(())
}

/// The reply of MODULE LIST, which is also a part of HELLO's.
pub(crate) fn write_modules(call: &mut Call<'_>) {
    let (table, reply) = (call.engine.table(), &mut call.reply);
    reply.array(table.modules().count());
    for (name, version) in table.modules() {
        reply.map(4);
        reply.text_field("name", name);
        reply.integer_field("ver", version);
        reply.text_field("path", "");
        reply.bulk(b"args");
        reply.array(0);
    }
}
