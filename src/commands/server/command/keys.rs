//! COMMAND GETKEYS and COMMAND GETKEYSANDFLAGS: which arguments of a given request are keys.

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_engine::command::{Command, Flag};
use seawall_engine::key_flags::{KeyFlags, NOT_KEY};
use seawall_engine::table::CommandTable;
use seawall_engine::{Call, Failure};

use super::describe::write_set;
use super::subcommand::SUBCOMMAND;

pub(super) const GETKEYS: Command = Command {
    name: "command|getkeys",
    arity: -3,
    summary: "Returns the keys in a given command line.",
    complexity: "O(N) where N is the number of arguments to the command",
    syntax: "command [arg [arg ...]]",
    handler: getkeys,
    ..SUBCOMMAND
};

pub(super) const GETKEYSANDFLAGS: Command = Command {
    name: "command|getkeysandflags",
    arity: -3,
    since: "7.0.0",
    summary: "Returns the keys in a given command line, with the type of access to each.",
    complexity: "O(N) where N is the number of arguments to the command",
    syntax: "command [arg [arg ...]]",
    handler: getkeysandflags,
    ..SUBCOMMAND
};

fn getkeys(call: &mut Call<'_>) -> Result<(), Failure> {
    let asked: OwnedRequest = call.request.iter_from(2).collect();
    let keys = keys(call.engine.table(), asked.request())?;
    call.reply.array(keys.len());
    keys.into_iter().for_each(|(key, _)| call.reply.bulk(key));
    Ok(())
}

fn getkeysandflags(call: &mut Call<'_>) -> Result<(), Failure> {
    let asked: OwnedRequest = call.request.iter_from(2).collect();
    let keys = keys(call.engine.table(), asked.request())?;
    call.reply.array(keys.len());
    for (key, flags) in keys {
        call.reply.array(2);
        call.reply.bulk(key);
        write_set(&mut call.reply, &flags.names());
    }
    Ok(())
}

/// The keys of a request, with their flags.
fn keys<'a>(table: &CommandTable, request: Request<'a>) -> Result<Vec<(&'a [u8], KeyFlags)>, Failure> {
    let command = named(table, request).ok_or(Failure::fixed("ERR Invalid command specified"))?;
    if command.keys.iter().all(|spec| spec.flags.contains(NOT_KEY)) {
        return Err(Failure::fixed("ERR The command has no key arguments"));
    }
    if !command.arity_fits(request.len()) {
        return Err(Failure::fixed("ERR Invalid number of arguments specified for command"));
    }
    let keys: Vec<_> = command.keys_of(request).collect();
    if keys.is_empty() && !command.has(Flag::NoMandatoryKeys) {
        return Err(Failure::fixed("ERR Invalid arguments specified for command"));
    }
    Ok(keys)
}

fn named(table: &CommandTable, request: Request<'_>) -> Option<&'static Command> {
    let id = table.find(request.name())?;
    if table.row(id).subcommands.is_empty() || request.len() == 1 {
        return Some(table.row(id).command);
    }
    table.find_subcommand(id, request.arg(1)).map(|sub| table.row(sub).command)
}
