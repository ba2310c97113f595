//! GET, SET, and the older commands that are now options of SET. Also GETDEL, GETEX and DELIFEQ.

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::{Entry, EntryRef, Key, NewValue, Occupied, Value};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{ACCESS, DELETE, INSERT, OW, RM, RO, RW, UPDATE, VARIABLE_FLAGS};
use seawall_engine::{Call, Class, Failure};

use super::options::{Condition, Lifetime, Options};
use super::value::{answer, equals, store, stored};
use crate::expiry::{self, Term};

const BASE: Command = Command { group: Group::String, categories: &[Category::String], ..Command::DEFAULT };
const OVERWRITES: &[KeySpec] = &[KeySpec::one(1, &[OW, UPDATE])];

pub(super) const GET: Command = Command {
    name: "get",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the string at a key.",
    syntax: "key",
    handler: get,
    ..BASE
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    match call.read(&key) {
        (Some(entry), reply) => answer(reply, entry)?,
        (None, reply) => reply.null(),
    }
    Ok(())
}

pub(super) const SET: Command = Command {
    name: "set",
    arity: -3,
    value_use: ValueUse::ByOptionsOfSet,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE, VARIABLE_FLAGS]).noted(
        "also read with the GET \
                                                                                  option",
    )],
    summary: "Sets a key to a string, optionally with a TTL and a condition.",
    syntax: "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | \
             EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
    handler: set,
    ..BASE
};

fn set(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut options = Options::default();
    options.parse_from(call, 3)?;
    let stored = assign(call, 2, &options, "set")?;
    match (options.get, stored) {
        (true, _) => {}
        (false, true) => call.reply.ok(),
        (false, false) => call.reply.null(),
    }
    Ok(())
}

/// Stores argument `value` at the key in argument 1, as the options say. Returns whether their conditions
/// were met. With GET the reply is the old value in either case. `command` is named in errors.
#[inline]
fn assign<'a>(
    call: &mut Call<'a>,
    value: usize,
    options: &Options<'a>,
    command: &'static str,
) -> Result<bool, Failure> {
    let expiry_ms = options.lifetime.expiry_ms(call, command)?;
    if let (Lifetime::Until(Term::SecondsAt | Term::MillisAt, _), Some(at_ms)) = (options.lifetime, expiry_ms)
        && at_ms <= call.now.wall.millis()
    {
        return assign_expired(call, *options);
    }
    let (key, text, clock) = (call.key(1), call.arg(value), call.new_clock());
    let taken = call.may_take_argument(value);
    let (entry, reply) = call.write(&key);
    let old = if let Entry::Occupied(occupied) = &entry { Some(occupied.entry()) } else { None };
    let (found, was_object) = (old.is_some(), old.is_some_and(|old| old.is_object()));
    let admitted = options.is_unconditional() || check_old(reply, old, options)?;
    let (expiry, new_value) =
        (
            options.lifetime.expiry(expiry_ms),
            || if taken { NewValue::Heap(Vec::new()) } else { stored(text) },
        );
    let replaced = if admitted { store(entry, new_value(), expiry, clock) } else { None };
    call.engine.discard_value(replaced);
    if options.get {
        call.looked_up(&key, found);
    }
    if admitted {
        if taken {
            call.take_argument(value, &key);
        }
        if found {
            call.overwritten(call.db_index(), &key, was_object);
        }
        call.written(!found, Class::String, "set", &key);
        propagate_set(call, &key, text, options, expiry_ms);
    }
    Ok(admitted)
}

/// [`assign`] with an expiry in the past: nothing is stored, and the old value is removed.
#[cold]
fn assign_expired(call: &mut Call<'_>, options: Options<'_>) -> Result<bool, Failure> {
    let key = call.key(1);
    let (entry, reply) = call.write(&key);
    let old = if let Entry::Occupied(occupied) = &entry { Some(occupied.entry()) } else { None };
    let (found, admitted) = (old.is_some(), check_old(reply, old, &options)?);
    if options.get {
        call.looked_up(&key, found);
    }
    if admitted && let Some(removed) = call.remove(&key) {
        call.engine.discard(removed);
        expiry::was_past(call, &key);
    }
    call.engine.stats.expired_keys += u64::from(admitted);
    Ok(admitted)
}

/// Replies with the old value if the options ask for it. Returns whether their conditions are met.
#[inline(never)]
fn check_old(
    reply: &mut Reply<'_>,
    old: Option<EntryRef<'_>>,
    options: &Options<'_>,
) -> Result<bool, Failure> {
    match old {
        Some(old) if options.get => answer(reply, old)?,
        None if options.get => reply.null(),
        _ => {}
    }
    options.admit(old.map(|it| super::value::for_condition(it, options.condition.is_of_value())))
}

/// Propagates what SET did, if the request itself cannot be propagated. The expiry becomes absolute, and
/// conditions on the old value are left out.
fn propagate_set(
    call: &mut Call<'_>,
    key: &Key<'_>,
    text: &[u8],
    options: &Options<'_>,
    expiry_ms: Option<i64>,
) {
    if let Some(at_ms) = expiry_ms {
        call.event(Class::Generic, "expire", key);
        call.propagate_with_number(&[b"SET", key.bytes, text, b"PXAT"], at_ms);
    } else if options.get || options.condition.is_of_value() {
        let parts: [&[u8]; 4] = [b"SET", key.bytes, text, b"KEEPTTL"];
        let keeps = options.lifetime == Lifetime::Keep;
        call.propagate(&parts[..if keeps { 4 } else { 3 }]);
    }
}

