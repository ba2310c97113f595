//! `--existing`: decides about what the target has already.

use std::io;

use crate::connection::Connection;
use crate::deployment::history;
use crate::indexes::{Catalog, Words};
use crate::replies::{Fields, printable};
use crate::users::{Rules, asking};

/// What becomes of a key, a library, a search index or a shared user that the target has already.
#[derive(Clone, Copy, PartialEq, clap::ValueEnum)]
pub enum Existing {
    Keep,
    Replace,
}

pub fn check_empty(address: &str, info: &Fields, existing: Option<Existing>) -> Result<(), String> {
    match history::databases(info).next().filter(|_| existing.is_none()) {
        Some((db, keys)) => Err(format!(
            "{address} is not empty: db{db} has keys={keys}. Nothing was changed.\nTo restore into it, add --existing keep \
             or --existing replace."
        )),
        None if info.is("loading", "1") => Err(format!("{address}: it is loading data.")),
        None => Ok(()),
    }
}

/// What only the target has is kept.
pub fn allowed_changes(
    source: &Catalog,
    target: &Catalog,
    existing: Option<Existing>,
) -> Result<Vec<Words>, String> {
    let mut names = source.differences(target);
    names.retain(|name| source.has(name) && !(target.has(name) && existing == Some(Existing::Keep)));
    match names.iter().find(|name| target.has(name) && existing.is_none()) {
        Some(name) => {
            Err(format!("it has another version of {name}. Add --existing keep or --existing replace."))
        }
        None => Ok(source.changes(target, &names)),
    }
}

/// The shared users that a primary is to get. Fails unless it can take them.
pub fn missing_users(
    connection: &mut Connection,
    info: &Fields,
    wanted: &Rules,
    existing: Option<Existing>,
) -> io::Result<Rules> {
    if wanted.is_empty() {
        return Ok(Rules::new());
    }
    let own = asking::list_sharing(connection, info)?;
    let mut missing = own.lacking(wanted);
    missing.retain(|name, _| existing != Some(Existing::Keep) || !own.has(name));
    own.check_changes(connection, &missing, &[])?;
    match missing.keys().find(|name| existing.is_none() && own.has(name)) {
        Some(name) => Err(io::Error::other(format!(
            "'{}' has other rules there. Add --existing keep or --existing replace",
            printable(name)
        ))),
        None => Ok(missing),
    }
}
