//! INCR, DECR, their variants with an amount, and INCRBYFLOAT.

use seawall_base::text::LongDouble;
use seawall_base::text::float::parse_f64;
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::Key;
use seawall_data::keyspace::{Entry, Expiry, NewValue, Value};
use seawall_engine::LookupFlags;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RW, UPDATE};
use seawall_engine::regions::Amount;
use seawall_engine::{Call, Class, Failure};

use super::value::text;

pub(super) const BASE: Command = Command {
    group: Group::String,
    categories: &[Category::String],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    ..Command::DEFAULT
};

pub(super) const INCR: Command = Command {
    name: "incr",
    arity: 2,
    summary: "Increments the integer at a key by 1, starting at 0 if the key is missing.",
    syntax: "key",
    handler: |call| {
        let by = if call.is_in_region() { call.increment_in_region() } else { 1 };
        add(call, by)
    },
    ..BASE
};

pub(super) const DECR: Command = Command {
    name: "decr",
    arity: 2,
    summary: "Decrements the integer at a key by 1, starting at 0 if the key is missing.",
    syntax: "key",
    handler: |call| add(call, -1),
    ..BASE
};

pub(super) const INCRBY: Command = Command {
    name: "incrby",
    arity: 3,
    summary: "Increments the integer at a key by a number, starting at 0 if the key is missing.",
    syntax: "key increment",
    handler: |call| add(call, call.integer(2)?),
    ..BASE
};

pub(super) const DECRBY: Command = Command {
    name: "decrby",
    arity: 3,
    summary: "Decrements the integer at a key by a number, starting at 0 if the key is missing.",
    syntax: "key decrement",
    handler: decrby,
    ..BASE
};

fn decrby(call: &mut Call<'_>) -> Result<(), Failure> {
    let by = call.integer(2)?.checked_neg().ok_or(Failure::fixed("ERR decrement would overflow"))?;
    add(call, by)
}

fn add(call: &mut Call<'_>, by: i64) -> Result<(), Failure> {
    let (key, clock) = (call.key(1), call.new_clock());
    let entry = call.entry(&key);
    let created = matches!(entry, Entry::Vacant(_));
    let sum = match entry {
        Entry::Occupied(mut occupied) => {
            let old = integer(occupied.entry().value())?;
            let sum = old.checked_add(by).ok_or(Failure::OVERFLOW)?;
            occupied.set_int(sum);
            sum
        }
        Entry::Vacant(vacant) => {
            vacant.insert(NewValue::Int(by), None, clock);
            by
        }
    };
    call.record_integer_increment(&key, b"", (!created).then(|| sum - by), by);
    call.written(created, Class::String, "incrby", &key);
    call.reply.integer(sum);
    Ok(())
}

pub(super) fn integer(value: Value<'_>) -> Result<i64, Failure> {
    match value {
        Value::Int(number) => Ok(number),
        Value::Bytes(bytes) => parse_i64(bytes).ok_or(Failure::NOT_INTEGER),
        Value::Object(_) => Err(Failure::WRONG_TYPE),
    }
}

pub(super) const INCRBYFLOAT: Command = Command {
    name: "incrbyfloat",
    arity: 3,
    since: "2.6.0",
    summary: "Increments the floating-point number at a key, starting at 0 if the key is missing.",
    syntax: "key increment:double",
    handler: incrbyfloat,
    ..BASE
};

fn incrbyfloat(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, clock, by) = (call.key(1), call.new_clock(), call.arg(2));
    let old = text_for_region(call, &key);
    let mut sum = Vec::new();
    let entry = call.entry(&key);
    let created = matches!(entry, Entry::Vacant(_));
    match entry {
        Entry::Occupied(mut occupied) => {
            add_float(text(occupied.entry().value(), &mut itoa::Buffer::new())?, by, &mut sum)?;
            // The value was a string, since `text` succeeded. So there is no large old value to free in
            // slices.
            _ = occupied.set(NewValue::Bytes(&sum), Expiry::Keep);
        }
        Entry::Vacant(vacant) => {
            add_float(b"0", by, &mut sum)?;
            vacant.insert(NewValue::Bytes(&sum), None, clock);
        }
    }
    record_float(call, &key, b"", old, by);
    call.written(created, Class::String, "incrbyfloat", &key);
    // The sum is propagated, not the increment: another machine may round differently.
    call.propagate(&[b"SET", key.bytes, &sum, b"KEEPTTL"]);
    call.reply.bulk(&sum);
    Ok(())
}

/// Adds two numbers and appends the text of their sum to `out`.
fn add_float(old: &[u8], by: &[u8], out: &mut Vec<u8>) -> Result<(), Failure> {
    let parse = |number| LongDouble::parse(number).ok_or(Failure::NOT_FLOAT);
    let sum = parse(old)? + parse(by)?;
    if !sum.is_finite() {
        return Err(Failure::fixed("ERR increment would produce NaN or Infinity"));
    }
    sum.write(out);
    Ok(())
}

/// The text of a counter before an increment, if a region needs it.
pub(super) fn text_for_region(call: &mut Call<'_>, key: &Key<'_>) -> Option<Vec<u8>> {
    let (entry, _) = call.is_in_region().then(|| call.lookup(key, LookupFlags::NONE))?;
    text(entry?.value(), &mut itoa::Buffer::new()).ok().map(<[u8]>::to_vec)
}

/// Tells a region of an increment by this text. One that is too large for a double counts as a set.
pub(crate) fn record_float(call: &mut Call<'_>, key: &Key<'_>, name: &[u8], old: Option<Vec<u8>>, by: &[u8]) {
    if call.is_in_region() {
        let by = Amount::from(parse_f64(by).unwrap_or(f64::INFINITY));
        call.record_increment(key, name, old.as_deref(), by);
    }
}
