//! FT.DROPINDEX and FT.DROP.

use seawall_engine::command::{Category, Command};
use seawall_engine::{Call, Failure};
use seawall_search_query::work::Work;

use super::common::{failure, open};
use super::editing::SHRINKS;
use super::spreading::{
    apply, apply_everywhere, check_rights_to_delete, delete_elsewhere, rounds, set_version,
};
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
    if call.state::<Catalog>().0.find(name).is_ok() {
        return drop_index(call, deletes_by_default);
    }
    call.reply.ok();
    Ok(())
}

fn drop_index(call: &mut Call<'_>, deletes_by_default: bool) -> Result<(), Failure> {
    let definition = open(call, call.arg(1))?.0.definition().clone();
    if !deletes(call, deletes_by_default || definition.options.temporary_ms.is_some())? {
        return apply_everywhere(call, Edit::dropping(&definition.name));
    }
    let rounds = rounds(call)?;
    match drop_with_documents(call, &definition.name)? {
        true if call.is_in_cluster() && !call.is_applying() => {
            delete_elsewhere(call, rounds, definition.name.clone())
        }
        true => call.reply.ok(),
        false => {}
    }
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

/// Does so on this node alone, in slices. False if the request runs again.
pub fn drop_with_documents(call: &mut Call<'_>, name: &[u8]) -> Result<bool, Failure> {
    let definition = open(call, name)?.0.definition().clone();
    check_rights_to_delete(call, &definition)?;
    while !delete_slice(call, name)? {
        if call.run_again() {
            return Ok(false);
        }
    }
    apply(call, Edit::dropping(name))?;
    if call.is_in_cluster() && !call.is_applying() {
        let item = Item::Index(name.into());
        let version = call.state::<Catalog>().0.versions.keep(item.clone());
        set_version(call, &item, version);
    }
    Ok(true)
}

/// True if no document is left.
fn delete_slice(call: &mut Call<'_>, name: &[u8]) -> Result<bool, Failure> {
    let ((catalog, data, _), mut keys) = (call.state::<Catalog>(), Vec::new());
    let is_last = catalog.find(name).map_err(failure)?.take_documents(data, &mut keys, &mut Work::slice());
    keys.iter().for_each(|key| _ = call.delete_key(key));
    Ok(is_last)
}
