//! HIMPORT: a connection names the fields once, and then sends only the values of each hash.
//!
//! The hashes are ordinary ones. They are propagated with HSET, so neither the AOF nor a replica needs the fieldset.

use seawall_data::keyspace::{Expiry, Hash};
use seawall_engine::command::{Category, Command, DataUse, Flag, Group, KeySpec};
use seawall_engine::key_flags::{OW, UPDATE};
use seawall_engine::{Call, Failure};

use super::events;
use super::growth::configured_growth;
use super::lookup::check_type;
use crate::help;
use crate::newer::propagate_blessing;
use crate::propagation::propagate_in_parts;

/// The argument of HIMPORT SET with the first value.
const VALUES: usize = 4;
/// Names that are up to this many times as long as the request are admitted like the request itself.
const UNCHECKED_GROWTH_MAX: usize = 16;

const BASE: Command =
    Command { group: Group::Hash, categories: &[Category::Hash], since: "8.10.0", ..Command::DEFAULT };
const OF_CONNECTION: Command = Command { tips: &["request_policy:all_shards"], ..BASE };

pub(super) const HIMPORT: Command = Command {
    name: "himport",
    arity: -2,
    summary: "Groups the commands that write many hashes with the same fields.",
    complexity: "Depends on subcommand.",
    subcommands: &[DISCARD, DISCARDALL, HELP, PREPARE, SET],
    ..BASE
};

const HELP: Command = Command {
    name: "himport|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    summary: "Returns a description of the subcommands.",
    handler: help::of_container,
    ..BASE
};

const PREPARE: Command = Command {
    name: "himport|prepare",
    arity: -4,
    data_use: DataUse::ByFlags,
    flags: &[Flag::DenyOom],
    summary: "Gives a list of fields a name, which HIMPORT SET on this connection can use.",
    complexity: "O(N log N) with the number of fields",
    syntax: "fieldset-name field [field ...]",
    handler: prepare,
    ..OF_CONNECTION
};

fn prepare(call: &mut Call<'_>) -> Result<(), Failure> {
    let (request, bytes_max) = (call.request, call.budget_bytes());
    call.fieldsets().prepare(request, 2, bytes_max)?;
    call.reply.ok();
    Ok(())
}

const DISCARD: Command = Command {
    name: "himport|discard",
    arity: 3,
    data_use: DataUse::ByFlags,
    summary: "Forgets a fieldset of this connection, and returns whether it existed.",
    complexity: "O(log N) with the number of fieldsets",
    syntax: "fieldset-name",
    handler: discard,
    ..OF_CONNECTION
};

fn discard(call: &mut Call<'_>) -> Result<(), Failure> {
    let name = call.arg(2);
    let existed = call.fieldsets().discard(name);
    call.reply.integer(existed.into());
    Ok(())
}

const DISCARDALL: Command = Command {
    name: "himport|discardall",
    arity: 2,
    data_use: DataUse::ByFlags,
    summary: "Forgets all fieldsets of this connection, and returns their number.",
    complexity: "O(N) with the number of fieldsets",
    handler: discard_all,
    ..OF_CONNECTION
};

fn discard_all(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = call.fieldsets().discard_all();
    call.reply.integer(count as i64);
    Ok(())
}

const SET: Command = Command {
    name: "himport|set",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(2, &[OW, UPDATE])],
    summary: "Creates or replaces a hash, with a value for each field of a fieldset.",
    complexity: "O(N) with the number of fields",
    syntax: "key fieldset-name value [value ...]",
    handler: set,
    ..BASE
};

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(2), call.request);
    check_type(call, &key)?;
    let fieldset = call.fieldsets().get(request.arg(3)).ok_or(Failure::fixed("ERR no such fieldset"))?;
    if fieldset.fields().len() != request.len() - VALUES {
        return Err(Failure::fixed("ERR value count does not match fieldset field count"));
    }
    check_room(call, fieldset.name_bytes())?;
    let pairs = || fieldset.fields().map(|(field, position)| [field, request.arg(VALUES + position)]);
    if call.put(&key, hash_of(call, pairs())) {
        call.propagate(&[b"UNLINK", key.bytes]);
    }
    propagate_in_parts(call, [b"HSET", key.bytes], pairs().flatten());
    propagate_blessing(call, &key);
    events::changed(call, "hset", &key, || pairs().map(|[field, _]| field).collect());
    call.reply.ok();
    Ok(())
}

/// Each hash and its effects get a copy of the names, so a short request may take much memory. Nothing else would stop
/// a transaction or script that repeats it.
fn check_room(call: &Call<'_>, name_bytes: usize) -> Result<(), Failure> {
    if name_bytes / UNCHECKED_GROWTH_MAX <= call.request.iter().map(|word| word.len() + 1).sum() {
        return Ok(());
    }
    if name_bytes > call.room_bytes() {
        return Err(Failure::OOM);
    }
    let effect_bytes = call.pending_effect_bytes() + name_bytes;
    if effect_bytes > call.budget_bytes() { Err(Failure::OVER_BUDGET) } else { Ok(()) }
}

fn hash_of<'t>(call: &Call<'_>, pairs: impl ExactSizeIterator<Item = [&'t [u8]; 2]>) -> Hash {
    let growth = configured_growth(call.config(), call.hash_key());
    let mut hash = Hash::default();
    hash.expect(pairs.len(), growth);
    for [field, value] in pairs {
        hash.set(field, value, Expiry::Clear, growth);
    }
    hash
}
