//! Commands that set, read and remove the expiry of hash fields.
//!
//! Effects contain absolute times: HPEXPIREAT for fields that got an expiry, and HDEL for fields whose new
//! expiry is already in the past.

use std::ops::Range;

use seawall_data::keyspace::{Hash, Key, Payload};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{ACCESS, RO, RW, UPDATE};
use seawall_engine::{Call, Class, Failure};

use super::events;
use super::fields;
use super::lookup::{check_type, settle};
use crate::expiry::Term;
use crate::newer::propagate_to_replicas_if_known;

/// The latest expiry that clients may give a field, in Unix milliseconds. Redis stores 46 bits. Valkey stores
/// 63, so an AOF or a primary may contain a later one.
const EXPIRY_MAX_MS: i64 = (1 << 46) - 1;

/// The maximum number of fields in one propagated command. Lua's `unpack` returns a limited number of values,
/// and the command needs some for itself.
const FIELDS_PROPAGATED_MAX: usize = 4000;

/// The reply for a missing field or key.
const NO_FIELD: i64 = -2;
/// The reply for a field without an expiry.
const NO_EXPIRY: i64 = -1;
/// The reply if the condition (NX, XX, GT, LT) is not met.
const REFUSED: i64 = 0;
/// The reply if the expiry was set or removed.
const DONE: i64 = 1;
/// The reply if the new expiry was in the past, so that the field was removed.
const DELETED: i64 = 2;

const BASE: Command = Command {
    group: Group::Hash,
    categories: &[Category::Hash],
    since: "9.0.0",
    complexity: "O(N) with the number of fields given",
    ..Command::DEFAULT
};

const GIVE: Command =
    Command { arity: -6, flags: &[Flag::Write, Flag::Fast], keys: &[KeySpec::one(1, &[RW, UPDATE])], ..BASE };

pub(super) const HEXPIRE: Command = Command {
    name: "hexpire",
    summary: "Sets the TTL of hash fields in seconds.",
    syntax: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire(call, Term::Seconds, "hexpire"),
    ..GIVE
};

pub(super) const HPEXPIRE: Command = Command {
    name: "hpexpire",
    summary: "Sets the TTL of hash fields in milliseconds.",
    syntax: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire(call, Term::Millis, "hpexpire"),
    ..GIVE
};

pub(super) const HEXPIREAT: Command = Command {
    name: "hexpireat",
    summary: "Sets the expiry of hash fields to a Unix time in seconds.",
    syntax: "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire(call, Term::SecondsAt, "hexpireat"),
    ..GIVE
};

pub(super) const HPEXPIREAT: Command = Command {
    name: "hpexpireat",
    summary: "Sets the expiry of hash fields to a Unix time in milliseconds.",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    handler: |call| expire(call, Term::MillisAt, "hpexpireat"),
    ..GIVE
};

/// Parses argument `i` as an expiry, in Unix milliseconds. `command` is named in the error.
pub(super) fn parse(call: &Call<'_>, i: usize, term: Term, command: &str) -> Result<i64, Failure> {
    let amount = call.integer(i)?;
    if amount < 0 {
        return Err(Failure::fixed("ERR invalid expire time, must be >= 0"));
    }
    let expiry_ms = term.expiry_ms(amount, call.stamp_ms());
    let is_allowed = |at_ms: &i64| *at_ms <= EXPIRY_MAX_MS || call.engine.is_applying();
    expiry_ms.filter(is_allowed).ok_or_else(|| Failure::expire_time(command))
}

/// The condition under which a field gets an expiry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Always,
    /// NX: the field has no expiry.
    Without,
    /// XX: the field has an expiry.
    With,
    /// GT: the field has an expiry, and the new one is later.
    Later,
    /// LT: the new expiry is earlier. A field without one counts as never expiring.
    Earlier,
}

