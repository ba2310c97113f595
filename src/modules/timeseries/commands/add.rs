//! TS.ADD, TS.MADD, TS.INCRBY and TS.DECRBY.
//!
//! Only stored samples are propagated. They get their timestamp, and their duplicate policy if a parameter chose it.
//! Rules run again on the replica.

use seawall_base::text::float::parse_f64;
use seawall_base::text::number::parse_i64;
use seawall_config::modules::ModuleSettings;
use seawall_data::keyspace::Key;
use seawall_engine::command::{Command, Flag, KeySpec};
use seawall_engine::key_flags::{INSERT, RW};
use seawall_engine::{Call, Class, Failure};

use super::allowance::Allowance;
use super::base::{self, BASE};
use super::create::create_for_sample;
use super::words::{Required, Words, error, require};
use super::{links, options, values};
use crate::sample::Sample;
use crate::store::{Added, Policy, Refusal, Series};

pub const ADD: Command = Command {
    name: "ts.add",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom, Flag::FailsInStream],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    summary: "Adds a sample to a time series, which is created if it is missing.",
    complexity: "O(R) with R the rules; a late sample rewrites its chunk and its buckets",
    syntax: "key timestamp value [RETENTION milliseconds] [ENCODING <COMPRESSED | UNCOMPRESSED>] [CHUNK_SIZE bytes] \
             [DUPLICATE_POLICY policy] [ON_DUPLICATE policy] [IGNORE max-time-diff max-value-diff] \
             [LABELS label value [label value ...]]",
    handler: add,
    ..BASE
};

pub const MADD: Command = Command {
    name: "ts.madd",
    arity: -4,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::range(1, -1, 3, &[RW, INSERT])],
    summary: "Adds samples to existing time series.",
    complexity: "O(N * R) with N the samples and R the rules of each series",
    syntax: "key timestamp value [key timestamp value ...]",
    handler: madd,
    ..BASE
};

pub const INCRBY: Command = Command {
    name: "ts.incrby",
    arity: -3,
    keys: &[KeySpec::one(1, &[RW])],
    summary: "Adds a sample that is greater than the last one by an amount.",
    syntax: "key amount [TIMESTAMP timestamp] [RETENTION milliseconds] [ENCODING <COMPRESSED | UNCOMPRESSED>] \
             [CHUNK_SIZE bytes] [DUPLICATE_POLICY policy] [IGNORE max-time-diff max-value-diff] \
             [LABELS label value [label value ...]]",
    handler: |call| step(call, "ts.incrby", 1.0),
    ..ADD
};

pub const DECRBY: Command = Command {
    name: "ts.decrby",
    summary: "Adds a sample that is less than the last one by an amount.",
    handler: |call| step(call, "ts.decrby", -1.0),
    ..INCRBY
};

/// What TS.MADD takes for a sample at most: its longest error, or its timestamp and its outcome.
const SAMPLE_BYTES: usize = 176;

const NO_SERIES: Failure = Failure::fixed("ERR TSDB: the key is not a TSDB key");
const NOT_LAST: Failure =
    Failure::fixed("TSDB: timestamp must be equal to or higher than the maximum existing timestamp");
const TRUNCATED: Failure = Failure::fixed(
    "ERR TSDB: a compaction rule cannot count this late sample, since the retention has removed a part of its bucket: \
     use a retention that is longer than the bucket",
);

/// A sample that was not refused.
#[derive(Clone, Copy)]
struct Outcome {
    /// What the client is told.
    time: u64,
    is_stored: bool,
    is_ignored: bool,
    /// The policy, if it was that of the parameter.
    default_policy: Option<Policy>,
}

impl Outcome {
    fn report(self, call: &mut Call<'_>, class: Class, event: &'static str, key: &Key<'_>) {
        if self.is_stored {
            call.changed(class, event, key);
        } else if !self.is_ignored {
            call.event(class, event, key);
        }
    }
}

fn refused(refusal: Refusal) -> Failure {
    error(match refusal {
        Refusal::TooOld => "Timestamp is older than retention",
        Refusal::Duplicate => {
            "Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, or either current or \
             new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM"
        }
    })
}

