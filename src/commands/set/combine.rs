//! SINTER, SUNION, SDIFF, their variants that store the result, and SINTERCARD.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};

use seawall_data::keyspace::set::combine::{live_difference, live_intersection};
use seawall_data::keyspace::set::{Limits, Live};
use seawall_data::keyspace::{Database, Item, Key, Kind, ObjectRef, Payload, Set, Value, View};
use seawall_data::types::HashKey;
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, OW, RO, UPDATE};
use seawall_engine::replication::following::Writer;
use seawall_engine::{Call, Class, Failure};

use super::value::{answer, limits};
use crate::field_ttl::report::propagate_expiry;
use crate::newer::propagate_blessing;

const BASE: Command = Command { group: Group::Set, categories: &[Category::Set], ..Command::DEFAULT };
const ANSWERS: Command = Command {
    arity: -2,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::range(1, -1, 1, &[RO, ACCESS])],
    syntax: "key [key ...]",
    tips: &["nondeterministic_output_order"],
    ..BASE
};
const STORES: Command = Command {
    arity: -3,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[OW, UPDATE]), KeySpec::range(2, -1, 1, &[RO, ACCESS])],
    syntax: "destination key [key ...]",
    ..BASE
};
/// The maximum number of members in one propagated SADD.
const ADDED_MAX: usize = 1000;
const OF_SMALLEST: &str = "O(N*M) with the size of the smallest set and the number of sets";
pub(super) const OF_ALL: &str = "O(N) with the number of members of all sets together";

pub(super) const SINTER: Command = Command {
    name: "sinter",
    summary: "Returns the intersection of sets.",
    complexity: OF_SMALLEST,
    handler: |call| show(call, Operation::Intersection),
    ..ANSWERS
};

pub(super) const SUNION: Command = Command {
    name: "sunion",
    summary: "Returns the union of sets.",
    complexity: OF_ALL,
    handler: |call| show(call, Operation::Union),
    ..ANSWERS
};

pub(super) const SDIFF: Command = Command {
    name: "sdiff",
    summary: "Returns the members of the first set that are in none of the other sets.",
    complexity: OF_ALL,
    handler: |call| show(call, Operation::Difference),
    ..ANSWERS
};

pub(super) const SINTERSTORE: Command = Command {
    name: "sinterstore",
    summary: "Stores the intersection of sets and returns its size.",
    complexity: OF_SMALLEST,
    handler: |call| store(call, Operation::Intersection, "sinterstore"),
    ..STORES
};

pub(super) const SUNIONSTORE: Command = Command {
    name: "sunionstore",
    summary: "Stores the union of sets and returns its size.",
    complexity: OF_ALL,
    handler: |call| store(call, Operation::Union, "sunionstore"),
    ..STORES
};

pub(super) const SDIFFSTORE: Command = Command {
    name: "sdiffstore",
    summary: "Stores the members of the first set that are in none of the others, and returns their number.",
    complexity: OF_ALL,
    handler: |call| store(call, Operation::Difference, "sdiffstore"),
    ..STORES
};

pub(super) const SINTERCARD: Command = Command {
    name: "sintercard",
    arity: -3,
    flags: &[Flag::ReadOnly, Flag::MovableKeys],
    keys: &[KeySpec::counted(1, 1, &[RO, ACCESS])],
    since: "7.0.0",
    summary: "Returns the size of the intersection of sets, optionally counting only up to a limit.",
    complexity: OF_SMALLEST,
    syntax: "numkeys key [key ...] [LIMIT limit]",
    handler: sintercard,
    ..BASE
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Intersection,
    Union,
    Difference,
}

impl Operation {
    /// Passes the members of the result to `each`. Members of a union may be passed more than once.
    fn run(self, sets: &[Option<Live<'_>>], mut each: impl FnMut(Item<'_>)) {
        let mut there: Vec<Live<'_>> = sets.iter().flatten().copied().collect();
        match (self, sets.first()) {
            (Operation::Intersection, _) if there.len() < sets.len() => {}
            (Operation::Intersection, _) => live_intersection(&mut there, |member| {
                each(member);
                ControlFlow::Continue(())
            }),
            (Operation::Union, _) => there.iter().for_each(|set| set.for_each(&mut each)),
            (Operation::Difference, Some(Some(first))) => live_difference(*first, &mut there[1..], each),
            (Operation::Difference, _) => {}
        }
    }

