//! TS.CREATE and TS.ALTER, and the series that TS.ADD and TS.INCRBY create.
//!
//! A creation is propagated with all settings, so that the parameters of a replica have no effect.

use seawall_base::text::DoubleText;
use seawall_config::modules::{CompactionRule, ModuleSettings, compaction_rules};
use seawall_data::dump;
use seawall_data::keyspace::{Entry, Key};
use seawall_engine::command::{Category, Command, Flag, KeySpec};
use seawall_engine::key_flags::{INSERT, RW};
use seawall_engine::{Call, Class, Failure};

use super::base::{self, BASE, CATEGORY};
use super::links;
use super::options::Options;
use super::words::{Words, require};
use crate::aggregate::{Aggregator, Grid};
use crate::store::{Labels, Policy, Rule, Series, Settings};

pub const CREATE: Command = Command {
    name: "ts.create",
    arity: -2,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW, INSERT])],
    categories: &[Category::Fast, CATEGORY],
    summary: "Creates an empty time series.",
    syntax: "key [RETENTION milliseconds] [ENCODING <COMPRESSED | UNCOMPRESSED>] [CHUNK_SIZE bytes] \
             [DUPLICATE_POLICY policy] [IGNORE max-time-diff max-value-diff] [LABELS label value [label value ...]]",
    handler: create,
    ..BASE
};

pub const ALTER: Command = Command {
    name: "ts.alter",
    arity: -2,
    flags: &[Flag::Write, Flag::DenyOom],
    keys: &[KeySpec::one(1, &[RW])],
    summary: "Changes the settings of a time series, or replaces its labels.",
    complexity: "O(N) with N the labels",
    syntax: "key [RETENTION milliseconds] [CHUNK_SIZE bytes] [DUPLICATE_POLICY policy] \
             [IGNORE max-time-diff max-value-diff] [LABELS label value [label value ...]]",
    handler: alter,
    ..BASE
};

/// A write may exceed `maxmemory` by this much, as any small one does.
const UNCHECKED_BYTES: usize = 64 << 10;

fn create(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, options) = (call.key(1), Options::parse(&Words::of(call, "ts.create", 2))?);
    require(is_vacant(call, &key), "key already exists")?;
    let series = options.into_series(key.bytes, &call.config().modules);
    insert(call, &key, series);
    call.changed(Class::Module, "ts.create", &key);
    call.reply.ok();
    Ok(())
}

fn alter(call: &mut Call<'_>) -> Result<(), Failure> {
    let (key, options) = (base::writable(call, 1)?, Options::parse(&Words::of(call, "ts.alter", 2))?);
    let old = base::peek(call, &key)?;
    let settings = options.applied_to(old.settings);
    let labels = options.labels.unwrap_or_else(|| old.labels.clone());
    if settings == old.settings && labels == old.labels {
        call.event(Class::Module, "ts.alter", &key);
    } else {
        let edited = call.edit_terms(&key, |series: &mut Series, _| {
            series.alter(settings);
            series.labels = labels;
        });
        edited?.ok_or(base::NO_KEY)?;
        call.changed(Class::Module, "ts.alter", &key);
    }
    call.reply.ok();
    Ok(())
}

fn is_vacant(call: &mut Call<'_>, key: &Key<'_>) -> bool {
    matches!(call.entry(key), Entry::Vacant(_))
}

fn insert(call: &mut Call<'_>, key: &Key<'_>, series: Series) {
    if call.has_followers() {
        propagate_creation(call, &series);
    }
    call.create(key, series);
}

fn propagate_creation(call: &mut Call<'_>, series: &Series) {
    let Settings { retention_ms, chunk_bytes, policy, ignore_ms, ignore_difference } = series.settings;
    let encoding = if series.samples.newest().is_compressed() { "COMPRESSED" } else { "UNCOMPRESSED" };
    let options = format!(
        "RETENTION {retention_ms} ENCODING {encoding} CHUNK_SIZE {chunk_bytes} DUPLICATE_POLICY {} IGNORE {ignore_ms}",
        policy.unwrap_or(Policy::Block).name()
    );
    let difference = DoubleText::of(ignore_difference);
    let mut words: Vec<&[u8]> = vec![b"TS.CREATE", &series.name];
    words.extend(options.split(' ').map(str::as_bytes).chain([&*difference, b"LABELS"]));
    words.extend(series.labels.iter().flat_map(|(name, value)| [name, value]));
    call.propagate(&words);
}

/// Creates the series for a first sample, with the destinations of `ts-compaction-policy`.
pub fn create_for_sample(call: &mut Call<'_>, key: &Key<'_>, words: &Words<'_>) -> Result<(), Failure> {
    let series = Options::parse(words)?.into_series(key.bytes, &call.config().modules);
    let labels = series.labels.clone();
    let rules = compaction_rules(&call.config().modules.ts_compaction_policy).unwrap_or_default();
    // Each destination has the labels, and the key stands four times in it and its rule.
    let copied_bytes = rules.len().saturating_mul(labels.memory_bytes() + 4 * key.bytes.len());
    if copied_bytes > UNCHECKED_BYTES && copied_bytes > call.room_bytes() {
        return Err(Failure::OOM);
    }
    insert(call, key, series);
    for rule in rules {
        add_destination(call, key, &labels, &rule);
    }
    Ok(())
}

/// Does nothing if the destination's key is taken, or belongs to another hash slot.
fn add_destination(call: &mut Call<'_>, source: &Key<'_>, labels: &Labels, rule: &CompactionRule) {
    let Some(aggregator) = Aggregator::named(rule.aggregator.as_bytes()) else { return };
    let texts = [rule.aggregator.to_ascii_uppercase(), rule.bucket_ms.to_string(), rule.align_ms.to_string()];
    let name =
        [source.bytes, b"_", texts[..if rule.align_ms > 0 { 3 } else { 2 }].join("_").as_bytes()].concat();
    let (key, [upper, duration, align]) = (call.key_named(&name), texts.each_ref().map(String::as_bytes));
    if call.is_in_cluster() && key.slot != source.slot || !is_vacant(call, &key) {
        return;
    }
    let labels = Labels::new(labels.iter().chain([(&b"aggregation"[..], upper), (b"time_bucket", duration)]));
    call.create(&key, destination(&name, labels, rule, &call.config().modules));
    call.changed_quietly(&key);
    propagate_value(call, &key);
    let grid = Grid { duration_ms: rule.bucket_ms, align_ms: rule.align_ms };
    links::link(call, source, Rule::new(&name, aggregator, grid));
    call.propagate(&[b"TS.CREATERULE", source.bytes, &name, b"AGGREGATION", upper, duration, align]);
}

fn destination(name: &[u8], labels: Labels, rule: &CompactionRule, parameters: &ModuleSettings) -> Series {
    let (retention_ms, chunk_bytes) = (rule.retention_ms, parameters.ts_chunk_size_bytes);
    let settings = Settings { retention_ms, chunk_bytes, policy: None, ignore_ms: 0, ignore_difference: 0.0 };
    Series::new(name, settings, labels, parameters.ts_encoding == "compressed")
}

/// TS.CREATE cannot make a series without a duplicate policy.
fn propagate_value(call: &mut Call<'_>, key: &Key<'_>) {
    if call.has_followers()
        && let Some(entry) = call.db().get(key)
    {
        let payload = dump::payload(entry.value(), dump::VERSION_MIN, true);
        call.propagate(&[b"RESTORE", key.bytes, b"0", &payload]);
    }
}
