//! `_FT._RESTOREIFNX`, by which Redis 8.4 and later send each index to the target of a slot migration. A target of Redis
//! passes it on to its AOF and its replicas.

use seawall_base::text::parse_u64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_search_query::error::{Error, shown};

use super::editing::GROWS;
use super::spreading::advance_if_imported;
use crate::catalog::{Catalog, Item};
use crate::definition::{SavedIndex, Skipped, rdb, to_commands, warn_of_unserved};

pub const RESTORE_IF_MISSING: Command = Command {
    name: "ft._restoreifnx",
    arity: 4,
    since: "8.4.0",
    summary: "An internal command that creates an index from its serialized definition unless it exists.",
    complexity: "O(N) where N is the size of the definition",
    syntax: "SCHEMA version definition",
    handler: restore,
    ..GROWS
};

fn restore(call: &mut Call<'_>) -> Result<(), Failure> {
    call.choose_state(0);
    let index = read_index(call)?;
    if call.state::<Catalog>().0.indexes.get(&index.definition.name).is_none() {
        create(call, index);
    }
    call.reply.ok();
    Ok(())
}

fn read_index(call: &Call<'_>) -> Result<SavedIndex, Failure> {
    if !call.arg_is(1, "schema") {
        return Err(Failure::SYNTAX);
    }
    let version = parse_u64(call.arg(2)).and_then(|it| it.try_into().ok());
    let index =
        rdb::load_single_index(version.ok_or(Failure::fixed("ERR Invalid encoding version"))?, call.arg(3));
    index
        .ok_or(Failure::fixed("ERR Failed to deserialize schema"))?
        .map_err(|Skipped { name, reason }| not_served(&name, reason))
}

/// As in RediSearch, an alias that another index has stays there.
fn create(call: &mut Call<'_>, mut index: SavedIndex) {
    let (catalog, name) = (call.state::<Catalog>().0, index.definition.name.clone());
    index.aliases.retain(|alias| catalog.aliased(alias).is_none());
    let items = [Item::Index(name.clone())].into_iter().chain(index.aliases.iter().cloned().map(Item::Alias));
    let versions = Vec::from_iter(items.map(|item| (catalog.versions.get(&item), item)));
    warn_of_unserved(&index.definition);
    catalog.set_index(index.clone());
    call.state_changed();
    // The AOF and the replicas get plain commands, which RediSearch 2 and earlier versions of Seawall know too.
    for words in to_commands(&index) {
        call.propagate(&Vec::from_iter(words.iter().map(Vec::as_slice)));
    }
    versions.iter().for_each(|(before, item)| advance_if_imported(call, item, *before));
}

fn not_served(name: &[u8], Error(reason): Error) -> Failure {
    Failure::new(format!("ERR The search index '{}' cannot be served: {reason}", shown(name)))
}