    /// Gives the members of a result their expiries, as Redis does: in a union the latest, in an intersection the earliest,
    /// and in a difference that of the first set. A set in which a member has none does not count.
    fn copy_expiries(self, timed: &[Live<'_>], result: &mut Set, (limits, secret): (&Limits, HashKey)) {
        for set in timed {
            let (mut names, mut digits) = (Vec::new(), itoa::Buffer::new());
            let smaller = if set.stored_len() < result.view().len() { *set } else { result.view().into() };
            smaller.for_each(|member| {
                let name = member.text(&mut digits);
                names.extend(set.expiry_of(name).map(|at_ms| (name.to_vec(), at_ms)));
            });
            for (name, at_ms) in names {
                let choose = if self == Operation::Union { i64::max } else { i64::min };
                let at_ms = result.view().expiry_of(&name).flatten().map_or(at_ms, |old| choose(old, at_ms));
                result.set_expiry(&name, Some(at_ms), limits, secret);
            }
        }
    }
}

/// The keys in these arguments, with `None` for each that does not exist. Fails if one of them does not hold
/// a set. A key that is repeated after the first changes no result, and may be left out.
pub(super) fn keys<'a>(
    call: &mut Call<'a>,
    arguments: Range<usize>,
) -> Result<Vec<Option<Key<'a>>>, Failure> {
    const UNCHECKED_KEYS: usize = 4;
    let (mut keys, mut seen) = (Vec::new(), BTreeSet::new());
    for i in arguments {
        let key = call.key(i);
        let (set, _) = call.read_as::<Set>(&key)?;
        if keys.len() < UNCHECKED_KEYS || seen.insert(set.map(|_| (key.hash, key.bytes))) {
            keys.push(set.map(|_| key));
        }
    }
    call.check_room_to_decompress(keys.iter().flatten().copied())?;
    Ok(keys)
}

/// The sets at these keys, without the members that have expired at this time.
pub(super) fn sets<'e>(
    database: &'e Database,
    keys: &[Option<Key<'_>>],
    now_ms: i64,
) -> Vec<Option<Live<'e>>> {
    let set = |key: &Option<Key<'_>>| match database.get(key.as_ref()?)?.value() {
        Value::Object(object) => Set::of(object).map(|set| Live::at(set, now_ms)),
        _ => None,
    };
    keys.iter().map(set).collect()
}

fn show(call: &mut Call<'_>, operation: Operation) -> Result<(), Failure> {
    let arguments = 1..call.len();
    let keys = keys(call, arguments)?;
    let (limits, secret) = (limits(call.config()), call.hash_key());
    let now_ms = call.now.wall.millis();
    let (database, reply) = call.database_and_reply();
    let sets = sets(database, &keys, now_ms);
    let repeats = operation == Operation::Union && sets.iter().flatten().count() > 1;
    let (mark, mut shown, mut seen) = (reply.deferred_set(), 0, Set::default());
    operation.run(&sets, |member| {
        if !repeats || seen.add_item(member, &limits, secret) {
            answer(reply, member);
            shown += 1;
        }
    });
    call.reply.close(mark, shown);
    Ok(())
}

fn store(call: &mut Call<'_>, operation: Operation, event: &'static str) -> Result<(), Failure> {
    let arguments = 2..call.len();
    let (keys, target) = (keys(call, arguments)?, call.key(1));
    let sets = sets(call.database(), &keys, call.now.wall.millis());
    let (limits, secret) = (limits(&call.engine.config), call.hash_key());
    let mut result = Set::default();
    operation.run(&sets, |member| {
        result.add_item(member, &limits, secret);
    });
    result.settle(&limits);
    // A member of a difference is in no other set than the first.
    let timed = Vec::from_iter(sets.into_iter().flatten().filter(|set| set.has_expiries()));
    if !is_of_writer_that_drops_expiries(call) {
        operation.copy_expiries(&timed, &mut result, (&limits, secret));
    }
    let has_expiries = !timed.is_empty();
    let size = result.view().len();
    let existed = call.put(&target, result);
    if size > 0 {
        call.changed(Class::Set, event, &target);
    } else if existed {
        call.changed(Class::Generic, "del", &target);
    }
    if has_expiries && (size > 0 || existed) {
        call.db().note_fields(&target);
        propagate_members(call, &target);
    }
    call.reply.integer(size as i64);
    Ok(())
}

