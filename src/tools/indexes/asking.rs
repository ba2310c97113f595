//! Asks a server for its catalog: Seawall by FT._EXPORT, and others by FT._LIST, FT.INFO and FT.SYNDUMP.

use std::fmt;
use std::io;

use seawall_base::protocol::client::Value;

use super::catalog::{Catalog, Kind, Name, slices};
use super::info;
use crate::connection::Connection;
use crate::replies::{Fields, printable};

/// What a [partial](Catalog::is_partial) catalog lacks.
pub const NOT_SHOWN: &str =
    "what FT.INFO does not show: aliases, dictionaries, PHONETIC, TEMPORARY, EF_RUNTIME and EPSILON";

const EXPORT_ALL: &str = "FT._EXPORT ALL";

#[derive(Debug)]
pub enum Failure {
    NoSearch,
    /// The command that the user may not run.
    Denied(&'static str),
    /// A command, and its error.
    Refused(&'static str, Vec<u8>),
    Broken(io::Error),
}

/// It follows the name of the server.
impl fmt::Display for Failure {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::NoSearch => write!(out, "has no search"),
            Failure::Denied(command) => write!(out, "does not allow {command}"),
            Failure::Refused(command, error) => write!(out, "refuses {command}: {}", printable(error)),
            Failure::Broken(error) => write!(out, "does not answer: {error}"),
        }
    }
}

/// The connection must be in database 0. `server` is its INFO. A server that cannot list its aliases and
/// dictionaries is asked for those among `expected`.
pub fn catalog<'a>(
    connection: &mut Connection,
    server: &Fields,
    expected: impl IntoIterator<Item = &'a Name>,
) -> Result<Catalog, Failure> {
    match server.get("seawall_version").map(|_| exported(connection)) {
        refusal @ (None | Some(Err(Failure::NoSearch | Failure::Denied(_)))) => {
            // A server counts the arguments before it checks the user's rights.
            let knows_rules = matches!(refusal, Some(Err(Failure::Denied(EXPORT_ALL))));
            let mut catalog = Catalog { knows_rules, ..listed(connection)? };
            expected
                .into_iter()
                .try_for_each(|name| look_for(connection, name, &mut catalog))
                .map(|()| catalog)
        }
        Some(result) => result,
    }
}

/// Versions without rules for words refuse the argument.
fn exported(connection: &mut Connection) -> Result<Catalog, Failure> {
    let (reply, knows_rules) = match ask(connection, "FT._EXPORT", Some(b"ALL")) {
        Err(Failure::Refused(_, error)) if error.starts_with(b"ERR wrong number") => {
            (ask(connection, "FT._EXPORT", None)?, false)
        }
        Err(Failure::Denied(_)) => return Err(Failure::Denied(EXPORT_ALL)),
        other => (other?, true),
    };
    let commands = reply.as_values().and_then(|all| all.iter().map(info::words).collect::<Option<Vec<_>>>());
    let catalog = commands.and_then(Catalog::of_commands).ok_or_else(|| unknown_form("FT._EXPORT"))?;
    Ok(Catalog { knows_rules, lacks_folding: knows_rules && lacks_folding(connection)?, ..catalog })
}

/// Versions without WORDRULES 3 refuse the question for their highest version.
fn lacks_folding(connection: &mut Connection) -> Result<bool, Failure> {
    match ask(connection, "FT._EXPORT", Some(b"WORDRULES")) {
        Err(Failure::Refused(_, error)) if error.starts_with(b"ERR syntax") => Ok(true),
        other => other.map(|_| false),
    }
}

fn listed(connection: &mut Connection) -> Result<Catalog, Failure> {
    let mut catalog = Catalog { is_partial: true, ..Catalog::default() };
    for name in info::words(&ask(connection, "FT._LIST", None)?).ok_or_else(|| unknown_form("FT._LIST"))? {
        let Some(described) = about(connection, "FT.INFO", &name)? else { continue };
        let synonyms = match about(connection, "FT.SYNDUMP", &name) {
            // The search of Valkey has no synonyms.
            Err(Failure::NoSearch) => None,
            other => other?,
        };
        catalog.add_index(0, &name, info::definition(&described, &synonyms.unwrap_or(Value::Null)));
    }
    Ok(catalog)
}

fn look_for(
    connection: &mut Connection,
    Name(kind, name, db): &Name,
    catalog: &mut Catalog,
) -> Result<(), Failure> {
    match kind {
        _ if *db != 0 => {}
        Kind::Index => {}
        Kind::Alias => {
            let index = about(connection, "FT.INFO", name)?.and_then(|it| info::text(&it, "index_name"));
            index.iter().filter(|index| *index != name).for_each(|index| catalog.add_alias(0, name, index));
        }
        Kind::Dictionary => {
            let words = about(connection, "FT.DICTDUMP", name)?.and_then(|it| info::words(&it));
            words
                .iter()
                .filter(|it| !it.is_empty())
                .for_each(|words| catalog.add_words(0, name, &slices(words)));
        }
    }
    Ok(())
}

/// `None` if there is nothing of this name, for which each version has other words.
pub fn about(
    connection: &mut Connection,
    command: &'static str,
    name: &[u8],
) -> Result<Option<Value>, Failure> {
    const ABSENT: [&str; 4] = ["not found", "unknown index", "no such index", "could not open dict"];
    let is_absent = |error: &[u8]| ABSENT.iter().any(|words| printable(error).to_lowercase().contains(words));
    match ask(connection, command, Some(name)) {
        Err(Failure::Refused(_, error)) if is_absent(&error) => Ok(None),
        other => other.map(Some),
    }
}

fn ask(connection: &mut Connection, command: &'static str, name: Option<&[u8]>) -> Result<Value, Failure> {
    let words = Vec::from_iter([command.as_bytes()].into_iter().chain(name));
    match connection.ask(&words).map_err(Failure::Broken)? {
        Value::Error(text) if text.starts_with(b"ERR unknown") => Err(Failure::NoSearch),
        Value::Error(text) if text.starts_with(b"NOPERM") => Err(Failure::Denied(command)),
        Value::Error(text) => Err(Failure::Refused(command, text.to_vec())),
        reply => Ok(reply),
    }
}

fn unknown_form(command: &'static str) -> Failure {
    Failure::Refused(command, "its reply has an unknown form".into())
}
