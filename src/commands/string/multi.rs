//! MGET, MSET, MSETNX and MSETEX.

use seawall_data::keyspace::{Entry, Expiry, Key, NewValue};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{ACCESS, INSERT, OW, RO, UPDATE};
use seawall_engine::{Call, Class, Failure, LookupFlags};

use super::options::{Condition, Lifetime, Options};
use super::value::{answer, store, stored};

const BASE: Command = Command {
    group: Group::String,
    categories: &[Category::String],
    complexity: "O(N) with the number of keys",
    ..Command::DEFAULT
};

pub(super) const MGET: Command = Command {
    name: "mget",
    arity: -2,
    value_use: ValueUse::OneAtATime,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::range(1, -1, 1, &[RO, ACCESS])],
    summary: "Returns the strings at several keys, with null for missing keys.",
    syntax: "key [key ...]",
    tips: &["request_policy:multi_shard"],
    handler: mget,
    ..BASE
};

fn mget(call: &mut Call<'_>) -> Result<(), Failure> {
    call.reply.array(call.len() - 1);
    call.for_each_key(1, |call, _, key| {
        if call.reply.missing_bytes() > 0 && call.missing_bytes_max() == 0 {
            return;
        }
        let (entry, reply) = call.read(key);
        if entry.is_none_or(|entry| answer(reply, entry).is_err()) {
            call.reply.null();
        }
    });
    Ok(())
}

pub(super) const MSET: Command = Command {
    name: "mset",
    arity: -3,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::range(1, -1, 2, &[OW, UPDATE])],
    since: "1.0.1",
    summary: "Sets several keys to strings atomically.",
    syntax: "key value [key value ...]",
    tips: &["request_policy:multi_shard", "response_policy:all_succeeded"],
    handler: mset,
    ..BASE
};

fn mset(call: &mut Call<'_>) -> Result<(), Failure> {
    check_pairs(call, "mset")?;
    put_all(call);
    call.reply.ok();
    Ok(())
}

fn check_pairs(call: &Call<'_>, command: &str) -> Result<(), Failure> {
    if call.len() % 2 == 1 { Ok(()) } else { Err(Failure::arity(command)) }
}

fn put_all(call: &mut Call<'_>) {
    call.for_each_key(2, |call, i, key| put(call, i, *key, Expiry::Clear));
}

/// Sets the key in argument `i` to the value in the next argument.
fn put<'a>(call: &mut Call<'a>, i: usize, key: Key<'a>, expiry: Expiry) {
    let (clock, text) = (call.new_clock(), call.arg(i + 1));
    let taken = call.may_take_argument(i + 1);
    let value = if taken { NewValue::Heap(Vec::new()) } else { stored(text) };
    let entry = call.entry(&key);
    let created = matches!(entry, Entry::Vacant(_));
    let was_object = matches!(&entry, Entry::Occupied(old) if old.entry().is_object());
    let old = store(entry, value, expiry, clock);
    if taken {
        call.take_argument(i + 1, &key);
    }
    call.engine.discard_value(old);
    if created {
        call.event(Class::New, "new", &key);
    } else {
        call.overwritten(call.db_index(), &key, was_object);
    }
    if let Expiry::At(_) = expiry {
        // As in Redis, MSETEX sends this event before "set". SET sends it after.
        call.event(Class::Generic, "expire", &key);
    }
    call.changed(Class::String, "set", &key);
}

pub(super) const MSETNX: Command = Command {
    name: "msetnx",
    arity: -3,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::range(1, -1, 2, &[OW, INSERT])],
    since: "1.0.1",
    summary: "Sets several keys to strings if none of the keys exists.",
    syntax: "key value [key value ...]",
    handler: msetnx,
    ..BASE
};

fn msetnx(call: &mut Call<'_>) -> Result<(), Failure> {
    check_pairs(call, "msetnx")?;
    let end = call.len();
    let free = all(call, 1..end, Condition::Absent)?;
    if free {
        put_all(call);
    }
    call.reply.integer(i64::from(free));
    Ok(())
}

/// Whether the condition is met for each key. `pairs` is the range of arguments with keys and values.
fn all(
    call: &mut Call<'_>,
    pairs: std::ops::Range<usize>,
    condition: Condition<'_>,
) -> Result<bool, Failure> {
    for i in pairs.clone().step_by(2) {
        let key = call.key(i);
        let (entry, _) = call.lookup(&key, LookupFlags::NONE);
        if !condition.admits(entry.map(|it| super::value::for_condition(it, condition.is_of_value())))? {
            (pairs.start..=i).step_by(2).for_each(|seen| call.note_access(&call.key(seen)));
            return Ok(false);
        }
    }
    Ok(true)
}

pub(super) const MSETEX: Command = Command {
    name: "msetex",
    arity: -4,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 2, &[OW, UPDATE])],
    since: "9.1.0",
    summary: "Sets several keys to strings atomically, optionally with a TTL and a condition.",
    syntax: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | \
             PXAT unix-time-milliseconds | KEEPTTL]",
    tips: &["request_policy:multi_shard", "response_policy:all_succeeded"],
    handler: msetex,
    ..BASE
};

fn msetex(call: &mut Call<'_>) -> Result<(), Failure> {
    let pairs = 2..msetex_end(call)?;
    let mut options = Options::default();
    options.parse_from(call, pairs.end)?;
    if options.get || options.condition.is_of_value() {
        return Err(Failure::SYNTAX);
    }
    let expiry_ms = options.lifetime.expiry_ms(call, "msetex")?;
    let admitted = all(call, pairs.clone(), options.condition)?;
    if admitted {
        for i in pairs.step_by(2) {
            let key = call.key(i);
            put(call, i, key, options.lifetime.expiry(expiry_ms));
            propagate_put(call, &key, i, options.lifetime, expiry_ms);
        }
    }
    call.reply.integer(i64::from(admitted));
    Ok(())
}

/// The index of the first argument after the pairs of MSETEX.
fn msetex_end(call: &Call<'_>) -> Result<usize, Failure> {
    let keys = call.integer(1).ok().filter(|keys| (1..=i64::from(i32::MAX)).contains(keys));
    let keys = keys.ok_or(Failure::fixed("ERR invalid numkeys value"))?;
    let end = 2 + 2 * keys as usize;
    if end <= call.len() { Ok(end) } else { Err(Failure::fixed("ERR wrong number of key-value pairs")) }
}

/// Propagates a SET for one key of MSETEX, because older servers do not know MSETEX.
fn propagate_put(call: &mut Call<'_>, key: &Key<'_>, i: usize, lifetime: Lifetime, expiry_ms: Option<i64>) {
    let text = call.arg(i + 1);
    match expiry_ms {
        Some(at_ms) => {
            let at_ms = itoa::Buffer::new().format(at_ms).as_bytes().to_vec();
            call.propagate(&[b"SET", key.bytes, text, b"PXAT", &at_ms]);
        }
        None if lifetime == Lifetime::Keep => call.propagate(&[b"SET", key.bytes, text, b"KEEPTTL"]),
        None => call.propagate(&[b"SET", key.bytes, text]),
    }
}
