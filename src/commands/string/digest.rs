//! DIGEST and DELEX. With the digest of a string a client can check whether it has changed, without
//! transferring it.

use seawall_data::keyspace::Value;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RO, RW, VARIABLE_FLAGS};
use seawall_engine::{Call, Failure, LookupFlags};
use xxhash_rust::xxh3::xxh3_64;

use super::get_set::propagate_deleted;
use super::options::Condition;
use super::value::text;

const BASE: Command =
    Command { group: Group::String, categories: &[Category::String], since: "8.4.0", ..Command::DEFAULT };

/// The length of a digest in hexadecimal digits.
const DIGITS: usize = 16;

/// The digest of a string: 64-bit XXH3 in hexadecimal. Clients compute the same digest.
fn digest(value: Value<'_>) -> Result<String, Failure> {
    Ok(format!("{:0width$x}", xxh3_64(text(value, &mut itoa::Buffer::new())?), width = DIGITS))
}

/// Whether a string has this digest. Fails if `wanted` does not have the length of a digest.
pub(super) fn has_digest(value: Value<'_>, wanted: &[u8]) -> Result<bool, Failure> {
    let digest = digest(value)?;
    if wanted.len() != DIGITS {
        return Err(Failure::fixed("ERR must be exactly 16 hexadecimal characters"));
    }
    Ok(wanted.eq_ignore_ascii_case(digest.as_bytes()))
}

pub(super) const DIGEST: Command = Command {
    name: "digest",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the XXH3 digest of a string in hexadecimal.",
    complexity: "O(N) with the length of the string",
    syntax: "key",
    handler: |call| {
        let key = call.key(1);
        match call.read(&key) {
            (Some(entry), reply) => reply.bulk(digest(entry.value())?.as_bytes()),
            (None, reply) => reply.null(),
        }
        Ok(())
    },
    ..BASE
};

pub(super) const DELEX: Command = Command {
    name: "delex",
    arity: -2,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE, VARIABLE_FLAGS])],
    summary: "Deletes a key, optionally only if its string value or digest matches.",
    complexity: "O(1) with IFEQ and IFNE, O(N) with IFDEQ and IFDNE, with N the length of the string",
    syntax: "key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
    handler: delex,
    ..BASE
};

fn delex(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() != 2 && call.len() != 4 {
        return Err(Failure::arity("delex"));
    }
    let condition = if call.len() == 2 { Some(Condition::Always) } else { Condition::of_value(call, 2) };
    let key = call.key(1);
    call.note_access(&key);
    let flags = if call.len() == 2 { LookupFlags::NONE } else { LookupFlags::COUNT | LookupFlags::KEYMISS };
    let (entry, _) = call.lookup(&key, flags);
    let admitted = match (entry.map(|entry| entry.value()), condition) {
        // As in Redis, the condition is not checked if the key does not exist.
        (None, _) => false,
        (_, Some(Condition::Always)) => true,
        (Some(Value::Object(_)), _) => {
            return Err(Failure::fixed("ERR Key should be of string type if conditions are specified"));
        }
        (_, None) => return Err(Failure::fixed("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")),
        (value, Some(condition)) => condition.admits(value)?,
    };
    let removed = if admitted { call.remove(&key) } else { None };
    call.reply.integer(i64::from(removed.is_some()));
    if let Some(removed) = removed {
        call.engine.discard(removed);
        propagate_deleted(call, &key);
    }
    Ok(())
}
