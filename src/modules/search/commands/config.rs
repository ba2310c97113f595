//! FT.CONFIG, the older way to the parameters `search-*`.

use seawall_base::protocol::Version;
use seawall_base::protocol::reply::Reply;
use seawall_config::row::{Mutability, Row};
use seawall_config::search::{option, options, parameter_value};
use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};

use super::common::READ;
use crate::arguments::{MISSING, keyword};
use crate::catalog::Catalog;

pub const CONFIG: Command = Command {
    name: "ft.config",
    arity: -3,
    flags: &[Flag::NoScript],
    categories: &[Category::Named("search"), Category::Admin],
    summary: "Reads or sets the parameters of search on this node.",
    complexity: "O(1)",
    syntax: "<GET | SET | HELP> option [value]",
    handler: config,
    ..READ
};

fn config(call: &mut Call<'_>) -> Result<(), Failure> {
    match &keyword(call.arg(1))[..] {
        b"GET" => show(call, false),
        b"HELP" => show(call, true),
        b"SET" => return set(call),
        _ => return Err(Failure::fixed("No such configuration action")),
    }
    Ok(())
}

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let row = option(call.arg(2)).ok_or(Failure::fixed("Invalid option"))?;
    if row.mutability != Mutability::Mutable {
        return Err(Failure::fixed("Not modifiable at runtime"));
    }
    let value = call.request.iter_from(3).next().ok_or(Failure::fixed(MISSING))?;
    call.set_parameter(row.name, parameter_value(row, value))?;
    call.reply.simple(if call.len() > 4 { "EXCESSARGS" } else { "OK" });
    Ok(())
}

fn show(call: &mut Call<'_>, has_help: bool) {
    let (wanted, (_, data, reply)) = (call.arg(2), call.state::<Catalog>());
    let found =
        Vec::from_iter(options().filter(|it| wanted == b"*" || wanted.eq_ignore_ascii_case(it.0.as_bytes())));
    if reply.version() == Version::Resp2 {
        reply.array(found.len())
    } else {
        reply.map(found.len())
    };
    for (name, row) in found {
        write_head(reply, &name, has_help.then_some(row));
        match data.config().search().option_value(row) {
            Some(value) => reply.bulk(value),
            None => reply.null(),
        }
    }
}

/// All that stands before the value of an option.
fn write_head(reply: &mut Reply<'_>, name: &str, help: Option<&Row>) {
    let is_flat = reply.version() == Version::Resp2;
    if is_flat {
        reply.array(if help.is_some() { 5 } else { 2 });
    }
    reply.simple(name);
    let Some(row) = help else { return };
    if !is_flat {
        reply.map(2);
    }
    ["Description", &format!("The parameter {}", row.name), "Value"].iter().for_each(|it| reply.simple(it));
}
