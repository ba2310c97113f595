//! ZMOVE, BZMOVE and ZMOVEMEMBER: they move members with their scores to another sorted set.
//!
//! Servers before Redis 8.12 lack them. So they are propagated as ZREM and ZADD in one atomic batch.

use std::collections::BTreeSet;
use std::ops::Range;

use seawall_base::text::DoubleText;
use seawall_data::keyspace::{Key, Kind, Set, SortedSet, SortedSetRef, Value, View};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RW, UPDATE};
use seawall_engine::{Call, Class, Failure, LookupFlags, Nothing, Wait};

use super::bounds::{Bounds, By};
use super::changes::removed;
use super::limits::limits;
use crate::field_ttl::names::Syntax;
use crate::propagation::propagate_in_parts;
use crate::timeout;

/// What the copies of a member take beside its text, at most.
const MEMBER_OVERHEAD_BYTES: usize = 64;
/// The members that are moved in a slice of the budget.
const MEMBERS_PER_STEP: usize = 500;

pub(super) const ZMOVE: Command = Command {
    name: "zmove",
    arity: -4,
    group: Group::SortedSet,
    categories: &[Category::SortedSet],
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE]), KeySpec::one(2, &[RW, UPDATE])],
    since: "8.12.0",
    summary: "Moves the lowest- or highest-scored members, or those in a range of scores, to another sorted set.",
    complexity: "O(log N) for each member moved",
    syntax: "source destination <MIN | MAX | BYSCORE min:double max:double> [COUNT count]",
    handler: zmove,
    ..Command::DEFAULT
};

fn zmove(call: &mut Call<'_>) -> Result<(), Failure> {
    let choice = match call.arg_is(3, "byscore") && call.len() >= 6 {
        true => Choice::Scores(Bounds::parse(call, By::Score, 4, 5)?, count(call, 6)?.unwrap_or(usize::MAX)),
        false => Choice::End { is_max: is_max(call)?, count: count(call, 4)?.unwrap_or(1) },
    };
    transfer_or_null(call, &choice)
}

pub(super) const BZMOVE: Command = Command {
    name: "bzmove",
    arity: -5,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Blocking],
    summary: "Moves the lowest- or highest-scored members to another sorted set, or waits for one.",
    syntax: "source destination <MIN | MAX> timeout:double [COUNT count]",
    handler: bzmove,
    ..ZMOVE
};

fn bzmove(call: &mut Call<'_>) -> Result<(), Failure> {
    let (is_max, timeout) = (is_max(call)?, timeout::seconds(call, 4)?);
    let choice = Choice::End { is_max, count: count(call, 5)?.unwrap_or(1) };
    if call.arg(1) == call.arg(2) {
        return transfer_or_null(call, &choice);
    }
    if !transfer(call, &choice)? {
        let (keys, on_timeout) = (vec![call.arg(1).to_vec()], Nothing::NullArray);
        call.block(Wait { keys, timeout, on_timeout, request: None, wants_loss: false });
    }
    Ok(())
}

pub(super) const ZMOVEMEMBER: Command = Command {
    name: "zmovemember",
    arity: -6,
    summary: "Moves the named members to another sorted set, optionally only if that lacks or has them.",
    syntax: "source destination [NX | XX] MEMBERS nummembers member [member ...]",
    handler: zmovemember,
    ..ZMOVE
};

fn zmovemember(call: &mut Call<'_>) -> Result<(), Failure> {
    let (mut nx, mut xx) = (false, false);
    // The list of members has the syntax of that in the commands of sets.
    let members = Syntax::ZMOVEMEMBER.parse::<Set>(call, |i| {
        (nx, xx) = (nx || call.arg_is(i, "nx"), xx || call.arg_is(i, "xx"));
        if call.arg_is(i, "nx") || call.arg_is(i, "xx") { Ok(1) } else { Err(Failure::SYNTAX) }
    })?;
    if nx && xx {
        return Err(Failure::fixed("ERR XX and NX options at the same time are not compatible"));
    }
    transfer_or_null(call, &Choice::Named { members, is_in_destination: (nx || xx).then_some(xx) })
}

fn is_max(call: &Call<'_>) -> Result<bool, Failure> {
    (call.arg_is(3, "min") || call.arg_is(3, "max")).then(|| call.arg_is(3, "max")).ok_or(Failure::SYNTAX)
}

/// Parses `[COUNT count]` at the end of the request.
fn count(call: &Call<'_>, at: usize) -> Result<Option<usize>, Failure> {
    match call.len() - at {
        0 => Ok(None),
        2 if call.arg_is(at, "count") => {
            let count = call.integer(at + 1).ok().filter(|count| *count > 0);
            Ok(Some(count.ok_or(Failure::fixed("ERR count should be greater than 0"))? as usize))
        }
        _ => Err(Failure::SYNTAX),
    }
}

/// Which members a request moves.
enum Choice<'a> {
    End {
        is_max: bool,
        count: usize,
    },
    /// Up to a number of those in a range, from its low end on.
    Scores(Bounds<'a>, usize),
    /// Those in these arguments, with the condition of XX (`true`) or NX (`false`).
    Named {
        members: Range<usize>,
        is_in_destination: Option<bool>,
    },
}

/// Members and scores, in the order of the reply.
type Moved = Vec<(Vec<u8>, f64)>;

