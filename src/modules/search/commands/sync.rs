//! FT._SYNC, by which a primary gets indexes and dictionaries from another.
//!
//! A change is answered with 1 if this node has it afterwards, and with 0 otherwise.

use seawall_engine::command::{Category, Command, Flag};
use seawall_engine::{Call, Failure};
use seawall_search_query::words::IndexRules;

use super::common::{NO_ACCESS, READ};
use super::dropping::keys_to_delete;
use super::spreading::{apply, set_version};
use crate::arguments::keyword;
use crate::catalog::note::Note;
use crate::catalog::{Catalog, Edit, Item, Version};
use crate::state::gossip::{self, COMMAND_NAME};
use crate::wire::Reader;

pub const SYNC: Command = Command {
    name: COMMAND_NAME,
    arity: -3,
    flags: &[Flag::Write, Flag::NoScript, Flag::SkipMonitor],
    categories: &[Category::Named("search"), Category::Admin, Category::Dangerous],
    summary: "An internal command that brings the definitions of indexes to another shard.",
    complexity: "O(N) where N is the size of the definitions",
    syntax: "<KNOWS | VERSIONS | EDIT | PUT | DELETE> argument [argument ...]",
    handler: sync,
    ..READ
};

fn sync(call: &mut Call<'_>) -> Result<(), Failure> {
    check_sender(call)?;
    let has_change = match &keyword(call.arg(1))[..] {
        b"KNOWS" => call.arg_is(2, "wordrules") || call.arg_is(2, "folding"),
        b"VERSIONS" => return versions(call),
        b"DELETE" => return delete(call),
        b"EDIT" => edit(call)?,
        b"PUT" => {
            (2..call.len()).try_fold(true, |has_all, at| put(call, call.arg(at)).map(|it| has_all && it))?
        }
        _ => return Err(Failure::SYNTAX),
    };
    call.reply.integer(has_change.into());
    Ok(())
}

/// A TEMPORARY index can delete any key.
fn check_sender(call: &Call<'_>) -> Result<(), Failure> {
    if !call.is_in_cluster() {
        return Err(Failure::fixed("ERR This instance has cluster support disabled"));
    }
    // An import has the rights of the command that has begun it.
    if call.is_applying() || call.may_read_prefix(b"") && call.may_write_prefix(b"") {
        Ok(())
    } else {
        Err(NO_ACCESS)
    }
}

fn versions(call: &mut Call<'_>) -> Result<(), Failure> {
    let versions = gossip::versions(call.state::<Catalog>().0);
    if gossip::digest(&versions) == call.arg(2) {
        call.reply.null()
    } else {
        call.reply.bulk(&versions)
    };
    Ok(())
}

/// Deletes the documents of an index, but only of the version that the client has meant.
fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    let Some(Note::Version(item @ Item::Index(_), version)) = Note::decode(call.arg(2)) else {
        return Err(Failure::SYNTAX);
    };
    let catalog = call.state::<Catalog>().0;
    if ![Some(version), Some(version.successor())].contains(&catalog.versions.get(&item)) {
        return Err(Failure::fixed("TRYAGAIN Shards have different definitions of the index"));
    }
    let keys = if catalog.has(&item) { keys_to_delete(call, item.name())? } else { Some(Vec::new()) };
    if let Some(keys) = keys {
        keys.iter().for_each(|key| _ = call.delete_key(key));
        call.reply.integer(1);
    }
    Ok(())
}

/// An edit is made only to the version to which its client has made it.
fn edit(call: &mut Call<'_>) -> Result<bool, Failure> {
    let (versions, words) = (&mut Reader(call.arg(2)), Vec::from_iter(call.request.iter_from(3)));
    let (before, after) =
        versions.optional(Version::read).zip(Version::read(versions)).ok_or(Failure::SYNTAX)?;
    let (edit, catalog) = (Edit::of_command(&words).ok_or(Failure::SYNTAX)?, call.state::<Catalog>().0);
    let rules = versions.count().and_then(IndexRules::numbered).unwrap_or_default();
    let edit = Edit { rules, ..edit };
    let item = catalog.item_of(edit);
    let own = catalog.versions.get(&item);
    let is_made = own == before && apply(call, edit).is_ok_and(|changes| changes > 0);
    if is_made {
        set_version(call, &item, after);
    }
    Ok(is_made || own == Some(after))
}

fn put(call: &mut Call<'_>, note: &[u8]) -> Result<bool, Failure> {
    let Some(Note::Contents(item, version, contents)) = Note::decode(note) else {
        return Err(Failure::SYNTAX);
    };
    let catalog = call.state::<Catalog>().0;
    if !catalog.versions.is_newer(&item, version) || catalog.set_contents(&item, contents).is_err() {
        return Ok(catalog.versions.get(&item) == Some(version));
    }
    catalog.versions.set(item, version);
    call.state_changed();
    call.propagate_nothing();
    call.propagate_note(note);
    Ok(true)
}
