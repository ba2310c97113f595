//! SPOP and SRANDMEMBER: return random members. SPOP also removes them.
//!
//! The choice is random, so SPOP is propagated as an SREM of the removed members, or as a DEL if none is
//! left.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};
use seawall_data::keyspace::set::Live;
use seawall_data::keyspace::{Key, Payload, Set, SetRef, View};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, DELETE, RO, RW};
use seawall_engine::{Call, Class, Failure};

use super::value::{answer, limits, read};
use crate::chance::{check_repeats, count_by_chance};
use crate::field_ttl::peek;

const BASE: Command = Command { group: Group::Set, categories: &[Category::Set], ..Command::DEFAULT };

pub(super) const SPOP: Command = Command {
    name: "spop",
    arity: -2,
    flags: &[Flag::Write, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, ACCESS, DELETE])],
    summary: "Removes and returns random members of a set.",
    complexity: "O(1), or O(N) with the number of members returned",
    syntax: "key [count]",
    tips: &["nondeterministic_output"],
    handler: spop,
    ..BASE
};

fn spop(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.len() {
        2 => spop_one(call),
        3 => spop_many(call),
        _ => Err(Failure::SYNTAX),
    }
}

fn spop_one(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    if has_expired(call, &key) {
        return spop_live(call, &key, None);
    }
    let edited = call.edit::<Set, _>(&key, |set, around| {
        let popped = set.pop(&mut || around.random.next_u64());
        match &popped {
            Some(popped) => around.reply.bulk(popped.text(&mut itoa::Buffer::new())),
            None => around.reply.null(),
        }
        popped
    })?;
    let Some(edited) = edited else {
        call.reply.null();
        return Ok(());
    };
    if let Some(popped) = edited.result {
        call.record_elements(&key, [popped.text(&mut itoa::Buffer::new())]);
        call.propagate(&[b"SREM", key.bytes, popped.text(&mut itoa::Buffer::new())]);
        call.changed(Class::Set, "spop", &key);
        if edited.removed {
            call.event(Class::Generic, "del", &key);
        }
    }
    Ok(())
}

fn spop_many(call: &mut Call<'_>) -> Result<(), Failure> {
    const BAD_COUNT: Failure = Failure::fixed("ERR value is out of range, must be positive");
    let count = usize::try_from(call.integer(2).map_err(|_| BAD_COUNT)?).map_err(|_| BAD_COUNT)?;
    let (key, wanted) = (call.key(1), call.has_followers() || call.is_in_region());
    if has_expired(call, &key) {
        return spop_live(call, &key, Some(count));
    }
    let mut gone: Vec<Vec<u8>> = Vec::new();
    let edited = call.edit::<Set, _>(&key, |set, around| {
        let size = set.view().len();
        around.reply.set(count.min(size));
        if count >= size {
            set.view().for_each(|member| answer(around.reply, member));
        } else if count > 0 {
            let limits = limits(around.config);
            let (reply, random) = (&mut *around.reply, &mut *around.random);
            set.pop_many(count, &limits, around.hash_key, &mut || random.next_u64(), |text| {
                reply.bulk(text);
                if wanted {
                    gone.push(text.to_vec());
                }
            });
        }
        count >= size
    })?;
    match edited {
        None => call.reply.set(0),
        Some(edited) if edited.result => spopped_all(call, &key),
        Some(_) if count > 0 => {
            spopped_some(call, &key, &gone);
            call.count_elements(count);
        }
        Some(_) => {}
    }
    Ok(())
}

/// Whether the key has a set with members that have expired, and that a lookup has not removed.
#[inline]
fn has_expired(call: &mut Call<'_>, key: &Key<'_>) -> bool {
    let now_ms = call.now.wall.millis();
    call.database().fields_may_be_due(now_ms)
        && matches!(peek::<Set>(call, key), Ok(Some(set)) if Live::at(set, now_ms).whole().is_none())
}

