//! FT.DROPINDEX and FT.DROP.

use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::cluster_deletion::ClusterDeletion;
use super::common::{failure, open};
use super::databases::{choose_for_name, is_of_another_database};
use super::editing::SHRINKS;
use super::spreading::{Shards, check_rights_to_delete};
use crate::arguments::keyword;
use crate::catalog::{Catalog, Edit, Item};

pub const DROP_INDEX: Command = Command {
    name: "ft.dropindex",
    arity: -2,
    since: "2.0.0",
    categories: &[Category::Named("search"), Category::Dangerous, Category::Slow],
    summary: "Drops an index, and with DD deletes its documents.",
    complexity: "O(1), or with DD O(N) where N is the number of documents",
    syntax: "index [DD]",
    handler: |call| drop_index(call, false),
    ..SHRINKS
};

pub const DROP_INDEX_IF_PRESENT: Command = Command {
    name: "ft._dropindexifx",
    summary: "An internal command that drops an index if it exists.",
    handler: |call| drop_if_present(call, false),
    ..DROP_INDEX
};

pub const DROP: Command = Command {
    name: "ft.drop",
    since: "1.0.0",
    summary: "Drops an index, and without KEEPDOCS deletes its documents.",
    complexity: "O(N) where N is the number of documents",
    syntax: "index [KEEPDOCS]",
    handler: |call| drop_index(call, true),
    ..DROP_INDEX
};

pub const DROP_IF_PRESENT: Command = Command {
    name: "ft._dropifx",
    summary: "An internal command that drops an index with its documents, if it exists.",
    handler: |call| drop_if_present(call, true),
    ..DROP
};

fn drop_if_present(call: &mut Call<'_>, deletes_by_default: bool) -> Result<(), Failure> {
    let name = call.arg(1);
    choose_for_name(call, name);
    if call.state::<Catalog>().0.find(name).is_ok() {
        return drop_index(call, deletes_by_default);
    }
    call.reply.ok();
    Ok(())
}

fn drop_index(call: &mut Call<'_>, deletes_by_default: bool) -> Result<(), Failure> {
    let definition = open(call, call.arg(1))?.0.definition().clone();
    let deletes = deletes(call, deletes_by_default || definition.options.temporary_ms.is_some())?;
    let Some(shards) = Shards::probe(call)? else { return Ok(()) };
    // A primary of Redis deletes no keys of another database than its client's.
    if !deletes || is_of_another_database(call) {
        return shards.apply(call, Edit::dropping(&definition.name));
    }
    let Some(keys) = keys_to_delete(call, &definition.name)? else { return Ok(()) };
    match shards.rounds {
        Some(rounds) => {
            let deletion =
                ClusterDeletion::new(rounds, Item::Index(definition.name.clone()), call.state::<Catalog>().0);
            call.read_state(deletion);
        }
        None => shards.apply(call, Edit::dropping(&definition.name))?,
    }
    keys.iter().for_each(|key| _ = call.delete_key(key));
    Ok(())
}

/// Older clients send an empty word for no option.
fn deletes(call: &Call<'_>, by_default: bool) -> Result<bool, Failure> {
    match (call.len(), &call.request.iter_from(2).next().map(keyword).unwrap_or_default()[..]) {
        (..=3, b"") => Ok(by_default),
        (3, b"DD") => Ok(true),
        (3, b"KEEPDOCS" | b"_FORCEKEEPDOCS") => Ok(false),
        _ => Err(Failure::fixed("Unknown argument")),
    }
}

/// This node's documents. `None` if the request runs again, because the backfill has not ended.
pub fn keys_to_delete(call: &mut Call<'_>, name: &[u8]) -> Result<Option<Vec<Vec<u8>>>, Failure> {
    let definition = open(call, name)?.0.definition().clone();
    check_rights_to_delete(call, &definition)?;
    loop {
        let (is_applying, (_, data, _)) = (call.is_applying(), call.state::<Catalog>());
        if (data.is_moving_slots() || data.hides_keys()) && !is_applying {
            return Err(Failure::fixed("TRYAGAIN Documents cannot be deleted while hash slots are moving"));
        }
        let keys = call.step_state(|catalog: &mut Catalog, data| {
            catalog.find(name).map(|index| index.document_keys(data, &mut Work::slice())).map_err(failure)
        })?;
        if keys.is_some() || call.run_again() {
            return Ok(keys);
        }
    }
}
