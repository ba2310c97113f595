//! CLUSTERSCAN: one iteration over the keys of all nodes, in the order of their slots.
//!
//! The gate of Cluster redirects a request to the owner of its cursor's slot. A slot that is being moved is scanned at
//! its source, and then, after an ASK, at its target. Keys move in that direction only, so none is missed.

mod cursor;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot, hash_tag};
use seawall_data::keyspace::Database;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::NOT_KEY;
use seawall_engine::{Call, Failure, Routes};
use seawall_ha::cluster::{OpenSlot, Redirect};

use super::access::routes;
use super::slots;
use crate::generic::scan::{Filter, Page};
use cursor::Cursor;

const SLOTS: u64 = SLOT_COUNT as u64;

pub(super) const CLUSTERSCAN: Command = Command {
    name: "clusterscan",
    arity: -2,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[NOT_KEY])],
    categories: &[Category::Keyspace],
    group: Group::Cluster,
    since: "9.1.0",
    summary: "Returns the keys of the whole cluster in batches, with a cursor that leads to the next node.",
    complexity: "O(1) for each call, O(N) for a complete iteration",
    syntax: "cursor:string [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot:integer]",
    tips: &["nondeterministic_output", "request_policy:special", "response_policy:special"],
    handler: clusterscan,
    ..Command::DEFAULT
};

fn clusterscan(call: &mut Call<'_>) -> Result<(), Failure> {
    routes(call)?;
    let (filter, slot) = options(call)?;
    let (cursor, matching) =
        (given_cursor(call, slot)?, filter.pattern.as_ref().and_then(|it| slot_of_pattern(it.pattern())));
    let mut page = Page::new(&filter, call);
    let next = match (cursor, slot.or(matching)) {
        (_, only) if matching.is_some() && matching != only => None,
        (None, only) => Some(Cursor::start(only.unwrap_or(0))),
        (Some(cursor), Some(only)) if cursor.slot != only => {
            (cursor.slot < only).then(|| Cursor::start(only))
        }
        (Some(cursor), only) => Walk::new(call, only.is_some())?.fill(&mut page, cursor)?,
    };
    page.reply(call, &next.map_or_else(|| "0".into(), |next| next.to_string()));
    Ok(())
}

fn options<'a>(call: &Call<'a>) -> Result<(Filter<'a>, Option<u16>), Failure> {
    let mut slot = None;
    let filter = Filter::parse(call, |at| match slot {
        _ if !call.arg_is(at, "slot") => Err(Failure::SYNTAX),
        Some(_) => Err(Failure::fixed("ERR SLOT option can only be specified once")),
        None => slots::slot(call, at + 1).map(|given| slot = Some(given)),
    })?;
    filter.type_name.map_or(Ok(()), |name| check_type_name(call, name))?;
    Ok((filter, slot))
}

fn check_type_name(call: &Call<'_>, name: &[u8]) -> Result<(), Failure> {
    let modules = call.engine.table().rows().iter().filter_map(|row| row.command.module);
    let of_modules = modules.flat_map(|module| module.loaders).map(|loader| loader.value_type.name);
    let mut all = ["string", "list", "set", "zset", "hash", "stream"].into_iter().chain(of_modules);
    if all.any(|known| name.eq_ignore_ascii_case(known.as_bytes())) {
        return Ok(());
    }
    Err(Failure::new([b"ERR unknown type name '", &name[..name.len().min(128)], b"'"].concat()))
}

/// `None` for the cursor 0, with which an iteration begins.
fn given_cursor(call: &Call<'_>, slot: Option<u16>) -> Result<Option<Cursor>, Failure> {
    let text = call.arg(1);
    // The gate has admitted the slot of the whole text.
    match Cursor::parse(text).filter(|cursor| cursor.slot == hash_slot(text)) {
        None if text != b"0" => Err(Failure::fixed("ERR Invalid cursor")),
        Some(cursor) if slot.is_some_and(|slot| slot != cursor.slot) => {
            Err(Failure::fixed("ERR Cursor slot mismatch with SLOT argument"))
        }
        cursor => Ok(cursor),
    }
}

