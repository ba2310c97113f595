//! Brings items to a primary that has missed their edits.
//!
//! A node sends a digest of its versions. If the other's differ, that answers with them, and gets what it lacks.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use xxhash_rust::xxh3::xxh3_64;

use crate::catalog::note::Note;
use crate::catalog::{Catalog, Item, Version};
use crate::definition::Words;
use crate::wire::{Reader, Writer};

pub const COMMAND_NAME: &str = "ft._sync";
/// No further item is added to a request of this size. The rest goes with later exchanges.
const REQUEST_BYTES: usize = 64 << 10;

pub fn request(subcommand: &str, arguments: impl IntoIterator<Item = Vec<u8>>) -> Words {
    [COMMAND_NAME.into(), subcommand.into()].into_iter().chain(arguments).collect()
}

pub fn versions(catalog: &Catalog) -> Vec<u8> {
    let mut out = Writer::default();
    out.list(catalog.versions.iter(), |out, (item, version)| {
        item.write(out);
        version.write(out);
    });
    out.0
}

pub fn digest(versions: &[u8]) -> Vec<u8> {
    format!("{:016x}", xxh3_64(versions)).into()
}

pub fn next_request(catalog: &Catalog, reply: Option<&Value>) -> Option<Words> {
    catalog.versions.iter().next()?;
    match reply {
        None => Some(request("VERSIONS", [digest(&versions(catalog))])),
        Some(Value::Bulk(theirs)) => {
            let mut bytes = 0;
            let fits = |note: &Vec<u8>| {
                bytes += note.len();
                bytes - note.len() < REQUEST_BYTES
            };
            let notes: Words = newer_items(catalog, read_versions(theirs)?).take_while(fits).collect();
            (!notes.is_empty()).then(|| request("PUT", notes))
        }
        Some(_) => None,
    }
}

/// A request for each item that is newer than in these [`versions`], which may be empty.
pub fn changes_since(catalog: &Catalog, earlier: &[u8]) -> Vec<Words> {
    newer_items(catalog, read_versions(earlier).unwrap_or_default())
        .map(|note| request("PUT", [note]))
        .collect()
}

fn read_versions(bytes: &[u8]) -> Option<BTreeMap<Item, Version>> {
    Reader(bytes).list(usize::MAX, |it| Some((Item::read(it)?, Version::read(it)?)))
}

fn newer_items(catalog: &Catalog, theirs: BTreeMap<Item, Version>) -> impl Iterator<Item = Vec<u8>> {
    let newer = catalog.versions.iter().filter(move |(item, version)| Some(version) > theirs.get(item));
    newer.map(|(item, version)| Note::Contents(item.clone(), version, &catalog.contents(item)).encode())
}
