//! HSET, HMSET, HSETNX and HDEL.

use std::collections::BTreeSet;

use seawall_data::keyspace::{Expiry, Hash, Key};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{DELETE, INSERT, RW, UPDATE};
use seawall_engine::{Call, Class, Failure};

use super::events;
use super::growth::growth;
use super::lookup::{peek, settle};

const BASE: Command = Command {
    group: Group::Hash,
    categories: &[Category::Hash],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "2.0.0",
    ..Command::DEFAULT
};

pub(super) const HSET: Command = Command {
    name: "hset",
    arity: -4,
    element: 2,
    summary: "Sets hash fields and returns the number of new fields.",
    complexity: "O(N) with the number of fields set",
    syntax: "key field value [field value ...]",
    handler: hset,
    ..BASE
};

fn hset(call: &mut Call<'_>) -> Result<(), Failure> {
    let created = set_all(call, "hset")?;
    call.reply.integer(created);
    Ok(())
}

pub(super) const HMSET: Command = Command {
    name: "hmset",
    arity: -4,
    element: 2,
    summary: "Sets hash fields.",
    complexity: "O(N) with the number of fields set",
    syntax: "key field value [field value ...]",
    handler: hmset,
    ..BASE
};

fn hmset(call: &mut Call<'_>) -> Result<(), Failure> {
    set_all(call, "hmset")?;
    call.reply.ok();
    Ok(())
}

/// Sets all fields of the request. Returns how many of them are new.
#[inline]
fn set_all(call: &mut Call<'_>, command: &str) -> Result<i64, Failure> {
    let (key, request) = (call.key(1), call.request);
    if !request.len().is_multiple_of(2) {
        return Err(Failure::arity(command));
    }
    settle(call, &key, 2..request.len(), 2);
    let edited = call.edit_or_create::<Hash, _>(&key, |hash, around| {
        let growth = growth(around);
        let pairs = (2..request.len()).step_by(2).map(|i| (request.arg(i), request.arg(i + 1)));
        pairs.map(|(field, value)| i64::from(hash.set(field, value, Expiry::Clear, growth))).sum()
    })?;
    call.record_elements(&key, request.iter_from(2).step_by(2));
    events::changed(call, "hset", &key, || request.iter_from(2).step_by(2).collect());
    call.count_elements(request.len() / 2 - 1);
    Ok(edited.result)
}

pub(super) const HSETNX: Command = Command {
    name: "hsetnx",
    arity: 4,
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    element: 2,
    summary: "Sets a hash field if it does not exist.",
    syntax: "key field value",
    handler: hsetnx,
    ..BASE
};

fn hsetnx(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, field, value) = (call.key(1), call.arg(2), call.arg(3));
    settle(call, &key, 2..3, 1);
    let held = holds(call, &key, field);
    if !matches!(held, Ok(false)) {
        call.note_access(&key);
    }
    if held? {
        call.reply.integer(0);
        return Ok(());
    }
    call.edit_or_create::<Hash, _>(&key, |hash, around| {
        hash.set(field, value, Expiry::Clear, growth(around));
    })?;
    call.record_elements(&key, [field]);
    events::changed(call, "hset", &key, || vec![field]);
    call.reply.integer(1);
    Ok(())
}

/// Whether a key holds a hash with this field.
fn holds(call: &mut Call<'_>, key: &Key<'_>, field: &[u8]) -> Result<bool, Failure> {
    let now_ms = call.now.wall.millis();
    let hash = peek(call, key)?;
    Ok(hash.is_some_and(|hash| hash.get(field, now_ms).is_some()))
}

pub(super) const HDEL: Command = Command {
    name: "hdel",
    arity: -3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    element: 2,
    summary: "Deletes hash fields and returns the number of fields that existed.",
    complexity: "O(N) with the number of fields removed",
    syntax: "key field [field ...]",
    handler: hdel,
    ..BASE
};

fn hdel(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    settle(call, &key, 2..request.len(), 1);
    let existing = call.engine.publishes_fields(Class::Hash).then(|| existing_fields(call, &key));
    let edited = call.edit::<Hash, _>(&key, |hash, _| {
        (2..request.len()).map(|i| i64::from(hash.remove(request.arg(i)))).sum::<i64>()
    })?;
    let removed = edited.map_or(0, |edited| edited.result);
    if removed > 0 {
        call.record_elements(&key, request.iter_from(2));
        events::changed(call, "hdel", &key, || existing.unwrap_or_default());
        call.count_elements(removed as usize);
    }
    if edited.is_some_and(|edited| edited.removed) {
        call.event(Class::Generic, "del", &key);
    }
    call.reply.integer(removed);
    Ok(())
}

/// The fields that HDEL will remove, each once.
#[cold]
fn existing_fields<'a>(call: &mut Call<'a>, key: &Key<'_>) -> Vec<&'a [u8]> {
    let (request, mut seen) = (call.request, BTreeSet::new());
    request
        .iter_from(2)
        .filter(|field| matches!(holds(call, key, field), Ok(true)) && seen.insert(*field))
        .collect()
}