impl Choice<'_> {
    /// Copies the members, within the request's budget.
    fn copy(
        &self,
        call: &Call<'_>,
        source: SortedSetRef<'_>,
        destination: Option<SortedSetRef<'_>>,
    ) -> Result<Moved, Failure> {
        let (ranks, is_reversed) = match *self {
            Choice::End { is_max: false, count } => (0..count.min(source.len()), false),
            Choice::End { is_max: true, count } => (source.len().saturating_sub(count)..source.len(), true),
            Choice::Scores(bounds, count) => {
                let ranks = bounds.ranks(source);
                (ranks.start..ranks.start + ranks.len().min(count), false)
            }
            Choice::Named { ref members, is_in_destination } => {
                let has = |member| destination.is_some_and(|set| set.score(member).is_some());
                let mut seen = BTreeSet::new();
                let named = members.clone().map(|i| call.arg(i)).filter(|member| seen.insert(*member));
                let admitted =
                    named.filter(|member| is_in_destination.is_none_or(|wanted| has(member) == wanted));
                return Ok(admitted
                    .filter_map(|member| Some((member.to_vec(), source.score(member)?)))
                    .collect());
            }
        };
        check_budget(call, source, ranks.clone())?;
        Ok(source.elements(ranks, is_reversed).map(|it| (it.member.to_vec(), it.score)).collect())
    }
}

fn check_budget(call: &Call<'_>, source: SortedSetRef<'_>, ranks: Range<usize>) -> Result<(), Failure> {
    if (ranks.len() / MEMBERS_PER_STEP) as u64 > call.budget_slices() {
        return Err(Failure::OVER_TIME);
    }
    // The reply and the two effects are further copies.
    let bytes =
        source.elements(ranks, false).map(|it| it.member.text_len() + MEMBER_OVERHEAD_BYTES).sum::<usize>();
    if bytes > call.budget_bytes() / (2 + 2 * usize::from(call.has_followers())) {
        Err(Failure::OVER_BUDGET)
    } else {
        Ok(())
    }
}

fn transfer_or_null(call: &mut Call<'_>, choice: &Choice<'_>) -> Result<(), Failure> {
    if !transfer(call, choice)? {
        call.reply.null_array();
    }
    Ok(())
}

/// Moves the members and replies with them. False if there are none.
fn transfer(call: &mut Call<'_>, choice: &Choice<'_>) -> Result<bool, Failure> {
    let (source, destination) = (call.key(1), call.key(2));
    let chosen = choose(call, (&source, &destination), choice);
    let Some(moved) = chosen.as_ref().ok().filter(|moved| !moved.is_empty()) else {
        call.note_access(&source);
        return chosen.map(|_| false);
    };
    apply(call, (&source, &destination), moved)?;
    propagate(call, (&source, &destination), moved);
    call.reply.array(moved.len());
    for (member, score) in moved {
        call.reply.array(2);
        call.reply.bulk(member);
        call.reply.double(*score);
    }
    Ok(true)
}

type Keys<'k> = (&'k Key<'k>, &'k Key<'k>);

/// Makes all checks, and changes nothing. The type of the destination does not matter without a source, as for LMOVE.
fn choose(
    call: &mut Call<'_>,
    (source, destination): Keys<'_>,
    choice: &Choice<'_>,
) -> Result<Moved, Failure> {
    if !exists(call, source)? || source.bytes == destination.bytes {
        return Ok(Moved::new());
    }
    let has_destination = exists(call, destination)?;
    let set = |key| sorted_set(call.database().get(key)?.value());
    let destination = has_destination.then(|| set(destination)).flatten();
    set(source).map_or(Ok(Moved::new()), |source| choice.copy(call, source, destination))
}

/// Fails if the key holds another type than a sorted set.
fn exists(call: &mut Call<'_>, key: &Key<'_>) -> Result<bool, Failure> {
    let entry = call.lookup(key, LookupFlags::NONE).0;
    entry.map_or(Ok(false), |entry| sorted_set(entry.value()).map(|_| true).ok_or(Failure::WRONG_TYPE))
}

fn sorted_set(value: Value<'_>) -> Option<SortedSetRef<'_>> {
    if let Value::Object(object) = value { SortedSet::of(object) } else { None }
}

fn members(moved: &Moved) -> impl Iterator<Item = &[u8]> {
    moved.iter().map(|(member, _)| &member[..])
}

fn apply(call: &mut Call<'_>, (source, destination): Keys<'_>, moved: &Moved) -> Result<(), Failure> {
    let taken =
        call.edit(source, |set: &mut SortedSet, _| members(moved).filter_map(|it| set.remove(it)).count())?;
    call.record_elements(source, members(moved));
    removed(call, source, "zrem", taken);
    call.edit_or_create(destination, |set: &mut SortedSet, around| {
        let limits = limits(around);
        set.expect(moved.len(), &limits);
        moved.iter().for_each(|(member, score)| _ = set.set(member, *score, &limits));
    })?;
    call.record_elements(destination, members(moved));
    call.changed(Class::SortedSet, "zadd", destination);
    Ok(())
}

fn propagate(call: &mut Call<'_>, (source, destination): Keys<'_>, moved: &Moved) {
    if call.has_followers() {
        let scores: Vec<DoubleText> = moved.iter().map(|(_, score)| DoubleText::of(*score)).collect();
        propagate_in_parts(call, [b"ZREM", source.bytes], members(moved));
        let pairs = scores.iter().zip(members(moved)).flat_map(|(score, member)| [&score[..], member]);
        propagate_in_parts(call, [b"ZADD", destination.bytes], pairs);
    }
}
