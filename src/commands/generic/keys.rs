//! DEL, UNLINK, EXISTS, TOUCH and TYPE.

use seawall_data::flex::type_name;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{DELETE, RM, RO};
use seawall_engine::{Call, Class, Failure, LookupFlags};

const BASE: Command = Command {
    group: Group::Generic,
    categories: &[Category::Keyspace],
    flags: &[Flag::ReadOnly, Flag::Fast],
    ..Command::DEFAULT
};
/// Common fields of the commands that count keys. The tips tell clients of a cluster that they may split the
/// keys by node and add the replies.
const COUNT: Command = Command {
    arity: -2,
    complexity: "O(N) with the number of keys",
    syntax: "key [key ...]",
    tips: &["request_policy:multi_shard", "response_policy:agg_sum"],
    ..BASE
};

pub(super) const DEL: Command = Command {
    name: "del",
    value_use: ValueUse::Never,
    flags: &[Flag::Write],
    keys: &[KeySpec::range(1, -1, 1, &[RM, DELETE])],
    summary: "Deletes keys and returns the number of keys that existed.",
    handler: remove_all,
    ..COUNT
};

pub(super) const UNLINK: Command = Command {
    name: "unlink",
    value_use: ValueUse::Never,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::range(1, -1, 1, &[RM, DELETE])],
    since: "4.0.0",
    summary: "Deletes keys, frees their memory in the background, and returns the number of keys that existed.",
    handler: remove_all,
    ..COUNT
};

fn remove_all(call: &mut Call<'_>) -> Result<(), Failure> {
    let mut removed = 0;
    call.for_each_key(1, |call, _, key| {
        // DEL and UNLINK free memory in the same way: small values at once, large ones in slices.
        if let Some(gone) = call.remove(key) {
            call.engine.discard(gone);
            call.changed(Class::Generic, "del", key);
            removed += 1;
        }
    });
    call.reply.integer(removed);
    Ok(())
}

pub(super) const EXISTS: Command = Command {
    name: "exists",
    value_use: ValueUse::Never,
    keys: &[KeySpec::range(1, -1, 1, &[RO])],
    summary: "Returns the number of given keys that exist, counting repeated keys each time.",
    handler: exists,
    ..COUNT
};

fn exists(call: &mut Call<'_>) -> Result<(), Failure> {
    count_existing(call, LookupFlags::NONE)
}

fn count_existing(call: &mut Call<'_>, flags: LookupFlags) -> Result<(), Failure> {
    let (mut found, flags) = (0, flags | LookupFlags::COUNT | LookupFlags::KEYMISS);
    call.for_each_key(1, |call, _, key| found += i64::from(call.lookup(key, flags).0.is_some()));
    call.reply.integer(found);
    Ok(())
}

pub(super) const TOUCH: Command = Command {
    name: "touch",
    value_use: ValueUse::Never,
    keys: &[KeySpec::range(1, -1, 1, &[RO])],
    since: "3.2.1",
    summary: "Updates the last access time of keys and returns the number of keys that exist.",
    handler: touch,
    ..COUNT
};

fn touch(call: &mut Call<'_>) -> Result<(), Failure> {
    count_existing(call, LookupFlags::TOUCH)
}

pub(super) const TYPE: Command = Command {
    name: "type",
    arity: 2,
    value_use: ValueUse::Never,
    keys: &[KeySpec::one(1, &[RO])],
    summary: "Returns the data type of a key.",
    syntax: "key",
    handler: type_of,
    ..BASE
};

fn type_of(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (entry, reply) = call.lookup(&key, LookupFlags::COUNT | LookupFlags::KEYMISS);
    reply.simple(entry.map_or("none", type_name));
    Ok(())
}
