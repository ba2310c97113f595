//! FT.GET, FT.MGET and FT.DEL, which RediSearch has deprecated and redis-py still sends.

use seawall_base::protocol::reply::Reply;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RM, RO};
use seawall_engine::state::{ColdCopy, Data, StateRead};
use seawall_engine::{Call, Failure};
use seawall_jsonpath::Budget;
use seawall_search_aggregate::Value;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::common::{READ, failure, open, words};
use super::databases::{choose_for_name, is_of_another_database};
use crate::catalog::Catalog;
use crate::index::{Handle, Index};
use crate::source::Loader;

const KEY_UNITS: usize = 20;

pub const GET: Command = Command {
    name: "ft.get",
    arity: 3,
    keys: &[KeySpec::one(2, &[RO, ACCESS])],
    summary: "Returns the fields of a document. HGETALL and JSON.GET replace it.",
    complexity: "O(N) where N is the number of fields",
    syntax: "index key",
    handler: |call| get(call, false),
    ..READ
};

pub const MGET: Command = Command {
    name: "ft.mget",
    arity: -3,
    keys: &[KeySpec::range(2, -1, 1, &[RO, ACCESS])],
    summary: "Returns the fields of several documents. HGETALL and JSON.MGET replace it.",
    syntax: "index key [key ...]",
    handler: |call| get(call, true),
    ..GET
};

pub const DEL: Command = Command {
    name: "ft.del",
    arity: -3,
    flags: &[Flag::Write],
    keys: &[KeySpec::one(2, &[RM, DELETE])],
    summary: "Deletes a key. DEL replaces it.",
    syntax: "index key [DD]",
    handler: delete,
    ..GET
};

pub const ADD: Command = Command {
    name: "ft.add",
    arity: -1,
    flags: &[Flag::Write],
    summary: "Is refused. HSET and JSON.SET replace it.",
    syntax: "[argument ...]",
    handler: |_| Err(Failure::fixed("FT.ADD is not supported: write the document with HSET or JSON.SET")),
    ..READ
};

/// The key has been checked against the user's rights in the selected database, so it must be that of the index.
fn check_database(call: &mut Call<'_>) -> Result<(), Failure> {
    choose_for_name(call, call.arg(1));
    if is_of_another_database(call) {
        Err(Failure::fixed("Documents are only in database 0"))
    } else {
        Ok(())
    }
}

fn delete(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() > 4 {
        return Err(Failure::arity("ft.del"));
    }
    check_database(call)?;
    open(call, call.arg(1))?;
    let is_missing_or_expired = matches!(call.peek_module(&call.key(2)), Ok(None));
    let is_deleted = !is_missing_or_expired && call.delete_key(call.arg(2));
    call.reply.integer(is_deleted.into());
    Ok(())
}

fn get(call: &mut Call<'_>, lacks_array: bool) -> Result<(), Failure> {
    check_database(call)?;
    let (keys, budget_bytes) = (words(call, 2)?, call.budget_bytes());
    let keys_bytes = keys.iter().map(|key| key.len() + size_of::<Vec<u8>>()).sum();
    call.check_budget(keys_bytes)?;
    let handle = open(call, call.arg(1))?.0.handle().clone();
    let keys = keys.iter().rev().map(|key| key.to_vec()).collect();
    call.read_state(Documents { handle, keys, keys_bytes, budget_bytes, lacks_array });
    Ok(())
}

#[derive(Debug)]
struct Documents {
    handle: Handle,
    /// The next is the last.
    keys: Vec<Vec<u8>>,
    keys_bytes: usize,
    budget_bytes: usize,
    /// Whether the head of an array has to be written first.
    lacks_array: bool,
}

type Fields = Vec<(Vec<u8>, Value)>;

impl Documents {
    fn load(
        &self,
        key: &[u8],
        index: &Index,
        data: Data<'_>,
        work: &mut Work,
    ) -> Result<Option<Fields>, Error> {
        work.spend(KEY_UNITS + key.len() / 16);
        let entry = index.store.find(key).and_then(|_| data.get(key));
        let copy = &mut ColdCopy::default();
        let Some(stored) = entry.and_then(|entry| index.stored(entry, data, copy)) else { return Ok(None) };
        let budget = Budget::new(u64::MAX).with_bytes(self.budget_bytes);
        let (mut loader, mut fields) = (Loader::new(key, stored, budget), Vec::new());
        loader.whole(&index.definition().rule, false, &mut fields)?;
        work.spend(2 * loader.spent_units());
        Ok(Some(fields))
    }
}

fn write(fields: Option<Fields>, reply: &mut Reply<'_>) {
    let Some(fields) = fields else { return reply.null() };
    reply.array(2 * fields.len());
    for (name, value) in fields {
        reply.bulk(&name);
        match value {
            Value::Text(text) => reply.bulk(&text),
            _ if let Some(number) = value.spelled_number() => reply.bulk(number.as_bytes()),
            _ => reply.null(),
        }
    }
}

impl StateRead for Documents {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let (index, mut work) = (catalog.find_again(&self.handle).map_err(failure)?, Work::slice());
        if std::mem::take(&mut self.lacks_array) {
            reply.array(self.keys.len());
        }
        while !work.is_spent()
            && index.prepare_query(&|_| false, data, &mut work).map_err(failure)?
            && !index.waits_for(self.keys.iter().rev().map(Vec::as_slice), data, &mut work)
            && let Some(key) = self.keys.pop()
        {
            write(self.load(&key, index, data, &mut work).map_err(failure)?, reply);
        }
        Ok(self.keys.is_empty())
    }

    fn held_bytes(&self) -> usize {
        self.keys_bytes
    }
}