pub(super) const SETNX: Command = Command {
    name: "setnx",
    arity: 3,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[OW, INSERT])],
    summary: "Sets a key to a string if the key does not exist.",
    syntax: "key value",
    handler: setnx,
    ..BASE
};

fn setnx(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options { condition: Condition::Absent, ..Options::default() };
    let stored = assign(call, 2, &options, "setnx")?;
    call.reply.integer(i64::from(stored));
    Ok(())
}

pub(super) const SETEX: Command = Command {
    name: "setex",
    arity: 4,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: OVERWRITES,
    since: "2.0.0",
    summary: "Sets a key to a string with a TTL in seconds.",
    syntax: "key seconds value",
    handler: |call| set_for(call, Term::Seconds, "setex"),
    ..BASE
};

pub(super) const PSETEX: Command = Command {
    name: "psetex",
    arity: 4,
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: OVERWRITES,
    since: "2.6.0",
    summary: "Sets a key to a string with a TTL in milliseconds.",
    syntax: "key milliseconds value",
    handler: |call| set_for(call, Term::Millis, "psetex"),
    ..BASE
};

fn set_for(call: &mut Call<'_>, term: Term, command: &'static str) -> Result<(), Failure> {
    let options = Options { lifetime: Lifetime::Until(term, 2), ..Options::default() };
    assign(call, 3, &options, command)?;
    call.reply.ok();
    Ok(())
}

pub(super) const GETSET: Command = Command {
    name: "getset",
    arity: 3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE])],
    summary: "Sets a key to a string and returns its previous string.",
    syntax: "key value",
    handler: getset,
    ..BASE
};

fn getset(call: &mut Call<'_>) -> Result<(), Failure> {
    assign(call, 2, &Options { get: true, ..Options::default() }, "getset")?;
    Ok(())
}

pub(super) const GETDEL: Command = Command {
    name: "getdel",
    arity: 2,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE])],
    since: "6.2.0",
    summary: "Returns the string at a key and deletes the key.",
    syntax: "key",
    handler: getdel,
    ..BASE
};

fn getdel(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.write(&key);
    let Entry::Occupied(occupied) = entry else {
        reply.null();
        call.looked_up(&key, false);
        return Ok(());
    };
    answer(reply, occupied.entry())?;
    drop(occupied.remove());
    call.looked_up(&key, true);
    propagate_deleted(call, &key);
    Ok(())
}

pub(super) fn propagate_deleted(call: &mut Call<'_>, key: &Key<'_>) {
    call.changed(Class::Generic, "del", key);
    call.propagate(&[b"DEL", key.bytes]);
}

pub(super) const DELIFEQ: Command = Command {
    name: "delifeq",
    arity: 3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RM, DELETE])],
    since: "9.0.0",
    summary: "Deletes a key if its string equals the given one.",
    syntax: "key value",
    handler: delifeq,
    ..BASE
};

fn delifeq(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, wanted) = (call.key(1), call.arg(2));
    let removed = match call.entry(&key) {
        Entry::Occupied(occupied) if equals(occupied.entry().value(), wanted)? => Some(occupied.remove()),
        _ => None,
    };
    call.reply.integer(i64::from(removed.is_some()));
    if removed.is_some() {
        propagate_deleted(call, &key);
    }
    Ok(())
}

pub(super) const GETEX: Command = Command {
    name: "getex",
    arity: -2,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, UPDATE]).noted("only written if the TTL changes")],
    since: "6.2.0",
    summary: "Returns the string at a key and sets or removes its TTL.",
    syntax: "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
    handler: getex,
    ..BASE
};

fn getex(call: &mut Call<'_>) -> Result<(), Failure> {
    let lifetime = Lifetime::parse(call, 2)?;
    let (key, now_ms) = (call.key(1), call.now.wall.millis());
    // As in Redis, an invalid expiry is an error only if the key holds a string.
    let expiry_ms = lifetime.expiry_ms(call, "getex");
    let (entry, reply) = call.write(&key);
    let Entry::Occupied(occupied) = entry else {
        reply.null();
        call.looked_up(&key, false);
        return Ok(());
    };
    let value = occupied.entry().value();
    if matches!(value, Value::Object(_)) {
        return Err(Failure::WRONG_TYPE);
    }
    let expiry_ms = expiry_ms?;
    answer(reply, occupied.entry())?;
    let turn = turn(occupied, lifetime, expiry_ms, now_ms);
    call.looked_up(&key, true);
    match turn {
        Turn::Kept => {}
        Turn::Set(at_ms) => expiry::was_set(call, &key, at_ms),
        Turn::Cleared => expiry::was_cleared(call, &key),
        Turn::Past => expiry::was_past(call, &key),
    }
    Ok(())
}

/// What GETEX did to a key's expiry.
enum Turn {
    Kept,
    Set(i64),
    Cleared,
    /// The new expiry was in the past, so the key was removed.
    Past,
}

/// Changes the expiry of an entry as the options say.
fn turn(mut entry: Occupied<'_>, lifetime: Lifetime, expiry_ms: Option<i64>, now_ms: i64) -> Turn {
    match (lifetime, expiry_ms) {
        (Lifetime::Until(term, _), Some(at_ms)) if term.is_absolute() && at_ms <= now_ms => {
            drop(entry.remove());
            Turn::Past
        }
        (_, Some(at_ms)) => {
            entry.set_expiry(Some(at_ms));
            Turn::Set(at_ms)
        }
        (Lifetime::Persist, None) if entry.entry().expiry().is_some() => {
            entry.set_expiry(None);
            Turn::Cleared
        }
        _ => Turn::Kept,
    }
}
