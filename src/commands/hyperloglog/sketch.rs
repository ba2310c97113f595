//! PFADD, PFCOUNT and PFMERGE.

use std::collections::BTreeSet;

use seawall_data::keyspace::hyperloglog::{self as sketches, Corrupted, Registers};
use seawall_data::keyspace::{Entry, Key, NewValue, Value};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, INSERT, RO, RW};
use seawall_engine::{Call, Class, Failure, LookupFlags};

const BASE: Command = Command {
    arity: -2,
    group: Group::HyperLogLog,
    categories: &[Category::HyperLogLog],
    since: "2.8.9",
    ..Command::DEFAULT
};

/// The error for a string that is not a valid sketch.
pub(super) fn corrupted(_: Corrupted) -> Failure {
    Failure::fixed("INVALIDOBJ Corrupted HLL object detected")
}

/// The bytes of the sketch in a value. Fails if the value is not a sketch.
pub(super) fn bytes_of(value: Value<'_>) -> Result<&[u8], Failure> {
    match value {
        Value::Bytes(bytes) if sketches::is_sketch(bytes) => Ok(bytes),
        Value::Object(_) => Err(Failure::WRONG_TYPE),
        _ => Err(Failure::fixed("WRONGTYPE Key is not a valid HyperLogLog string value.")),
    }
}

fn sparse_max(call: &Call<'_>) -> usize {
    usize::try_from(call.engine.config.hll_sparse_max_bytes).unwrap_or(usize::MAX)
}

/// Changes the sketch at a key. A missing key is created. Also returns whether it was created.
fn edit<R>(
    call: &mut Call<'_>,
    key: &Key<'_>,
    change: impl FnOnce(&mut Vec<u8>) -> R,
) -> Result<(R, bool), Failure> {
    let clock = call.new_clock();
    match call.entry(key) {
        Entry::Occupied(mut occupied) => {
            bytes_of(occupied.entry().value())?;
            Ok((occupied.with_bytes(change), false))
        }
        Entry::Vacant(vacant) => {
            let mut sketch = sketches::create();
            let result = change(&mut sketch);
            // As in Redis, a new sketch has no cached count, even if nothing was added to it.
            sketches::outdate(&mut sketch);
            vacant.insert(NewValue::Heap(sketch), None, clock);
            call.event(Class::New, "new", key);
            Ok((result, true))
        }
    }
}

/// A copy of a sketch before its change, if a region needs it to find the registers that have changed.
fn copy_for_region(call: &mut Call<'_>, key: &Key<'_>) -> Option<Vec<u8>> {
    let (entry, _) = call.has_region_format_2().then(|| call.lookup(key, LookupFlags::NONE))?;
    Some(entry.and_then(|entry| bytes_of(entry.value()).ok()).unwrap_or_default().to_vec())
}

pub(super) const PFADD: Command = Command {
    name: "pfadd",
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    summary: "Adds elements to a HyperLogLog and returns 1 if it has changed.",
    complexity: "O(1) for each element",
    syntax: "key [element [element ...]]",
    handler: pfadd,
    ..BASE
};

fn pfadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request, sparse_max) = (call.key(1), call.request, sparse_max(call));
    let old = copy_for_region(call, &key);
    let ((changed, outcome), made) = edit(call, &key, |sketch| {
        let mut changed = 0;
        let outcome = (2..request.len()).try_for_each(|i| {
            changed += usize::from(sketches::add(sketch, request.arg(i), sparse_max)?);
            Ok(())
        });
        if changed > 0 {
            sketches::outdate(sketch);
        }
        (changed, outcome)
    })?;
    let changed = changed + usize::from(made);
    if changed > 0 {
        old.into_iter().for_each(|old| call.record_registers(&key, &old));
        call.changed(Class::String, "pfadd", &key);
        call.count_elements(changed);
    }
    // If a malformed part was found, the elements before it have been counted all the same.
    outcome.map_err(corrupted)?;
    call.reply.integer(i64::from(changed > 0));
    Ok(())
}

pub(super) const PFCOUNT: Command = Command {
    name: "pfcount",
    flags: &[Flag::ReadOnly, Flag::MayReplicate],
    keys: &[KeySpec::range(1, -1, 1, &[RW, ACCESS])],
    summary: "Estimates the number of distinct elements in one or more HyperLogLogs.",
    complexity: "O(1) for one HyperLogLog and O(N) for N of them, with a large constant",
    syntax: "key [key ...]",
    handler: pfcount,
    ..BASE
};

fn pfcount(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() == 2 { pfcount_one(call) } else { pfcount_many(call) }
}

/// PFCOUNT of one key. It caches the count in the sketch, so it is a write.
fn pfcount_one(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.read(&key);
    let Some(entry) = entry else {
        reply.integer(0);
        return Ok(());
    };
    let sketch = bytes_of(entry.value())?;
    if let Some(count) = sketches::last_count(sketch) {
        reply.integer(count as i64);
        return Ok(());
    }
    let count = sketches::count(sketch).map_err(corrupted)?;
    reply.integer(count as i64);
    if call.is_in_region() {
        // The stored count would make a read a write that wins over a DEL elsewhere.
        return Ok(());
    }
    if let Entry::Occupied(mut occupied) = call.entry(&key) {
        occupied.with_bytes(|sketch| sketches::set_last_count(sketch, count));
    }
    call.changed_quietly(&key);
    Ok(())
}

fn pfcount_many(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = merged(call)?.0.count();
    call.reply.integer(count as i64);
    Ok(())
}

/// The merged registers of the sketches of all keys, and whether any of these is dense.
fn merged(call: &mut Call<'_>) -> Result<(Registers, bool), Failure> {
    let (mut registers, mut dense) = (Registers::default(), false);
    // A key that is named again raises no register, and to remember it costs far less than to merge it.
    let mut seen = BTreeSet::new();
    for i in 1..call.len() {
        let key = call.key(i);
        let Some(entry) = call.read(&key).0.filter(|_| seen.insert(key.bytes)) else { continue };
        let sketch = bytes_of(entry.value())?;
        registers.merge(sketch).map_err(corrupted)?;
        dense |= sketches::is_dense(sketch);
    }
    Ok((registers, dense))
}

pub(super) const PFMERGE: Command = Command {
    name: "pfmerge",
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, ACCESS, INSERT]), KeySpec::range(2, -1, 1, &[RO, ACCESS])],
    summary: "Merges HyperLogLogs into one.",
    complexity: "O(N) with the number of HyperLogLogs and a large constant",
    syntax: "destkey [sourcekey [sourcekey ...]]",
    handler: pfmerge,
    ..BASE
};

fn pfmerge(call: &mut Call<'_>) -> Result<(), Failure> {
    let (registers, dense) = merged(call)?;
    let (key, sparse_max) = (call.key(1), sparse_max(call));
    let old = copy_for_region(call, &key);
    // This cannot find a malformed sketch: the one at the destination was merged before.
    edit(call, &key, |sketch| sketches::store(sketch, &registers, dense, sparse_max))?
        .0
        .map_err(corrupted)?;
    old.into_iter().for_each(|old| call.record_registers(&key, &old));
    call.changed(Class::String, "pfadd", &key);
    call.reply.ok();
    Ok(())
}