/// The slot of all keys that match, if the pattern has a whole hash tag before its first wildcard, or no wildcard.
fn slot_of_pattern(pattern: &[u8]) -> Option<u16> {
    let literal = pattern.split(|byte| b"*?[\\".contains(byte)).next()?;
    (literal.len() == pattern.len() || hash_tag(literal).len() < literal.len()).then(|| hash_slot(literal))
}

/// This node's part of an iteration.
struct Walk<'a> {
    routes: Routes<'a>,
    database: &'a Database,
    fingerprint: u64,
    is_for_one_slot: bool,
    uses_tls: bool,
    /// A page ends here whatever its COUNT, so that it and its copy in the reply fit into the budget.
    page_bytes_max: usize,
}

impl<'a> Walk<'a> {
    fn new(call: &'a Call<'_>, is_for_one_slot: bool) -> Result<Walk<'a>, Failure> {
        Ok(Walk {
            routes: routes(call)?,
            database: &call.engine.keyspace.databases[call.db_index()],
            fingerprint: (call.key_named(b"clusterscan").hash >> 24).max(1),
            is_for_one_slot,
            uses_tls: call.engine.sessions[call.client].is_encrypted,
            page_bytes_max: call.budget_bytes() / 4,
        })
    }

    /// Returns the cursor for the next request, or `None` at the end of the iteration.
    fn fill(&self, page: &mut Page<'_>, given: Cursor) -> Result<Option<Cursor>, Failure> {
        let bus = self.routes.bus();
        if let Some(cluster) = bus
            && let Some(target) =
                given.target.filter(|target| self.open(given.slot) == Some(OpenSlot::Migrating(*target)))
        {
            return Err(Failure::new(cluster.explain(Redirect::Ask(given.slot, target), self.uses_tls)));
        }
        let position = if given.fingerprint == self.fingerprint { given.position } else { 0 };
        let target = given.target.filter(|target| bus.is_some_and(|it| *target == it.myself().id));
        let mut next = self.step(page, Cursor { position, target, ..given });
        while let Some(at) = next.filter(|at| at.fingerprint == self.fingerprint)
            && !page.is_full()
            && page.bytes() < self.page_bytes_max
        {
            next = self.step(page, at);
        }
        Ok(next)
    }

    /// Scans one bucket. The next cursor has this node's fingerprint unless it must pass the gate again.
    fn step(&self, page: &mut Page<'_>, at: Cursor) -> Option<Cursor> {
        // In a cluster, a database's cursor has the slot in its lowest bits. It skips slots without keys.
        let next = page.add_bucket(self.database, at.position.wrapping_mul(SLOTS) + u64::from(at.slot));
        match self.open(at.slot) {
            _ if next >= SLOTS => {
                Some(Cursor { fingerprint: self.fingerprint, position: next / SLOTS, ..at })
            }
            Some(OpenSlot::Migrating(target)) => {
                Some(Cursor { target: Some(target), ..Cursor::start(at.slot) })
            }
            _ if self.is_for_one_slot => None,
            Some(OpenSlot::Importing(_)) => (at.slot + 1 < SLOT_COUNT).then(|| Cursor::start(at.slot + 1)),
            None => self.after(at.slot, (next > 0).then_some(next as u16)),
        }
    }

    /// The next slot with keys here, unless a slot up to that one may have keys elsewhere.
    fn after(&self, done: u16, with_keys: Option<u16>) -> Option<Cursor> {
        let served = self.routes.slots();
        let mut slots = done + 1..=with_keys.unwrap_or(SLOT_COUNT - 1);
        let elsewhere = slots.find(|slot| !served.contains(*slot) || self.open(*slot).is_some());
        let here = with_keys.map(|slot| Cursor { fingerprint: self.fingerprint, ..Cursor::start(slot) });
        elsewhere.map(Cursor::start).or(here)
    }

    fn open(&self, slot: u16) -> Option<OpenSlot> {
        self.routes.bus()?.open.get(&slot).copied()
    }
}
