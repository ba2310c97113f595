//! ZPOPMIN, ZPOPMAX, ZMPOP, and their blocking variants.

use std::ops::Range;

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::text::number::parse_i64;
use seawall_data::keyspace::{Key, ObjectRef, SortedSet, SortedSetRef, Value, View};
use seawall_data::types::Payload;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec, ValueUse};
use seawall_engine::key_flags::{ACCESS, DELETE, RW};
use seawall_engine::{Call, Failure, LookupFlags, Nothing, Wait};

use super::changes::RemovedMembers;
use super::changes::removed;
use crate::timeout;

const BASE: Command = Command {
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE])],
    since: "5.0.0",
    complexity: "O(log N) for each element",
    ..Command::DEFAULT
};

pub(super) const ZPOPMIN: Command = Command {
    name: "zpopmin",
    arity: -2,
    summary: "Removes and returns the members with the lowest scores.",
    syntax: "key [count]",
    handler: |call| pop(call, End::Min),
    ..BASE
};

pub(super) const ZPOPMAX: Command = Command {
    name: "zpopmax",
    arity: -2,
    summary: "Removes and returns the members with the highest scores.",
    syntax: "key [count]",
    handler: |call| pop(call, End::Max),
    ..BASE
};

/// The end of the set from which elements are popped.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Min,
    Max,
}

impl End {
    /// The ranks of the `count` elements at this end, or of all if there are fewer.
    fn ranks(self, set: SortedSetRef<'_>, count: usize) -> Range<usize> {
        let (len, count) = (set.len(), count.min(set.len()));
        match self {
            End::Min => 0..count,
            End::Max => len - count..len,
        }
    }

    fn event(self) -> &'static str {
        match self {
            End::Min => "zpopmin",
            End::Max => "zpopmax",
        }
    }

    /// The name of the command that pops at this end without blocking.
    fn command(self) -> &'static [u8] {
        match self {
            End::Min => b"ZPOPMIN",
            End::Max => b"ZPOPMAX",
        }
    }
}

/// The form in which elements are written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    /// Member and score follow each other in one array.
    Flat,
    /// An array of two for each element in RESP3, a flat array in RESP2.
    PairsIfResp3,
    /// An array of two for each element.
    Pairs,
}

const NOT_POSITIVE: Failure = Failure::fixed("ERR value is out of range, must be positive");

fn pop(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    if call.len() > 3 {
        return Err(Failure::SYNTAX);
    }
    let (mut count, mut form) = (1, Form::Flat);
    if call.len() == 3 {
        count = parse_i64(call.arg(2)).filter(|count| *count >= 0).ok_or(NOT_POSITIVE)? as usize;
        form = Form::PairsIfResp3;
    }
    let key = call.key(1);
    if count == 0 {
        // Nothing is removed, but another type is still an error.
        is_there(call, &key)?;
        call.note_access(&key);
        call.reply.array(0);
    } else if take(call, &key, end, count, form, |_| {})? == 0 {
        call.reply.array(0);
    }
    Ok(())
}

