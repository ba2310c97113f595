//! The keys that requests will use, as far as they name them.

use seawall_base::injected;
use seawall_base::protocol::request::Request;
use seawall_data::keyspace::Key;

use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::value_use::ValueUse;
use crate::keys::expiry::is_due;
use crate::{Engine, Prepared};

/// A key of a request.
#[derive(Clone, Copy)]
pub(super) struct Named<'a> {
    pub db: usize,
    pub key: Key<'a>,
    pub needs_value: bool,
}

/// Where requests run that follow each other.
#[derive(Clone, Copy)]
pub(super) struct Sender {
    pub client: SessionHandle,
    /// It follows their SELECTs.
    pub db: usize,
    /// A key that has expired by then needs no value.
    pub now_ms: i64,
}

/// The keys that a command names itself.
pub(super) fn keys_of<'r>(
    engine: &Engine,
    db: usize,
    (request, prepared): (Request<'r>, Prepared),
) -> impl Iterator<Item = Named<'r>> {
    let row = prepared.command.map(|id| engine.table.row(id));
    row.filter(|row| row.arguments.contains(&request.len())).into_iter().flat_map(move |row| {
        let named =
            move |(name, _)| engine.named(db, engine.keyspace.hasher().key(name), row.value_use, &request);
        row.command.keys_of(request).map(named)
    })
}

impl Engine {
    /// Shows the keys of a request, or for EXEC those of the queued commands.
    #[inline(always)]
    pub(super) fn each_named(
        &self,
        sender: &mut Sender,
        (request, prepared): (Request<'_>, Prepared),
        mut each: impl FnMut(Named<'_>),
    ) {
        let Some(row) = prepared.command.map(|id| self.table.row(id)) else { return };
        match prepared.key.filter(|_| row.has_one_key) {
            Some((hash, slot)) => {
                let key = Key { bytes: request.arg(row.first_key), hash, slot };
                each(self.named(sender.db, key, row.value_use, &request));
            }
            None => self.each_of_several(sender, (request, prepared), &mut each),
        }
    }

    #[inline(never)]
    fn each_of_several(
        &self,
        sender: &mut Sender,
        (request, prepared): (Request<'_>, Prepared),
        each: &mut dyn FnMut(Named<'_>),
    ) {
        let row = prepared.command.map(|id| self.table.row(id));
        let Some(row) = row.filter(|row| row.arguments.contains(&request.len())) else { return };
        if row.has(Flag::RunsQueue) {
            let queue = self.sessions[sender.client].transaction.iter().flat_map(|it| &it.queue);
            return queue
                .for_each(|it| self.each_of_several(sender, (it.request.request(), it.prepared), each));
        }
        sender.db = self.selected_by(row, request).unwrap_or(sender.db);
        if !(injected!("flex-rename-does-not-fetch") && row.command.name == "rename") {
            keys_of(self, sender.db, (request, prepared)).for_each(each);
        }
    }

    #[inline(always)]
    fn named<'k>(&self, db: usize, key: Key<'k>, value_use: ValueUse, request: &Request<'_>) -> Named<'k> {
        let is_indexed_again =
            || matches!(value_use, ValueUse::ChangesTtl) && self.has_state() && self.state_follows(db, &key);
        Named { db, key, needs_value: value_use.holds_for(request) || is_indexed_again() }
    }

    /// Whether the value of a key is needed and cold.
    #[inline(always)]
    pub(super) fn is_missing(&self, Named { db, key, needs_value }: Named<'_>, now_ms: i64) -> bool {
        needs_value
            && self.keyspace.databases[db].get(&key).is_some_and(|it| it.is_cold() && !is_due(it, now_ms))
    }
}
