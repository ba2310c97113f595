//! The handlers that set, read and remove the expiry of fields.

use std::ops::Range;

use seawall_data::keyspace::{Expiry, HashKey, set};
use seawall_engine::{Call, Failure};

use super::names::{self, NO_EXPIRE_TIME, Syntax, TWO_LIFETIMES};
use super::report::{were_cleared, were_deleted, were_given};
use super::{Family, check_type, settle};
use crate::expiry::Term;
use crate::set::limits;

/// The latest expiry that clients may give a field, in Unix milliseconds. Redis stores 46 bits. Valkey stores
/// 63, so an AOF or a primary may contain a later one.
const EXPIRY_MAX_MS: i64 = (1 << 46) - 1;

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

const TERMS: [(&str, Term); 4] =
    [("ex", Term::Seconds), ("px", Term::Millis), ("exat", Term::SecondsAt), ("pxat", Term::MillisAt)];

/// The form in which argument `i` states an expiry, if it is one of EX, PX, EXAT and PXAT.
pub fn term(call: &Call<'_>, i: usize) -> Option<Term> {
    TERMS.iter().find(|(word, _)| call.arg_is(i, word)).map(|(_, term)| *term)
}

/// Parses KEEPTTL, or a [`term`] with its amount, at argument `i`. Returns the number of arguments that it takes.
pub fn parse_lifetime(
    call: &Call<'_>,
    i: usize,
    expiry: &mut Option<Expiry>,
    command: &str,
) -> Result<usize, Failure> {
    let (keep, term) = (call.arg_is(i, "keepttl"), term(call, i));
    if (keep || term.is_some()) && expiry.is_some() {
        return Err(TWO_LIFETIMES);
    }
    *expiry = Some(match term {
        Some(_) if i + 1 == call.len() => return Err(NO_EXPIRE_TIME),
        Some(term) => Expiry::At(parse(call, i + 1, term, command)?),
        None if keep => Expiry::Keep,
        None => return Err(names::unknown(call.arg(i))),
    });
    Ok(if keep { 1 } else { 2 })
}

/// Parses argument `i` as an expiry, in Unix milliseconds. `command` is named in the error.
pub fn parse(call: &Call<'_>, i: usize, term: Term, command: &str) -> Result<i64, Failure> {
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
fn parse_options<F: Family>(call: &Call<'_>) -> Result<(Condition, Range<usize>), Failure> {
    let (mut condition, mut agree) = (None, true);
    let fields = Syntax::EXPIRE.parse::<F>(call, |i| {
        let named = Condition::parse(call, i);
        agree &= condition.replace(named).is_none_or(|earlier| earlier == named);
        if named == Condition::Always { Err(names::unknown(call.arg(i))) } else { Ok(1) }
    })?;
    agree
        .then_some((condition.unwrap_or(Condition::Always), fields))
        .ok_or(Failure::fixed("ERR Multiple condition flags specified"))
}

/// HEXPIRE, SEXPIRE and their variants.
pub fn expire<F: Family>(call: &mut Call<'_>, term: Term, command: &str) -> Result<(), Failure> {
    let (key, request, now_ms) = (call.key(1), call.request, call.now.wall.millis());
    check_type::<F>(call, &key)?;
    let expiry_ms = parse(call, 2, term, command)?;
    let (condition, fields) = parse_options::<F>(call)?;
    settle(call, &key, fields.clone(), 1);
    let mut done = Vec::new();
    let edited = call.edit::<F, _>(&key, |value, around| {
        around.reply.array(fields.len());
        let growth = (&limits(around.config), around.hash_key);
        for field in fields.clone().map(|i| request.arg(i)) {
            let outcome = give(value, field, condition, (expiry_ms > now_ms, expiry_ms), growth);
            around.reply.integer(outcome);
            if outcome > REFUSED {
                done.push(field);
            }
        }
    })?;
    match edited {
        None => answer_each(call, fields.len(), NO_FIELD),
        Some(_) if done.is_empty() => {}
        Some(edited) if expiry_ms <= now_ms => were_deleted::<F>(call, &key, &done, edited.removed),
        Some(_) => were_given::<F>(call, &key, &done, expiry_ms),
    }
    Ok(())
}

/// Gives a field an expiry and returns the reply for it.
fn give<F: Family>(
    value: &mut F,
    field: &[u8],
    condition: Condition,
    (is_ahead, expiry_ms): (bool, i64),
    growth: (&set::Limits, HashKey),
) -> i64 {
    let Some(old) = value.field_expiry(field) else { return NO_FIELD };
    if !condition.admits(old, expiry_ms) {
        return REFUSED;
    }
    if !is_ahead {
        value.remove_field(field);
        return DELETED;
    }
    value.set_field_expiry(field, Some(expiry_ms), growth);
    DONE
}

fn answer_each(call: &mut Call<'_>, count: usize, answer: i64) {
    call.reply.array(count);
    (0..count).for_each(|_| call.reply.integer(answer));
}

/// HPERSIST and SPERSIST.
pub fn persist<F: Family>(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, request) = (call.key(1), call.request);
    check_type::<F>(call, &key)?;
    let fields = names::parse::<F>(call, 2)?;
    settle(call, &key, fields.clone(), 1);
    let mut done = Vec::new();
    let edited = call.edit::<F, _>(&key, |value, around| {
        around.reply.array(fields.len());
        for field in fields.clone().map(|i| request.arg(i)) {
            let outcome = clear(value, field, (&limits(around.config), around.hash_key));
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
        were_cleared::<F>(call, &key, &done);
    }
    Ok(())
}

/// Removes a field's expiry and returns the reply for it.
fn clear<F: Family>(value: &mut F, field: &[u8], growth: (&set::Limits, HashKey)) -> i64 {
    match value.field_expiry(field) {
        None => NO_FIELD,
        Some(None) => NO_EXPIRY,
        Some(Some(_)) => {
            value.set_field_expiry(field, None, growth);
            DONE
        }
    }
}

/// HTTL, STTL and their variants. Replies for each field with its expiry in the form of this term.
pub fn ask<F: Family>(call: &mut Call<'_>, term: Term) -> Result<(), Failure> {
    let (key, request, now_ms) = (call.key(1), call.request, call.now.wall.millis());
    check_type::<F>(call, &key)?;
    let (fields, clock_ms) = (names::parse::<F>(call, 2)?, call.stamp_ms());
    let (value, reply) = call.read_as::<F>(&key)?;
    reply.array(fields.len());
    for field in fields.map(|i| request.arg(i)) {
        reply.integer(match value.and_then(|value| F::expiry_of(value, field)) {
            Some(None) => NO_EXPIRY,
            Some(Some(expiry_ms)) if expiry_ms >= now_ms => amount(term, expiry_ms, clock_ms.min(expiry_ms)),
            _ => NO_FIELD,
        });
    }
    Ok(())
}

/// Seconds are rounded up, as Redis does.
fn amount(term: Term, expiry_ms: i64, now_ms: i64) -> i64 {
    match term {
        Term::Seconds => (expiry_ms - now_ms).saturating_add(999) / 1000,
        Term::Millis => expiry_ms - now_ms,
        Term::SecondsAt => expiry_ms.saturating_add(999) / 1000,
        Term::MillisAt => expiry_ms,
    }
}
