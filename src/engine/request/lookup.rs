//! The part of a request's preparation that needs no engine, so that another thread can do it.

use seawall_base::protocol::request::Request;
use seawall_data::keyspace::Hasher;

use super::prepared::{CommandId, Prepared};
use crate::command::table::{CommandTable, Row};
use crate::command::{Flag, Group};

/// The command table and the secret of the key hash. The commands that MODULE LOAD adds later are missing here,
/// so they run on the engine's thread.
pub struct Lookup {
    table: CommandTable,
    hasher: Hasher,
    /// For each command.
    is_plain: Vec<bool>,
}

impl Lookup {
    pub(crate) fn new(table: &CommandTable, hasher: Hasher) -> Lookup {
        Lookup { table: table.clone(), hasher, is_plain: table.rows().iter().map(is_plain).collect() }
    }

    /// Prepares a request. `None` unless it may run while its connection is on another thread.
    #[inline]
    pub(crate) fn prepare(&self, request: Request<'_>) -> Option<Prepared> {
        let prepared = prepare(&self.table, &self.hasher, self.table.find(request.arg(0))?, request);
        prepared.command.is_some_and(|id| self.is_plain[id as usize]).then_some(prepared)
    }
}

/// Commands that concern the server or the connection may leave a job, which must begin before any other request runs.
pub(super) fn is_plain(row: &Row) -> bool {
    let has_data = match row.command.group {
        Group::Server | Group::Cluster | Group::Sentinel => false,
        Group::Connection | Group::PubSub => row.has(Flag::Fast),
        // SCRIPT KILL takes the longer way, so that it seldom overtakes a script that was sent just before it.
        Group::Scripting => !row.has(Flag::AllowBusy),
        _ => true,
    };
    has_data && ![Flag::Admin, Flag::NoAuth, Flag::Migrates].into_iter().any(|flag| row.has(flag))
}

/// Finds the sub-command, and hashes the first key.
#[inline(always)]
pub(crate) fn prepare(
    table: &CommandTable,
    hasher: &Hasher,
    id: CommandId,
    request: Request<'_>,
) -> Prepared {
    let (id, key) = resolve(table, id, &request);
    let key = key.map(|key| hasher.key(key));
    Prepared { command: Some(id), key: key.map(|key| (key.hash, key.slot)) }
}

/// Finds the sub-command and the first key.
#[inline(always)]
pub(crate) fn resolve<'a>(
    table: &CommandTable,
    mut id: CommandId,
    request: &Request<'a>,
) -> (CommandId, Option<&'a [u8]>) {
    let mut row = table.row(id);
    if !row.subcommands.is_empty()
        && request.len() > 1
        && let Some(sub) = table.find_subcommand(id, request.arg(1))
    {
        (id, row) = (sub, table.row(sub));
    }
    (id, if row.first_key == 0 { None } else { request.get(row.first_key) })
}