impl Condition {
    const WORDS: [(&'static str, Condition); 4] = [
        ("nx", Condition::Without),
        ("xx", Condition::With),
        ("gt", Condition::Later),
        ("lt", Condition::Earlier),
    ];

    /// The condition that argument `i` names, or `Always` if it names none.
    fn parse(call: &Call<'_>, i: usize) -> Condition {
        let named = Condition::WORDS.iter().find(|(word, _)| call.arg_is(i, word));
        named.map_or(Condition::Always, |(_, condition)| *condition)
    }

    fn admits(self, old: Option<i64>, new: i64) -> bool {
        match self {
            Condition::Always => true,
            Condition::Without => old.is_none(),
            Condition::With => old.is_some(),
            Condition::Later => old.is_some_and(|old| new > old),
            Condition::Earlier => old.is_none_or(|old| new < old),
        }
    }
}

/// The condition, which may be repeated, and the range of arguments that name fields.
fn parse_options(call: &Call<'_>) -> Result<(Condition, Range<usize>), Failure> {
    let (mut condition, mut agree) = (None, true);
    let fields = fields::Syntax::HEXPIRE.parse(call, |i| {
        let named = Condition::parse(call, i);
        agree &= condition.replace(named).is_none_or(|earlier| earlier == named);
        if named == Condition::Always { Err(fields::unknown(call.arg(i))) } else { Ok(1) }
    })?;
    agree
        .then_some((condition.unwrap_or(Condition::Always), fields))
        .ok_or(Failure::fixed("ERR Multiple condition flags specified"))
}

fn expire(call: &mut Call<'_>, term: Term, command: &str) -> Result<(), Failure> {
    let (key, request, now_ms) = (call.key(1), call.request, call.now.wall.millis());
    check_type(call, &key)?;
    let expiry_ms = parse(call, 2, term, command)?;
    let (condition, fields) = parse_options(call)?;
    settle(call, &key, fields.clone(), 1);
    let mut done = Vec::new();
    let edited = call.edit::<Hash, _>(&key, |hash, around| {
        around.reply.array(fields.len());
        for field in fields.clone().map(|i| request.arg(i)) {
            let outcome = give(hash, field, condition, expiry_ms, now_ms);
            around.reply.integer(outcome);
            if outcome > REFUSED {
                done.push(field);
            }
        }
    })?;
    match edited {
        None => answer_each(call, fields.len(), NO_FIELD),
        Some(_) if done.is_empty() => {}
        Some(edited) if expiry_ms <= now_ms => were_deleted(call, &key, &done, edited.removed),
        Some(_) => were_given(call, &key, &done, expiry_ms),
    }
    Ok(())
}

/// Gives a field an expiry and returns the reply for it.
fn give(hash: &mut Hash, field: &[u8], condition: Condition, expiry_ms: i64, now_ms: i64) -> i64 {
    let Some(found) = hash.view().find(field, i64::MIN) else { return NO_FIELD };
    if !condition.admits(found.expiry, expiry_ms) {
        return REFUSED;
    }
    if expiry_ms <= now_ms {
        hash.remove(field);
        return DELETED;
    }
    hash.set_expiry(field, Some(expiry_ms));
    DONE
}

fn answer_each(call: &mut Call<'_>, count: usize, answer: i64) {
    call.reply.array(count);
    (0..count).for_each(|_| call.reply.integer(answer));
}

/// Reports that fields were given an expiry.
pub(super) fn were_given(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]], expiry_ms: i64) {
    call.record_elements(key, fields.iter().copied());
    events::changed(call, "hexpire", key, || fields.to_vec());
    call.db().note_fields(key);
    propagate_expiry(call, key, fields, expiry_ms);
}

/// Propagates an HPEXPIREAT.
pub(super) fn propagate_expiry(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]], expiry_ms: i64) {
    let mut digits = itoa::Buffer::new();
    propagate(call, key, &[b"HPEXPIREAT", key.bytes, digits.format(expiry_ms).as_bytes()], fields);
}

/// Reports that fields were removed because their new expiry is in the past. `removed` says whether the key
/// is gone too.
pub(super) fn were_deleted(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]], removed: bool) {
    call.record_elements(key, fields.iter().copied());
    events::changed(call, "hdel", key, || fields.to_vec());
    if removed {
        call.event(Class::Generic, "del", key);
    }
    propagate_deleted(call, key, fields);
}

/// Propagates an HDEL.
pub(super) fn propagate_deleted(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]]) {
    let command: Vec<&[u8]> = [b"HDEL", key.bytes].into_iter().chain(fields.iter().copied()).collect();
    call.propagate(&command);
}

/// Reports that fields have lost their expiry.
pub(super) fn were_cleared(call: &mut Call<'_>, key: &Key<'_>, fields: &[&[u8]]) {
    call.record_elements(key, fields.iter().copied());
    events::changed(call, "hpersist", key, || fields.to_vec());
    propagate(call, key, &[b"HPERSIST", key.bytes], fields);
}

