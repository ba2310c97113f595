//! OBJECT: how a value is encoded, and how recently or how often it was used.

use seawall_data::keyspace::{Access, EntryRef};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::RO;
use seawall_engine::{Call, Failure, LookupFlags};

use crate::help;

pub(super) const OBJECT: Command = Command {
    name: "object",
    arity: -2,
    group: Group::Generic,
    since: "2.2.3",
    summary: "Groups the commands that inspect how a key is stored.",
    complexity: "Depends on subcommand.",
    subcommands: &[ENCODING, FREQ, HELP, IDLETIME, REFCOUNT],
    ..Command::DEFAULT
};

const SUB: Command = Command {
    arity: 3,
    group: Group::Generic,
    since: "2.2.3",
    flags: &[Flag::ReadOnly],
    categories: &[Category::Keyspace],
    keys: &[KeySpec::one(2, &[RO])],
    tips: &["nondeterministic_output"],
    syntax: "key",
    ..Command::DEFAULT
};

const ENCODING: Command = Command {
    name: "object|encoding",
    summary: "Returns the encoding of a key's value, such as listpack.",
    handler: encoding,
    ..SUB
};

fn encoding(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(2);
    match call.lookup(&key, LookupFlags::COUNT) {
        (Some(entry), reply) => reply.bulk(entry.encoding().as_bytes()),
        (None, reply) => reply.null(),
    }
    Ok(())
}

const REFCOUNT: Command = Command {
    name: "object|refcount",
    summary: "Returns the reference count of a key's value, which is always 1 here.",
    handler: |call| answer(call, |_, _, _| Ok(1)),
    ..SUB
};

const FREQ: Command = Command {
    name: "object|freq",
    value_use: ValueUse::Never,
    since: "4.0.0",
    summary: "Returns the LFU counter of a key, a logarithmic number from 0 to 255.",
    handler: |call| answer(call, frequency),
    ..SUB
};

fn frequency(entry: EntryRef<'_>, access: Access, now_ms: i64) -> Result<i64, Failure> {
    match access {
        Access::Lfu { .. } => Ok(i64::from(access.frequency(entry.clock(), now_ms))),
        Access::Lru => Err(Failure::fixed(
            "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when \
             switching between policies at runtime LRU and LFU data will take some time to adjust.",
        )),
    }
}

const IDLETIME: Command = Command {
    name: "object|idletime",
    value_use: ValueUse::Never,
    summary: "Returns the seconds since the last access to a key.",
    handler: |call| answer(call, idle_seconds),
    ..SUB
};

fn idle_seconds(entry: EntryRef<'_>, access: Access, now_ms: i64) -> Result<i64, Failure> {
    match access {
        Access::Lru => Ok(i64::from(access.idle_seconds(entry.clock(), now_ms))),
        Access::Lfu { .. } => Err(Failure::fixed(
            "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching \
             between policies at runtime LRU and LFU data will take some time to adjust.",
        )),
    }
}

/// Computes one number about an entry. The [`Access`] says how to read its access clock; the last argument is
/// the time in Unix milliseconds.
type Figure = fn(EntryRef<'_>, Access, i64) -> Result<i64, Failure>;

fn answer(call: &mut Call<'_>, figure: Figure) -> Result<(), Failure> {
    let (key, access, now_ms) = (call.key(2), call.engine.access(), call.stamp_ms());
    match call.lookup(&key, LookupFlags::COUNT) {
        (Some(entry), reply) => reply.integer(figure(entry, access, now_ms)?),
        (None, reply) => reply.null(),
    }
    Ok(())
}

const HELP: Command = Command {
    name: "object|help",
    arity: 2,
    since: "6.2.0",
    flags: &[Flag::Loading, Flag::Stale],
    keys: &[],
    tips: &[],
    summary: "Prints this help.",
    syntax: "",
    handler: help::of_container,
    ..SUB
};