/// SPOP among the members that have not expired. The others may be many, so they are left to the background.
#[cold]
fn spop_live(call: &mut Call<'_>, key: &Key<'_>, count: Option<usize>) -> Result<(), Failure> {
    let mut gone: Vec<Vec<u8>> = Vec::new();
    let edited = call.edit::<Set, _>(key, |set, around| {
        let (live, mut random) =
            (Live::at(set.view(), around.now.wall.millis()), || around.random.next_u64());
        match count {
            None => gone.extend(live.random(&mut random).map(|member| member.to_vec())),
            Some(count) => live.random_distinct(count, &mut random, |member| gone.push(member.to_vec())),
        }
        gone.iter().for_each(|member| _ = set.remove(member));
    })?;
    match count {
        None if gone.is_empty() => call.reply.null(),
        None => {}
        Some(_) => call.reply.set(gone.len()),
    }
    gone.iter().for_each(|member| call.reply.bulk(member));
    if let Some(edited) = edited.filter(|_| !gone.is_empty()) {
        spopped_some(call, key, &gone);
        call.count_elements(gone.len());
        if edited.removed {
            call.event(Class::Generic, "del", key);
        }
    }
    Ok(())
}

/// Handles an SPOP that returned all members: removes the key.
fn spopped_all(call: &mut Call<'_>, key: &Key<'_>) {
    let removed = call.remove(key);
    let members = removed.as_ref().map_or(0, |removed| removed.value().len());
    call.engine.discard(removed);
    call.propagate(&[b"DEL", key.bytes]);
    call.changed(Class::Set, "spop", key);
    call.count_elements(members);
    call.event(Class::Generic, "del", key);
}

fn spopped_some(call: &mut Call<'_>, key: &Key<'_>, gone: &[Vec<u8>]) {
    let mut words: Vec<&[u8]> = vec![b"SREM", key.bytes];
    words.extend(gone.iter().map(Vec::as_slice));
    call.record_elements(key, words[2..].iter().copied());
    call.propagate(&words);
    call.changed(Class::Set, "spop", key);
}

pub(super) const SRANDMEMBER: Command = Command {
    name: "srandmember",
    arity: -2,
    flags: &[Flag::ReadOnly],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    summary: "Returns random members of a set, with repetitions if the count is negative.",
    complexity: "O(N) with the number of members returned",
    syntax: "key [count]",
    tips: &["nondeterministic_output"],
    handler: srandmember,
    ..BASE
};

fn srandmember(call: &mut Call<'_>) -> Result<(), Failure> {
    match call.len() {
        2 => srandmember_one(call),
        3 => srandmember_many(call),
        _ => Err(Failure::SYNTAX),
    }
}

/// A random generator for one request. It is separate from the engine's, which cannot be used while the
/// keyspace is borrowed.
fn words(call: &mut Call<'_>) -> ChaCha8Rng {
    ChaCha8Rng::seed_from_u64(call.engine.random())
}

fn srandmember_one(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    let mut words = words(call);
    let (set, reply) = read(call, &key)?;
    match set.and_then(|set| set.random(&mut || words.next_u64())) {
        Some(member) => answer(reply, member),
        None => reply.null(),
    }
    Ok(())
}

fn srandmember_many(call: &mut Call<'_>) -> Result<(), Failure> {
    let count = count_by_chance(call, 2, 1)?;
    let (key, mut words) = (call.key(1), words(call));
    let mut random = || words.next_u64();
    let (set, reply) = read(call, &key)?;
    let (set, size) = (set.unwrap_or(SetRef::EMPTY.into()), count.unsigned_abs() as usize);
    if count >= 0 || set.is_empty() {
        let size = size.min(set.len());
        reply.array(size);
        set.random_distinct(size, &mut random, |member| answer(reply, member));
    } else {
        check_repeats(count, reply)?;
        reply.array(size);
        set.random_repeated(size, &mut random, |member| answer(reply, member));
    }
    Ok(())
}