/// Pops up to `count` elements of a key and writes them, after what `begin` writes. Returns how many there
/// were. If there are none, nothing is written.
fn take(
    call: &mut Call<'_>,
    key: &Key<'_>,
    end: End,
    count: usize,
    form: Form,
    begin: impl FnOnce(&mut Reply<'_>),
) -> Result<usize, Failure> {
    let mut members = RemovedMembers::new(call);
    let edited = call.edit::<SortedSet, _>(key, |set, around| {
        let ranks = end.ranks(set.view(), count);
        begin(around.reply);
        answer(around.reply, set.view(), ranks.clone(), end, form);
        let taken = ranks.len();
        members.remove(set, ranks);
        taken
    })?;
    members.record(call, key);
    let taken = edited.map_or(0, |edited| edited.result);
    removed(call, key, end.event(), edited);
    Ok(taken)
}

fn answer(reply: &mut Reply<'_>, set: SortedSetRef<'_>, ranks: Range<usize>, end: End, form: Form) {
    let pairs = form == Form::Pairs || (form == Form::PairsIfResp3 && reply.version() == Version::Resp3);
    reply.array(ranks.len() * if pairs { 1 } else { 2 });
    let mut digits = itoa::Buffer::new();
    for element in set.elements(ranks, end == End::Max) {
        if pairs {
            reply.array(2);
        }
        reply.bulk(element.member.text(&mut digits));
        reply.double(element.score);
    }
}

const BLOCKING: Command = Command {
    arity: -3,
    flags: &[Flag::Write, Flag::Blocking, Flag::Fast],
    keys: &[KeySpec::range(1, -2, 1, &[RW, ACCESS, DELETE])],
    syntax: "key [key ...] timeout:double",
    ..BASE
};

pub(super) const BZPOPMIN: Command = Command {
    name: "bzpopmin",
    value_use: ValueUse::OneAtATime,
    summary: "Removes and returns the lowest-scored member of the first non-empty sorted set, or waits for one.",
    handler: |call| bzpop(call, End::Min),
    ..BLOCKING
};

pub(super) const BZPOPMAX: Command = Command {
    name: "bzpopmax",
    value_use: ValueUse::OneAtATime,
    summary: "Removes and returns the highest-scored member of the first non-empty sorted set, or waits for one.",
    handler: |call| bzpop(call, End::Max),
    ..BLOCKING
};

fn bzpop(call: &mut Call<'_>, end: End) -> Result<(), Failure> {
    let last = call.len() - 1;
    let timeout = timeout::seconds(call, last)?;
    for i in 1..last {
        let key = call.key(i);
        if is_there(call, &key)? {
            take_alone(call, &key, end)?;
            call.propagate(&[end.command(), key.bytes]);
            return Ok(());
        }
    }
    wait(call, 1..last, timeout);
    Ok(())
}

/// Whether a key exists. Fails if it holds another type than a sorted set.
fn is_there(call: &mut Call<'_>, key: &Key<'_>) -> Result<bool, Failure> {
    match call.lookup(key, LookupFlags::NONE).0.map(|entry| entry.value()) {
        None => Ok(false),
        Some(Value::Object(ObjectRef::SortedSet(_))) => Ok(true),
        Some(_) => Err(Failure::WRONG_TYPE),
    }
}

/// Pops one element and replies with its key, member and score.
fn take_alone(call: &mut Call<'_>, key: &Key<'_>, end: End) -> Result<(), Failure> {
    let mut members = RemovedMembers::new(call);
    let edited = call.edit::<SortedSet, _>(key, |set, around| {
        let ranks = end.ranks(set.view(), 1);
        let mut digits = itoa::Buffer::new();
        for element in set.view().elements(ranks.clone(), false) {
            around.reply.array(3);
            around.reply.bulk(key.bytes);
            around.reply.bulk(element.member.text(&mut digits));
            around.reply.double(element.score);
        }
        members.remove(set, ranks);
        1
    })?;
    members.record(call, key);
    removed(call, key, end.event(), edited);
    Ok(())
}

fn wait(call: &mut Call<'_>, keys: Range<usize>, timeout: Option<std::time::Duration>) {
    let keys = keys.map(|i| call.arg(i).to_vec()).collect();
    let on_timeout = Nothing::NullArray;
    call.block(Wait { keys, timeout, on_timeout, request: None, wants_loss: false });
}

pub(super) const ZMPOP: Command = Command {
    name: "zmpop",
    arity: -4,
    value_use: ValueUse::OneAtATime,
    flags: &[Flag::Write, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 1, &[RW, ACCESS, DELETE])],
    since: "7.0.0",
    summary: "Removes and returns the lowest- or highest-scored members of the first non-empty sorted set.",
    syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
    handler: |call| {
        if !zmpop(call, 1)?.0 {
            call.reply.null_array();
        }
        Ok(())
    },
    ..BASE
};

pub(super) const BZMPOP: Command = Command {
    name: "bzmpop",
    arity: -5,
    value_use: ValueUse::OneAtATime,
    flags: &[Flag::Write, Flag::Blocking, Flag::MovableKeys],
    keys: &[KeySpec::counted(2, 1, &[RW, ACCESS, DELETE])],
    since: "7.0.0",
    summary: "Removes and returns members of the first non-empty sorted set by score, or waits for one.",
    syntax: "timeout:double numkeys key [key ...] <MIN | MAX> [COUNT count]",
    handler: bzmpop,
    ..BASE
};

fn bzmpop(call: &mut Call<'_>) -> Result<(), Failure> {
    // As in Redis, errors in the arguments after the timeout are reported first.
    parse_zmpop(call, 2)?;
    let timeout = timeout::seconds(call, 1)?;
    let (served, keys) = zmpop(call, 2)?;
    if !served {
        wait(call, keys, timeout);
    }
    Ok(())
}

/// Parses `numkeys key [key ...] MIN|MAX [COUNT count]` from argument `at` on. Returns the range of arguments
/// with keys, the end and the count.
fn parse_zmpop(call: &Call<'_>, at: usize) -> Result<(Range<usize>, End, usize), Failure> {
    let positive = |i: usize| parse_i64(call.arg(i)).filter(|number| *number > 0);
    let count = positive(at).ok_or(Failure::fixed("ERR numkeys should be greater than 0"))?;
    let end = usize::try_from(count).ok().and_then(|count| count.checked_add(at + 1));
    let end = end.filter(|end| *end < call.len()).ok_or(Failure::SYNTAX)?;
    let side = match () {
        () if call.arg_is(end, "min") => End::Min,
        () if call.arg_is(end, "max") => End::Max,
        () => return Err(Failure::SYNTAX),
    };
    let count = match call.len() - end - 1 {
        0 => 1,
        2 if call.arg_is(end + 1, "count") => {
            positive(end + 2).ok_or(Failure::fixed("ERR count should be greater than 0"))?
        }
        _ => return Err(Failure::SYNTAX),
    };
    Ok((at + 1..end, side, count as usize))
}

/// Runs ZMPOP, with `numkeys` at argument `at`. Returns whether an element was popped, and the range of
/// arguments with keys.
fn zmpop(call: &mut Call<'_>, at: usize) -> Result<(bool, Range<usize>), Failure> {
    let (keys, end, count) = parse_zmpop(call, at)?;
    for i in keys.clone() {
        let key = call.key(i);
        if !is_there(call, &key)? {
            continue;
        }
        let taken = take(call, &key, end, count, Form::Pairs, |reply| {
            reply.array(2);
            reply.bulk(key.bytes);
        })?;
        let mut digits = itoa::Buffer::new();
        call.propagate(&[end.command(), key.bytes, digits.format(taken).as_bytes()]);
        return Ok((true, keys));
    }
    Ok((false, keys))
}
