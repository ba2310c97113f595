//! BLESS: protects keys from eviction.
//!
//! As in Redis, a blessing stays when its key is overwritten, and goes along with RENAME, MOVE and COPY. DUMP leaves it out.

use seawall_data::keyspace::{Key, hash_slot};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{RO, RW};
use seawall_engine::{Call, Class, Failure, LookupFlags};

use super::scan::parse_cursor;
use crate::help;
use crate::newer::propagate_to_replicas_if_known;

const NO_EVICT: &[u8] = b"NO-EVICT";
/// Without COUNT, BLESS SCAN returns this many keys. Few keys are blessed as a rule, so one call usually shows all.
const SCAN_COUNT: usize = 10_000;

const BASE: Command = Command { group: Group::Generic, since: "8.12.0", ..Command::DEFAULT };

pub(super) const BLESS: Command = Command {
    name: "bless",
    arity: -2,
    summary: "Groups the commands that protect keys from eviction.",
    complexity: "Depends on subcommand.",
    subcommands: &[CLEAR, GET, HELP, SCAN, SET],
    ..BASE
};

const SET: Command = Command {
    name: "bless|set",
    arity: 4,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    // Blessed keys can fill the memory of a cache, so that all writes fail.
    categories: &[Category::Dangerous],
    keys: &[KeySpec::one(2, &[RW])],
    summary: "Protects a key from eviction, and returns 1 if it was not protected.",
    syntax: "key NO-EVICT",
    handler: |call| change(call, true),
    ..BASE
};

const CLEAR: Command = Command {
    name: "bless|clear",
    flags: &[Flag::Write, Flag::Fast],
    summary: "Lets a key be evicted again, and returns 1 if it was protected.",
    handler: |call| change(call, false),
    ..SET
};

fn change(call: &mut Call<'_>, is_blessed: bool) -> Result<(), Failure> {
    if !call.arg_is(3, "no-evict") {
        return Err(Failure::SYNTAX);
    } else if !call.may_write_key(call.arg(2)) {
        // The key's flags are those of Redis, which ask for no right.
        return Err(Failure::fixed("NOPERM No permissions to access a key"));
    }
    let key = existing(call)?;
    call.note_access(&key);
    let has_changed = call.db().set_blessed(&key, is_blessed);
    if has_changed {
        let (event, verb): (_, &[u8]) = if is_blessed { ("bless", b"SET") } else { ("unbless", b"CLEAR") };
        call.changed(Class::Generic, event, &key);
        propagate_to_replicas_if_known(call, &key, &[b"BLESS", verb, key.bytes, NO_EVICT]);
    }
    call.reply.integer(i64::from(has_changed));
    Ok(())
}

fn existing<'a>(call: &mut Call<'a>) -> Result<Key<'a>, Failure> {
    let key = call.key(2);
    call.lookup(&key, LookupFlags::NONE).0.map(|_| key).ok_or(Failure::NO_SUCH_KEY)
}

const GET: Command = Command {
    name: "bless|get",
    arity: 3,
    value_use: ValueUse::Never,
    flags: &[Flag::Fast],
    categories: &[Category::Keyspace],
    keys: &[KeySpec::one(2, &[RO])],
    summary: "Returns NO-EVICT in an array if a key is protected from eviction, and otherwise an empty array.",
    syntax: "key",
    handler: get,
    ..SET
};

fn get(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = existing(call)?;
    let is_blessed = call.database().is_blessed(key.bytes);
    call.reply.array(usize::from(is_blessed));
    if is_blessed {
        call.reply.bulk(NO_EVICT);
    }
    Ok(())
}

const SCAN: Command = Command {
    name: "bless|scan",
    arity: -4,
    value_use: ValueUse::Never,
    categories: &[Category::Keyspace],
    summary: "Iterates over the keys of the selected database that are protected from eviction.",
    complexity: "O(N) with the number of keys returned",
    syntax: "cursor NO-EVICT [COUNT count]",
    tips: &["nondeterministic_output", "request_policy:special", "response_policy:special"],
    handler: scan,
    ..BASE
};

fn scan(call: &mut Call<'_>) -> Result<(), Failure> {
    let cursor = parse_cursor(call.arg(2)).ok_or(Failure::fixed("ERR invalid cursor"))?;
    let (count, hidden, now_ms) = (scan_count(call)?, call.engine.hidden_slots(), call.now.wall.millis());
    let mut keys = Vec::new();
    let cursor = call.database().scan_blessed(cursor, count, |key| keys.push(key.to_vec()));
    keys.retain(|key| {
        let entry = call.database().get(&call.key_named(key));
        hidden.as_ref().is_none_or(|slots| !slots.contains(hash_slot(key)))
            && entry.is_some_and(|entry| entry.expiry().is_none_or(|at_ms| at_ms >= now_ms))
    });
    call.reply.array(2);
    call.reply.bulk(itoa::Buffer::new().format(cursor).as_bytes());
    call.reply.array(keys.len());
    keys.iter().for_each(|key| call.reply.bulk(key));
    Ok(())
}

fn scan_count(call: &Call<'_>) -> Result<usize, Failure> {
    match call.len() {
        _ if !call.arg_is(3, "no-evict") => Err(Failure::SYNTAX),
        4 => Ok(SCAN_COUNT),
        6 if call.arg_is(4, "count") => {
            usize::try_from(call.integer(5)?).ok().filter(|count| *count > 0).ok_or(Failure::SYNTAX)
        }
        _ => Err(Failure::SYNTAX),
    }
}

const HELP: Command = Command {
    name: "bless|help",
    arity: 2,
    flags: &[Flag::Loading, Flag::Stale],
    categories: &[Category::Keyspace],
    summary: "Returns the subcommands of BLESS.",
    handler: help::of_container,
    ..BASE
};
