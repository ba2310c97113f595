//! HSETEX: sets fields together with an expiry.

use std::collections::BTreeMap;
use std::ops::Range;

use seawall_data::keyspace::{Expiry, Hash, Key};
use seawall_engine::command::{Category, Command, Flag, Group, KeySpec};
use seawall_engine::key_flags::{RW, UPDATE};
use seawall_engine::{Call, Class, Failure};

use super::events;
use super::growth::growth;
use super::lookup::{peek, settle};
use crate::field_ttl::expire::parse_lifetime;
use crate::field_ttl::names::Syntax;
use crate::field_ttl::report::{propagate_deleted, propagate_expiry};

pub(super) const HSETEX: Command = Command {
    name: "hsetex",
    arity: -6,
    group: Group::Hash,
    categories: &[Category::Hash],
    flags: &[Flag::Write, Flag::DenyOom, Flag::Fast],
    keys: &[KeySpec::one(1, &[RW, UPDATE])],
    since: "9.0.0",
    summary: "Sets hash fields, optionally with a TTL and a condition.",
    complexity: "O(N) with the number of fields set",
    syntax: "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | \
             KEEPTTL] FIELDS numfields field value [field value ...]",
    handler: hsetex,
    ..Command::DEFAULT
};

const TWO_CONDITIONS: Failure = Failure::fixed("ERR Only one of FXX or FNX arguments can be specified");

/// The options of HSETEX.
struct Options {
    /// NX (`false`): the key must not exist. XX (`true`): it must exist.
    key: Option<bool>,
    /// FNX (`false`): none of the fields may exist. FXX (`true`): all of them must exist.
    condition: Option<bool>,
    expiry: Option<Expiry>,
    /// The range of arguments with fields and values.
    pairs: Range<usize>,
}

impl Options {
    fn parse(call: &Call<'_>) -> Result<Options, Failure> {
        let mut options = Options { key: None, condition: None, expiry: None, pairs: 0..0 };
        options.pairs = Syntax::HSETEX.parse::<Hash>(call, |i| options.take(call, i))?;
        Ok(options)
    }

    /// Parses the option at argument `i`. Returns the number of arguments that it takes.
    fn take(&mut self, call: &Call<'_>, i: usize) -> Result<usize, Failure> {
        if call.arg_is(i, "fnx") || call.arg_is(i, "fxx") {
            let other = self.condition.replace(call.arg_is(i, "fxx"));
            return if other.is_none() { Ok(1) } else { Err(TWO_CONDITIONS) };
        }
        if call.arg_is(i, "nx") || call.arg_is(i, "xx") {
            let wanted = call.arg_is(i, "xx");
            let agrees = self.key.replace(wanted).is_none_or(|other| other == wanted);
            return if agrees { Ok(1) } else { Err(Failure::SYNTAX) };
        }
        parse_lifetime(call, i, &mut self.expiry, "hsetex")
    }
}

fn hsetex(call: &mut Call<'_>) -> Result<(), Failure> {
    let options = Options::parse(call)?;
    let key = call.key(1);
    settle(call, &key, options.pairs.clone(), 2);
    let admitted = admits(call, &key, &options);
    if !matches!(admitted, Ok(true)) {
        call.note_access(&key);
    }
    let admitted = admitted?;
    call.reply.integer(i64::from(admitted));
    match options.expiry.unwrap_or(Expiry::Clear) {
        _ if !admitted => Ok(()),
        Expiry::At(at_ms) if at_ms <= call.now.wall.millis() => delete(call, &key, options.pairs),
        expiry => set(call, &key, options.pairs, expiry),
    }
}

/// Whether the conditions on the key and its fields are met. Fails if the key holds another type than a hash.
fn admits(call: &mut Call<'_>, key: &Key<'_>, options: &Options) -> Result<bool, Failure> {
    let request = call.request;
    let hash = peek(call, key)?;
    let has = |i: usize| hash.is_some_and(|hash| hash.get(request.arg(i), i64::MIN).is_some());
    if options.key.is_some_and(|wanted| wanted != hash.is_some()) {
        return Ok(false);
    }
    let mut fields = options.pairs.clone().step_by(2);
    Ok(match options.condition {
        None => true,
        Some(wanted) => fields.all(|i| has(i) == wanted),
    })
}

fn set(call: &mut Call<'_>, key: &Key<'_>, pairs: Range<usize>, expiry: Expiry) -> Result<(), Failure> {
    let request = call.request;
    call.edit_or_create::<Hash, _>(key, |hash, around| {
        let growth = growth(around);
        for i in pairs.clone().step_by(2) {
            hash.set(request.arg(i), request.arg(i + 1), expiry, growth);
        }
    })?;
    let fields = || pairs.clone().step_by(2).map(|i| request.arg(i)).collect();
    call.record_elements(key, std::iter::once_with(fields).flatten());
    events::changed(call, "hset", key, fields);
    if let Expiry::At(_) = expiry {
        events::event(call, "hexpire", key, fields);
        call.db().note_fields(key);
    }
    let words: Vec<&[u8]> = pairs.map(|i| request.arg(i)).collect();
    propagate_set(call, key, &words)
}

/// Propagates that fields were set, and the expiry that each of them has now. `pairs` are names and values in
/// turn.
///
/// It uses HSET and HPEXPIREAT, because HSETEX is newer: some replicas know the expiry of fields but not
/// HSETEX.
pub(super) fn propagate_set(call: &mut Call<'_>, key: &Key<'_>, pairs: &[&[u8]]) -> Result<(), Failure> {
    call.propagate(&[&[b"HSET", key.bytes], pairs].concat());
    let mut until: BTreeMap<i64, Vec<&[u8]>> = BTreeMap::new();
    if let Some(hash) = peek(call, key)? {
        for field in pairs.iter().step_by(2) {
            if let Some(at_ms) = hash.find(field, i64::MIN).and_then(|found| found.expiry) {
                until.entry(at_ms).or_default().push(field);
            }
        }
    }
    for (at_ms, fields) in until {
        propagate_expiry::<Hash>(call, key, &fields, Some(at_ms));
    }
    Ok(())
}

/// Handles an expiry in the past: the fields are removed instead of set.
fn delete(call: &mut Call<'_>, key: &Key<'_>, pairs: Range<usize>) -> Result<(), Failure> {
    let request = call.request;
    let fields: Vec<&[u8]> = pairs.step_by(2).map(|i| request.arg(i)).collect();
    let edited = call.edit::<Hash, _>(key, |hash, _| {
        for field in &fields {
            hash.remove(field);
        }
    })?;
    // As in Redis, there are events for setting and for removing the fields, and for the key if it is gone
    // too.
    if edited.is_none() {
        call.event(Class::New, "new", key);
    }
    call.record_elements(key, fields.iter().copied());
    events::changed(call, "hset", key, || fields.clone());
    events::event(call, "hdel", key, || fields.clone());
    if edited.is_none_or(|edited| edited.removed) {
        call.event(Class::Generic, "del", key);
    }
    propagate_deleted::<Hash>(call, key, &fields);
    Ok(())
}
