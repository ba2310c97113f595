//! ZCARD, ZSCORE, ZMSCORE, ZRANK and ZREVRANK.

use seawall_data::keyspace::{SortedSet, SortedSetRef, View};
use seawall_data::types::sorted_set::Cut;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO};
use seawall_engine::{Call, Failure};

const BASE: Command = Command {
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    ..Command::DEFAULT
};

pub(super) const ZCARD: Command = Command {
    name: "zcard",
    arity: 2,
    keys: &[KeySpec::one(1, &[RO])],
    since: "1.2.0",
    summary: "Returns the number of members of a sorted set.",
    syntax: "key",
    handler: zcard,
    ..BASE
};

fn zcard(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    reply.integer(set.map_or(0, |set| set.len()) as i64);
    Ok(())
}

pub(super) const ZSCORE: Command = Command {
    name: "zscore",
    arity: 3,
    since: "1.2.0",
    element: 2,
    summary: "Returns the score of a sorted set member.",
    syntax: "key member",
    handler: zscore,
    ..BASE
};

fn zscore(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, member) = (call.key(1), call.arg(2));
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    match set.and_then(|set| set.score(member)) {
        Some(score) => reply.double(score),
        None => reply.null(),
    }
    Ok(())
}

pub(super) const ZMSCORE: Command = Command {
    name: "zmscore",
    arity: -3,
    since: "6.2.0",
    summary: "Returns the scores of several sorted set members.",
    complexity: "O(N) with the number of members",
    syntax: "key member [member ...]",
    handler: zmscore,
    ..BASE
};

fn zmscore(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    reply.array(request.len() - 2);
    for member in request.iter_from(2) {
        match set.and_then(|set| set.score(member)) {
            Some(score) => reply.double(score),
            None => reply.null(),
        }
    }
    Ok(())
}

pub(super) const ZRANK: Command = Command {
    name: "zrank",
    arity: -3,
    since: "2.0.0",
    element: 2,
    summary: "Returns the rank of a member by ascending score, optionally with the score.",
    complexity: "O(log N)",
    syntax: "key member [WITHSCORE]",
    handler: |call| rank(call, "zrank", false),
    ..BASE
};

pub(super) const ZREVRANK: Command = Command {
    name: "zrevrank",
    arity: -3,
    since: "2.0.0",
    element: 2,
    summary: "Returns the rank of a member by descending score, optionally with the score.",
    complexity: "O(log N)",
    syntax: "key member [WITHSCORE]",
    handler: |call| rank(call, "zrevrank", true),
    ..BASE
};

fn rank(call: &mut Call<'_>, command: &str, reverse: bool) -> Result<(), Failure> {
    if call.len() > 4 {
        return Err(Failure::arity(command));
    }
    let with_score = call.len() == 4;
    if with_score && !call.arg_is(3, "withscore") {
        return Err(Failure::SYNTAX);
    }
    let (key, member) = (call.key(1), call.arg(2));
    let (set, reply) = call.read_as::<SortedSet>(&key)?;
    match set.and_then(|set| rank_of(set, member, reverse)) {
        Some((rank, score)) if with_score => {
            reply.array(2);
            reply.integer(rank as i64);
            reply.double(score);
        }
        Some((rank, _)) => reply.integer(rank as i64),
        None if with_score => reply.null_array(),
        None => reply.null(),
    }
    Ok(())
}

/// The rank and score of a member.
fn rank_of(set: SortedSetRef<'_>, member: &[u8], reverse: bool) -> Option<(usize, f64)> {
    let score = set.score(member)?;
    let before = set.rank(Cut::Element { score, member, after: false });
    Some((if reverse { set.len() - 1 - before } else { before }, score))
}
