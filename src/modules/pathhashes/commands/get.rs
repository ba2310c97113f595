//! Reading the fields at exact paths, and counting paths.

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;
use seawall_engine::command::{Command, Flag};
use seawall_engine::{Call, Failure};

use super::common::{PathFields, READING, paths_with_fields};
use super::reading::{Walk, answer, clone_value, write_map, write_value};
use crate::paths::PathHash;

const FAST: Command = Command { flags: &[Flag::ReadOnly, Flag::Fast], ..READING };

pub const PHGET: Command = Command {
    name: "phget",
    arity: -4,
    summary: "Returns the values of fields at a path of a path hash.",
    complexity: "O(log N) for the path and for each field",
    syntax: "key path field [field ...]",
    handler: |call| reply_values(call, &[(call.arg(2), 3..call.len())]),
    ..FAST
};

pub const PHMGET: Command = Command {
    name: "phmget",
    arity: -6,
    summary: "Returns the values of fields at several paths of a path hash, in one array.",
    complexity: "O(log N) for each path and field",
    syntax: "key path FIELDS numfields field [field ...] [path FIELDS numfields field [field ...] ...]",
    handler: |call| reply_values(call, &paths_with_fields(call, 1)?),
    ..FAST
};

fn reply_values(call: &mut Call<'_>, paths: &[PathFields<'_>]) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (hash, reply) = call.read_as::<PathHash>(&key)?;
    reply.array(paths.iter().map(|(_, names)| names.len()).sum());
    for (path, names) in paths {
        let fields = hash.and_then(|hash| hash.fields(path));
        names.clone().for_each(|i| _ = write_value(fields, request.arg(i), reply));
    }
    Ok(())
}

pub const PHGETALL: Command = Command {
    name: "phgetall",
    arity: 3,
    summary: "Returns all fields and values at a path of a path hash.",
    complexity: "O(log N + M) with the number of fields",
    syntax: "key path",
    handler: phgetall,
    ..READING
};

fn phgetall(call: &mut Call<'_>) -> Result<(), Failure> {
    let hash = clone_value(call)?;
    match hash.ranks_of(call.arg(2)).next() {
        Some(rank) => answer(call, hash, AllFields { rank, next: 0 }),
        None => call.reply.map(0),
    }
    Ok(())
}

/// Writes the fields of the path with this rank.
#[derive(Debug)]
struct AllFields {
    rank: usize,
    next: usize,
}

impl Walk for AllFields {
    fn step(&mut self, hash: &PathHash, work: &mut Work, reply: &mut Reply<'_>) -> bool {
        hash.records
            .get(self.rank)
            .is_none_or(|record| write_map(&record.fields, &mut self.next, work, reply))
    }
}

pub const PHPATHEXISTS: Command = Command {
    name: "phpathexists",
    arity: 3,
    summary: "Returns whether a path of a path hash has fields.",
    syntax: "key path",
    handler: |call| {
        let path = call.arg(2);
        reply_count(call, &|hash| hash.ranks_of(path).len())
    },
    ..FAST
};

pub const PHPATHCOUNT: Command = Command {
    name: "phpathcount",
    arity: -2,
    summary: "Counts the paths of a path hash, or those that begin with a prefix.",
    syntax: "key [PREFIX prefix]",
    handler: phpathcount,
    ..READING
};

fn phpathcount(call: &mut Call<'_>) -> Result<(), Failure> {
    let prefix = match call.len() {
        2 => b"",
        4 if call.arg_is(2, "prefix") => call.arg(3),
        _ => return Err(Failure::SYNTAX),
    };
    reply_count(call, &|hash| hash.ranks_with(prefix).len())
}

fn reply_count(call: &mut Call<'_>, count: &dyn Fn(&PathHash) -> usize) -> Result<(), Failure> {
    let key = call.key(1);
    let (hash, reply) = call.read_as::<PathHash>(&key)?;
    reply.integer(hash.map_or(0, count) as i64);
    Ok(())
}