fn policy_of(series: &Series, given: Option<Policy>, parameters: &ModuleSettings) -> Policy {
    given.or(series.settings.policy).unwrap_or_else(|| options::default_policy(parameters))
}

/// Adds a sample and runs the rules. `None` if the key is missing.
fn store(
    call: &mut Call<'_>,
    key: &Key<'_>,
    sample: Sample,
    given: Option<Policy>,
    allowance: &mut Allowance,
) -> Result<Option<Outcome>, Failure> {
    allowance.check_room(call)?;
    let edited = call.edit(key, |series: &mut Series, around| {
        allowance.reserve(series.add_units(sample.time))?;
        let policy = policy_of(series, given, &around.config.modules);
        let unable = series.rules_unable_to_count(sample, policy);
        let added = if unable.is_empty() { Ok(series.add(sample, policy)) } else { Err(unable) };
        Ok::<_, Failure>((added, policy, given.or(series.settings.policy).is_none()))
    });
    let Some(edited) = edited.map_err(|_| NO_SERIES)? else { return Ok(None) };
    let (added, policy, is_default) = edited.result?;
    let added = added.or_else(|unable| {
        check_uncounted(call, key, &unable)?;
        base::edit(call, key, |series| series.add(sample, policy))
    })?;
    let outcome = conclude(call, key, sample.time, added.map_err(refused)?, allowance);
    Ok(Some(Outcome { default_policy: is_default.then_some(policy), ..outcome }))
}

/// Refuses a sample that these destinations would lack, unless their rules have ended or the primary has accepted it.
fn check_uncounted(call: &mut Call<'_>, key: &Key<'_>, destinations: &[Box<[u8]>]) -> Result<(), Failure> {
    let matters =
        !call.is_applying() && destinations.iter().any(|name| links::is_linked(call, key.bytes, name));
    if matters { Err(TRUNCATED) } else { Ok(()) }
}

fn conclude(
    call: &mut Call<'_>,
    key: &Key<'_>,
    time: u64,
    added: Added,
    allowance: &mut Allowance,
) -> Outcome {
    let mut outcome = Outcome { time, is_stored: false, is_ignored: false, default_policy: None };
    match added {
        Added::Stored(effects) => {
            outcome.is_stored = true;
            links::apply(call, key, effects, allowance);
        }
        Added::Same => {}
        Added::Ignored(last) => (outcome.time, outcome.is_ignored) = (last, true),
    }
    outcome
}

fn time(call: &Call<'_>, word: &[u8]) -> Result<u64, Failure> {
    let time = if word == b"*" { call.stamp_ms() } else { parse_i64(word).or_error("invalid timestamp")? };
    time.try_into().ok().or_error("invalid timestamp, must be a nonnegative integer")
}

/// The sample after the key at this argument.
fn sample(call: &Call<'_>, at: usize) -> Result<Sample, Failure> {
    let value = values::parse(call.arg(at + 2)).or_error("invalid value")?;
    Ok(Sample { time: time(call, call.arg(at + 1))?, value })
}

/// Propagates the sample after the key at this argument.
fn propagate_add(call: &mut Call<'_>, at: usize, time: u64, policy: Option<Policy>) {
    let mut digits = itoa::Buffer::new();
    let (time, name) = (digits.format(time).as_bytes(), policy.map_or("", Policy::name).as_bytes());
    let words = [b"TS.ADD", call.arg(at), time, call.arg(at + 2), b"ON_DUPLICATE", name];
    call.propagate(&words[..if policy.is_some() { 6 } else { 4 }]);
}

fn add(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, sample, words) = (call.key(1), sample(call, 1)?, Words::of(call, "ts.add", 4));
    let policy = options::policy(&words, "ON_DUPLICATE")?;
    links::check_together(call, &key)?;
    let allowance = &mut Allowance::of(call);
    let outcome = match store(call, &key, sample, policy, allowance)? {
        Some(outcome) => outcome,
        None => {
            create_for_sample(call, &key, &words)?;
            store(call, &key, sample, policy, allowance)?.ok_or(NO_SERIES)?
        }
    };
    if outcome.is_stored {
        propagate_add(call, 1, sample.time, policy.or(outcome.default_policy));
    }
    outcome.report(call, Class::Module, "ts.add", &key);
    call.reply.integer(outcome.time as i64);
    Ok(())
}