/// Whether the command is applied from Seawall 0.2.0, which has stored the members without expiries. Its files may name
/// it as an earlier Redis. Later versions propagate the result.
fn is_of_writer_that_drops_expiries(call: &Call<'_>) -> bool {
    match call.writer() {
        Some(Writer::Seawall) => true,
        Some(Writer::Redis(version)) => version < [8, 12, 0],
        _ => false,
    }
}

/// Propagates a stored set instead of the request. The AOF and replicas do not know which members of the sources had expired.
fn propagate_members(call: &mut Call<'_>, key: &Key<'_>) {
    if !call.has_followers() {
        return;
    }
    let (mut members, mut timed) = (Vec::new(), BTreeMap::<i64, Vec<usize>>::new());
    if let Some(Value::Object(ObjectRef::Set(set))) = call.database().get(key).map(|entry| entry.value()) {
        set.each_with_expiry(|member, expiry_ms| {
            expiry_ms.into_iter().for_each(|at_ms| timed.entry(at_ms).or_default().push(members.len()));
            members.push(member.to_vec());
        });
    }
    let members = Vec::from_iter(members.iter().map(Vec::as_slice));
    call.propagate(&[b"DEL", key.bytes]);
    members.chunks(ADDED_MAX).for_each(|some| call.propagate(&[&[b"SADD", key.bytes], some].concat()));
    for (at_ms, indexes) in timed {
        propagate_expiry::<Set>(
            call,
            key,
            &Vec::from_iter(indexes.iter().map(|at| members[*at])),
            Some(at_ms),
        );
    }
    propagate_blessing(call, key);
}

fn sintercard(call: &mut Call<'_>) -> Result<(), Failure> {
    let Counting { key_arguments, limit, .. } = Counting::parse(call, false)?;
    let keys = keys(call, key_arguments)?;
    let mut sets: Vec<Live<'_>> =
        sets(call.database(), &keys, call.now.wall.millis()).into_iter().flatten().collect();
    let mut found = 0;
    if sets.len() == keys.len() {
        live_intersection(&mut sets, |_| {
            found += 1;
            if found == limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
    }
    call.reply.integer(found as i64);
    Ok(())
}

/// The arguments of SINTERCARD, SUNIONCARD and SDIFFCARD.
pub(super) struct Counting {
    pub key_arguments: Range<usize>,
    pub limit: usize,
    pub is_estimate: bool,
}

impl Counting {
    pub fn parse(call: &Call<'_>, may_estimate: bool) -> Result<Counting, Failure> {
        let mut i = 2 + key_count(call)?;
        let mut counting = Counting { key_arguments: 2..i, limit: usize::MAX, is_estimate: false };
        while i < call.len() {
            if call.arg_is(i, "limit") && i + 1 < call.len() {
                (counting.limit, i) = (limit(call, i + 1)?, i + 2);
            } else if call.arg_is(i, "approx") && may_estimate {
                (counting.is_estimate, i) = (true, i + 1);
            } else {
                return Err(Failure::SYNTAX);
            }
        }
        Ok(counting)
    }
}

fn key_count(call: &Call<'_>) -> Result<usize, Failure> {
    let count = call.integer(1).ok().filter(|count| *count > 0);
    let count = count.ok_or(Failure::fixed("ERR numkeys should be greater than 0"))? as usize;
    if count > call.len() - 2 {
        return Err(Failure::fixed("ERR Number of keys can't be greater than number of args"));
    }
    Ok(count)
}

fn limit(call: &Call<'_>, i: usize) -> Result<usize, Failure> {
    match call.integer(i) {
        Ok(0) => Ok(usize::MAX),
        Ok(limit @ 1..) => Ok(limit as usize),
        _ => Err(Failure::fixed("ERR LIMIT can't be negative")),
    }
}