/// Propagates a command that ends with `FIELDS numfields field ...`. It is split if there are more fields
/// than a script can pass on.
///
/// Redis before 7.4 does not know such commands. A replica of that version keeps the fields until the primary
/// replicates their removal.
fn propagate(call: &mut Call<'_>, key: &Key<'_>, words: &[&[u8]], fields: &[&[u8]]) {
    for some in fields.chunks(FIELDS_PROPAGATED_MAX) {
        let mut digits = itoa::Buffer::new();
        let count: [&[u8]; 2] = [b"FIELDS", digits.format(some.len()).as_bytes()];
        propagate_to_replicas_if_known(call, key, &[words, &count, some].concat());
    }
}

pub(super) const HPERSIST: Command = Command {
    name: "hpersist",
    arity: -5,
    summary: "Removes the TTL of hash fields.",
    syntax: "key FIELDS numfields field [field ...]",
    handler: persist,
    ..GIVE
};

fn persist(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    check_type(call, &key)?;
    let fields = fields::parse(call, 2)?;
    settle(call, &key, fields.clone(), 1);
    let mut done = Vec::new();
    let edited = call.edit::<Hash, _>(&key, |hash, around| {
        around.reply.array(fields.len());
        for field in fields.clone().map(|i| request.arg(i)) {
            let outcome = clear(hash, field);
            around.reply.integer(outcome);
            if outcome == DONE {
                done.push(field);
            }
        }
    })?;
    if edited.is_none() {
        answer_each(call, fields.len(), NO_FIELD);
    }
    if !done.is_empty() {
        were_cleared(call, &key, &done);
    }
    Ok(())
}

/// Removes a field's expiry and returns the reply for it.
fn clear(hash: &mut Hash, field: &[u8]) -> i64 {
    match hash.view().find(field, i64::MIN) {
        None => NO_FIELD,
        Some(found) if found.expiry.is_none() => NO_EXPIRY,
        Some(_) => {
            hash.set_expiry(field, None);
            DONE
        }
    }
}

const ASK: Command = Command {
    arity: -5,
    flags: &[Flag::ReadOnly, Flag::Fast],
    keys: &[KeySpec::one(1, &[RO, ACCESS])],
    syntax: "key FIELDS numfields field [field ...]",
    ..BASE
};

pub(super) const HTTL: Command = Command {
    name: "httl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of hash fields in seconds, -1 if there is none, or -2 for a missing field.",
    handler: |call| ask(call, |expiry_ms, now_ms| seconds(expiry_ms - now_ms)),
    ..ASK
};

pub(super) const HPTTL: Command = Command {
    name: "hpttl",
    tips: &["nondeterministic_output"],
    summary: "Returns the TTL of hash fields in milliseconds, -1 if there is none, or -2 for a missing field.",
    handler: |call| ask(call, |expiry_ms, now_ms| expiry_ms - now_ms),
    ..ASK
};

pub(super) const HEXPIRETIME: Command = Command {
    name: "hexpiretime",
    summary: "Returns the Unix times in seconds at which hash fields expire, -1 for never, or -2 for a missing field.",
    handler: |call| ask(call, |expiry_ms, _| seconds(expiry_ms)),
    ..ASK
};

pub(super) const HPEXPIRETIME: Command = Command {
    name: "hpexpiretime",
    summary: "Returns the Unix times in milliseconds at which hash fields expire, -1 for never, or -2 for a missing field.",
    handler: |call| ask(call, |expiry_ms, _| expiry_ms),
    ..ASK
};

/// Replies for each field with `figure(expiry, now)`, both in Unix milliseconds.
fn ask(call: &mut Call<'_>, figure: fn(i64, i64) -> i64) -> Result<(), Failure> {
    let (key, request, now_ms) = (call.key(1), call.request, call.now.wall.millis());
    check_type(call, &key)?;
    let fields: Range<usize> = fields::parse(call, 2)?;
    let (hash, reply) = call.read_as::<Hash>(&key)?;
    reply.array(fields.len());
    for field in fields.map(|i| request.arg(i)) {
        let found = hash.and_then(|hash| hash.find(field, now_ms)).map(|found| found.expiry);
        reply.integer(match found {
            None => NO_FIELD,
            Some(None) => NO_EXPIRY,
            Some(Some(expiry_ms)) => figure(expiry_ms, now_ms),
        });
    }
    Ok(())
}

/// Rounds up to seconds, as Redis does.
fn seconds(ms: i64) -> i64 {
    (ms + 999) / 1000
}
