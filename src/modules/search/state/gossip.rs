//! Brings items to a primary that has missed their edits.
//!
//! A node sends a digest of its versions. If the other's differ, that answers with them, and gets what it lacks.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::note::Note;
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
            let theirs = Reader(theirs).list(usize::MAX, |it| Some((Item::read(it)?, Version::read(it)?)))?;
            Some(newer_items(catalog, &theirs)).filter(|it| !it.is_empty()).map(|notes| request("PUT", notes))
        }
        Some(_) => None,
    }
}

fn newer_items(catalog: &Catalog, theirs: &BTreeMap<Item, Version>) -> Words {
    let (mut notes, mut bytes) = (Vec::new(), 0);
    for (item, version) in catalog.versions.iter() {
        if bytes < REQUEST_BYTES && Some(&version) > theirs.get(item) {
            let note = Note::Contents(item.clone(), version, &catalog.contents(item)).encode();
            bytes += note.len();
            notes.push(note);
        }
    }
    notes
}