fn madd(call: &mut Call<'_>) -> Result<(), Failure> {
    if call.len() % 3 != 1 {
        return Err(Failure::arity("ts.madd"));
    }
    if call.is_in_cluster() {
        (1..call.len()).step_by(3).try_for_each(|at| links::check_together(call, &call.key(at)))?;
    }
    // Nothing can be refused as a whole once a sample is stored, so there must be room for the longest reply.
    base::check_budget(call, call.len() / 3 * SAMPLE_BYTES)?;
    call.reply.array(call.len() / 3);
    let allowance = &mut Allowance::of(call);
    let mut outcomes = Vec::with_capacity(call.len() / 3);
    for at in (1..call.len()).step_by(3) {
        let key = call.key(at);
        match sample(call, at).and_then(|sample| store(call, &key, sample, None, allowance)?.ok_or(NO_SERIES))
        {
            Ok(outcome) => {
                call.reply.integer(outcome.time as i64);
                outcomes.push((at, key, outcome));
            }
            Err(failure) => call.reply.error(failure.text()),
        }
    }
    outcomes.iter().for_each(|(_, key, outcome)| outcome.report(call, Class::Module, "ts.add", key));
    outcomes.retain(|(.., outcome)| outcome.is_stored);
    if call.has_followers() && !outcomes.is_empty() {
        propagate_madd(call, &outcomes);
    }
    Ok(())
}

fn propagate_madd(call: &mut Call<'_>, stored: &[(usize, Key<'_>, Outcome)]) {
    // TS.MADD cannot name a policy.
    if stored.iter().any(|(.., outcome)| outcome.default_policy.is_some()) {
        return stored.iter().for_each(|(at, _, it)| propagate_add(call, *at, it.time, it.default_policy));
    }
    let (now, mut words): (_, Vec<&[u8]>) = (call.stamp_ms().to_string(), vec![b"TS.MADD"]);
    for &(at, ..) in stored {
        let time = if call.arg(at + 1) == b"*" { now.as_bytes() } else { call.arg(at + 1) };
        words.extend([call.arg(at), time, call.arg(at + 2)]);
    }
    call.propagate(&words);
}

/// TS.INCRBY and TS.DECRBY. Their events have the class of generic commands, as in Redis.
fn step(call: &mut Call<'_>, name: &'static str, sign: f64) -> Result<(), Failure> {
    let (key, words) = (base::writable(call, 1)?, Words::of(call, name, 3));
    // A lookup may only hide an expired key, and a write deletes it.
    call.entry(&key);
    let last = call.peek_as::<Series>(&key).map_err(|_| base::WRONG_TYPE)?.map(|it| it.samples.last());
    let sample = stepped(call, &words, last.flatten().unwrap_or_default(), sign)?;
    if last.is_none() {
        create_for_sample(call, &key, &words)?;
    }
    let allowance = &mut Allowance::of(call);
    let outcome = store(call, &key, sample, Some(Policy::Last), allowance)?.ok_or(NO_SERIES)?;
    if outcome.is_stored {
        let mut digits = itoa::Buffer::new();
        call.propagate(&[
            name.as_bytes(),
            key.bytes,
            call.arg(2),
            b"TIMESTAMP",
            digits.format(sample.time).as_bytes(),
        ]);
    }
    outcome.report(call, Class::Generic, name, &key);
    call.reply.integer(outcome.time as i64);
    Ok(())
}

fn stepped(call: &Call<'_>, words: &Words<'_>, last: Sample, sign: f64) -> Result<Sample, Failure> {
    let amount = parse_f64(call.arg(2)).or_error("invalid increase/decrease value")?;
    let time = match words.value("TIMESTAMP")?.unwrap_or(b"*") {
        // Redis up to 8.6 does not send the time, and its clock may be ahead of ours.
        b"*" if call.is_applying() => time(call, b"*")?.max(last.time),
        word => time(call, word)?,
    };
    if time < last.time {
        return Err(NOT_LAST);
    }
    require(!last.value.is_nan(), "cannot increment/decrement NaN value")?;
    Ok(Sample { time, value: last.value + sign * amount })
}
