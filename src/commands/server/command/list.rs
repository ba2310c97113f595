//! COMMAND LIST: the names of commands, optionally filtered.

use seawall_base::text::{Case, Glob};
use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure};

use super::subcommand::SUBCOMMAND;

pub(super) const LIST: Command = Command {
    name: "command|list",
    arity: -2,
    since: "7.0.0",
    summary: "Returns the names of all commands, optionally filtered.",
    complexity: "O(N) where N is the number of commands",
    syntax: "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
    tips: &["nondeterministic_output_order"],
    handler: list,
    ..SUBCOMMAND
};

/// The filter of COMMAND LIST.
enum Filter<'a> {
    All,
    None,
    Category(Category),
    Module(&'a [u8]),
    Pattern(Glob<'a>),
}

fn list(call: &mut Call<'_>) -> Result<(), Failure> {
    let filter = filter(call)?;
    let fits = |command: &&'static Command| match filter {
        Filter::All => true,
        Filter::None => false,
        Filter::Module(name) => command.module_name().is_some_and(|own| own.as_bytes() == name),
        Filter::Category(category) => command.is_in(category),
        Filter::Pattern(ref pattern) => pattern.matches(command.name.as_bytes()),
    };
    let table = call.engine.table();
    let commands = table.names().map(|(_, id)| table.row(id).command);
    let all = commands.flat_map(|command| std::iter::once(command).chain(command.subcommands));
    let listed: Vec<_> = all.filter(fits).collect();
    call.reply.array(listed.len());
    listed.into_iter().for_each(|command| call.reply.bulk(command.name.as_bytes()));
    Ok(())
}

fn filter<'a>(call: &Call<'a>) -> Result<Filter<'a>, Failure> {
    if call.len() == 2 {
        return Ok(Filter::All);
    }
    if call.len() != 5 || !call.arg_is(2, "filterby") {
        return Err(Failure::SYNTAX);
    }
    let wanted = call.arg(4);
    match call.arg(3).to_ascii_lowercase().as_slice() {
        b"module" => Ok(Filter::Module(wanted)),
        b"aclcat" => Ok(call.engine.table().category(wanted).map_or(Filter::None, Filter::Category)),
        b"pattern" => Ok(Filter::Pattern(Glob::new(wanted, Case::Ignored))),
        _ => Err(Failure::SYNTAX),
    }
}
