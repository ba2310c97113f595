//! What all commands share: their description, and finding their index.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Category, Command, Flag, Group};
use seawall_engine::module::Module;
use seawall_engine::state::Data;
use seawall_engine::{Call, Failure};
use seawall_search_query::error::Error;

use super::databases::choose_for_name;
use super::errors::index_not_found;
use crate::arguments::ARGUMENTS_MAX;
use crate::catalog::Catalog;
use crate::index::Index;
use crate::suggestions;

pub static MODULE: Module =
    Module { name: Some("search"), version: 80_800, loaders: &[suggestions::LOADER], ..Module::DEFAULT };

pub const READ: Command = Command {
    flags: &[Flag::ReadOnly],
    categories: &[Category::Named("search")],
    group: Group::Named("search"),
    since: "1.0.0",
    module: Some(&MODULE),
    ..Command::DEFAULT
};

pub const NO_ACCESS: Failure =
    Failure::fixed("NOPERM User does not have the required permissions to query the index");

pub fn failure(error: Error) -> Failure {
    Failure::new(error.0)
}

/// The arguments from a position on.
pub fn words<'a>(call: &Call<'a>, first: usize) -> Result<Vec<&'a [u8]>, Failure> {
    if call.request.len() > ARGUMENTS_MAX && !call.is_applying() {
        return Err(Failure::new(format!("Too many arguments: the limit is {ARGUMENTS_MAX}")));
    }
    Ok(call.request.iter_from(first).collect())
}

/// The index of a name or an alias, if the user may read all its keys. This counts as a use of it.
pub fn open<'c, 'a>(
    call: &'c mut Call<'a>,
    name: &[u8],
) -> Result<(&'c mut Index, Data<'c>, &'c mut Reply<'a>), Failure> {
    choose_for_name(call, name);
    let found = call.state::<Catalog>().0.find(name).map(|it| it.definition().clone());
    let definition = found.map_err(|_| index_not_found(call, name))?;
    if !definition.rule.prefixes.iter().all(|prefix| call.may_read_prefix(prefix)) {
        return Err(NO_ACCESS);
    }
    let (catalog, data, reply) = call.state::<Catalog>();
    let index = catalog.find(name).map_err(failure)?;
    index.uses += 1;
    index.note_use();
    Ok((index, data, reply))
}

/// Writes a simple string, unless it would not survive as one.
pub fn write_name(reply: &mut Reply<'_>, name: &[u8]) {
    if name.iter().any(|byte| b"\r\n".contains(byte)) { reply.bulk(name) } else { reply.simple_bytes(name) }
}
