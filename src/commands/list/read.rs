//! LLEN, LINDEX and LRANGE.

use seawall_data::types::list::End;
use seawall_data::types::{List, View};
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

use super::words::{BASE, write, write_range};

pub(super) const LLEN: Command = Command {
    name: "llen",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO])],
    summary: "Returns the number of elements of a list.",
    syntax: "key",
    handler: llen,
    ..BASE
};

fn llen(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (list, reply) = call.read_as::<List>(&key)?;
    reply.integer(list.map_or(0, |list| list.len() as i64));
    Ok(())
}

pub(super) const LINDEX: Command = Command {
    name: "lindex",
    arity: 3,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the list element at an index.",
    complexity: "O(N) with the distance to the nearer end",
    syntax: "key index",
    handler: lindex,
    ..BASE
};

fn lindex(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, index) = (call.key(1), call.integer(2));
    let (list, reply) = call.read_as::<List>(&key)?;
    let Some(list) = list else {
        reply.null();
        return Ok(());
    };
    match list.position(index?) {
        Some(position) => list.take(End::Front, position, 1, |item| write(reply, item)),
        None => reply.null(),
    }
    Ok(())
}

pub(super) const LRANGE: Command = Command {
    name: "lrange",
    arity: 4,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns the list elements between two indexes.",
    complexity: "O(S+N) with the distance S to the nearer end and the number N of elements returned",
    syntax: "key start stop",
    handler: lrange,
    ..BASE
};

fn lrange(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, start, stop) = (call.key(1), call.integer(2)?, call.integer(3)?);
    let missing_max = call.missing_bytes_max();
    let (list, reply) = call.read_as::<List>(&key)?;
    let Some(list) = list else {
        reply.array(0);
        return Ok(());
    };
    write_range(reply, list, (End::Front, list.range(start, stop)), missing_max);
    Ok(())
}
