//! Commands about single members of a set, and SCARD and SMEMBERS.

use seawall_data::keyspace::{Key, Payload, Set, SetRef};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, INSERT, RO, RW};
use seawall_engine::{Call, Class, Failure};

use super::value::{answer, limits, read};
use crate::field_ttl::report::event;
use crate::field_ttl::{peek, settle};

const BASE: Command = Command { group: Group::Set, categories: &[Category::Set], ..Command::DEFAULT };

pub(super) const SADD: Command = Command {
    name: "sadd",
    arity: -3,
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    element: 2,
    summary: "Adds members to a set and returns the number of new members.",
    complexity: "O(N) with the number of members given",
    syntax: "key member [member ...]",
    handler: sadd,
    ..BASE
};

fn sadd(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    settle(call, &key, 2..request.len(), 1);
    let edited = call.edit_or_create::<Set, _>(&key, |set, around| {
        let (limits, secret) = (limits(around.config), around.hash_key);
        set.expect(request.arg(2), request.len() - 2, &limits, secret);
        (2..request.len()).filter(|i| set.add(request.arg(*i), &limits, secret)).count()
    })?;
    if call.is_in_region() && (edited.result > 0 || !seawall_base::injected!("region-drops-repeated-sadd")) {
        call.record_elements(&key, request.iter_from(2));
    }
    if edited.result > 0 {
        call.changed(Class::Set, "sadd", &key);
        call.count_elements(edited.result);
    }
    call.reply.integer(edited.result as i64);
    Ok(())
}

pub(super) const SREM: Command = Command {
    name: "srem",
    arity: -3,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, DELETE])],
    element: 2,
    summary: "Removes members from a set and returns the number of members that existed.",
    complexity: "O(N) with the number of members given",
    syntax: "key member [member ...]",
    handler: srem,
    ..BASE
};

fn srem(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    settle(call, &key, 2..request.len(), 1);
    let edited = call
        .edit::<Set, _>(&key, |set, _| (2..request.len()).filter(|i| set.remove(request.arg(*i))).count())?;
    let removed = edited.map_or(0, |edited| edited.result);
    if removed > 0 {
        call.record_elements(&key, request.iter_from(2));
        call.changed(Class::Set, "srem", &key);
        call.count_elements(removed);
        if edited.is_some_and(|edited| edited.removed) {
            call.event(Class::Generic, "del", &key);
        }
    }
    call.reply.integer(removed as i64);
    Ok(())
}

pub(super) const SISMEMBER: Command = Command {
    name: "sismember",
    arity: 3,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO])],
    element: 2,
    summary: "Returns 1 if a set contains a member, otherwise 0.",
    syntax: "key member",
    handler: sismember,
    ..BASE
};

fn sismember(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, text) = (call.key(1), call.arg(2));
    let (set, reply) = read(call, &key)?;
    reply.integer(i64::from(set.is_some_and(|set| set.contains(text))));
    Ok(())
}

pub(super) const SMISMEMBER: Command = Command {
    name: "smismember",
    arity: -3,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    since: "6.2.0",
    element: 2,
    summary: "Returns for each given member whether a set contains it.",
    complexity: "O(N) with the number of members given",
    syntax: "key member [member ...]",
    handler: smismember,
    ..BASE
};

fn smismember(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    let (set, reply) = read(call, &key)?;
    reply.array(request.len() - 2);
    for i in 2..request.len() {
        reply.integer(i64::from(set.is_some_and(|set| set.contains(request.arg(i)))));
    }
    Ok(())
}

pub(super) const SCARD: Command = Command {
    name: "scard",
    arity: 2,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO])],
    summary: "Returns the number of members of a set.",
    syntax: "key",
    handler: scard,
    ..BASE
};

fn scard(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (set, reply) = read(call, &key)?;
    reply.integer(set.map_or(0, |set| set.len() as i64));
    Ok(())
}

pub(super) const SMEMBERS: Command = Command {
    name: "smembers",
    arity: 2,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns every member of a set.",
    complexity: "O(N) with the number of members",
    syntax: "key",
    tips: &["nondeterministic_output_order"],
    handler: smembers,
    ..BASE
};

fn smembers(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let (set, reply) = read(call, &key)?;
    let set = set.unwrap_or(SetRef::EMPTY.into());
    reply.set(set.len());
    set.for_each(|member| answer(reply, member));
    Ok(())
}

pub(super) const SMOVE: Command = Command {
    name: "smove",
    arity: 4,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE]), KeySpec::one(2, &[RW, INSERT])],
    summary: "Moves a member from one set to another set.",
    syntax: "source destination member",
    handler: smove,
    ..BASE
};

fn smove(call: &mut Call<'_>) -> Result<(), Failure> {
    let (source, target, text) = (call.key(1), call.key(2), call.arg(3));
    settle(call, &source, 3..4, 1);
    settle(call, &target, 3..4, 1);
    let movable = is_movable(call, &source, &target, text);
    if matches!(movable, Ok(true)) && source.bytes != target.bytes {
        carry(call, &source, &target, text)?;
    } else {
        call.note_access(&source);
        call.note_access(&target);
    }
    call.reply.integer(i64::from(movable?));
    Ok(())
}

/// Whether the source set contains the member. Fails if one of the keys holds another type than a set. The
/// type of the target is not checked if the source does not exist.
fn is_movable(call: &mut Call<'_>, source: &Key<'_>, target: &Key<'_>, text: &[u8]) -> Result<bool, Failure> {
    let Some(set) = peek::<Set>(call, source)? else { return Ok(false) };
    let there = set.contains(text);
    peek::<Set>(call, target)?;
    Ok(there)
}

/// Moves a member that the source set contains. It takes its expiry along, also if the target has the member already.
fn carry(call: &mut Call<'_>, source: &Key<'_>, target: &Key<'_>, text: &[u8]) -> Result<(), Failure> {
    let taken =
        call.edit::<Set, _>(source, |set, _| (set.view().expiry_of(text).flatten(), set.remove(text)).0)?;
    call.record_elements(source, [text]);
    call.changed(Class::Set, "srem", source);
    if taken.is_some_and(|taken| taken.removed) {
        call.event(Class::Generic, "del", source);
    }
    give(call, target, text, taken.and_then(|taken| taken.result))
}

fn give(call: &mut Call<'_>, target: &Key<'_>, text: &[u8], expiry_ms: Option<i64>) -> Result<(), Failure> {
    let given = call.edit_or_create::<Set, _>(target, |set, around| {
        let (limits, secret) = (limits(around.config), around.hash_key);
        set.expect(text, 1, &limits, secret);
        let is_new = set.add(text, &limits, secret);
        let had_expiry = !is_new && set.view().expiry_of(text).flatten().is_some();
        (is_new, (had_expiry || expiry_ms.is_some()) && set.set_expiry(text, expiry_ms, &limits, secret))
    })?;
    let (is_new, changes_expiry) = given.result;
    call.record_elements(target, [text]);
    if is_new {
        call.changed(Class::Set, "sadd", target);
    } else if changes_expiry {
        call.changed_quietly(target);
    }
    if changes_expiry {
        event::<Set>(call, if expiry_ms.is_some() { "sexpire" } else { "spersist" }, target, &[text]);
        call.db().note_fields(target);
    }
    Ok(())
}
