//! Compares a server with a scratch engine that has loaded its keys. That shows wrong counts and indexes which no client
//! has asked for, and memory that follows a value's history.

use seawall_data::keyspace::{Database, hash_slot};
use seawall_engine::Engine;

use crate::bare_engine::{BareEngine, apart, restoring};
use crate::deployment::{Deployment, Number};
use crate::events::{Finding, Rule};
use crate::probe::decline;
use crate::workload::wild::recount::{self, each_entry};

const AS_LOADED: Rule = Rule::new(
    "as-loaded",
    "A server counts and indexes its keys as a scratch engine does that has just got them.",
);
const MEMORY_RETURNS: Rule = Rule::new(
    "memory-returns",
    "The keys of a run take at most twice the memory of the same keys in a scratch engine.",
)
.of("P17");

/// A few values may have grown a moment ago, or keep a form that suits large ones.
const SPARE_BYTES: usize = 96 << 10;

/// It does not judge a server that is down, or in the middle of loading or removing keys.
pub(crate) fn check_data(deployment: &Deployment, node: Number) -> Option<Finding> {
    let check = |engine: &Engine| {
        let is_changing = engine.persistence.loading().is_some() || engine.has_garbage();
        (!is_changing).then(|| apart(|| recount::check(engine).or_else(|| compare(engine))))?
    };
    Some(deployment.inspect(node, check)??.servers([node]))
}

fn compare(engine: &Engine) -> Option<Finding> {
    let mut scratch = BareEngine::with(crate::loadable::config_for_logs());
    let mut databases = engine.keyspace.databases.iter().enumerate().filter(|(_, it)| !it.is_empty());
    databases.find_map(|(db, database)| {
        load(&mut scratch, engine, database).or_else(|| {
            decline(AS_LOADED.name, "a key cannot be copied");
            None
        })?;
        let loaded = &scratch.engine.keyspace.databases[0];
        check_counts(db, database, loaded).or_else(|| check_memory(db, database, loaded))
    })
}

fn load(scratch: &mut BareEngine, engine: &Engine, database: &Database) -> Option<()> {
    let mut is_whole = true;
    scratch.engine.keyspace.databases[0].clear();
    each_entry(database, |entry| {
        let request = database.with_value(entry, |entry| restoring(engine, entry));
        is_whole &= scratch.apply(request.request()).is_ok();
    });
    is_whole.then_some(())
}

fn check_counts(db: usize, database: &Database, loaded: &Database) -> Option<Finding> {
    let mut unindexed = 0;
    each_entry(database, |entry| {
        let is_missing =
            entry.expiry().is_some() && !database.is_expiry_indexed(hash_slot(entry.key()), entry);
        unindexed += usize::from(is_missing);
    });
    let counts = [
        ("keys", database.len(), loaded.len()),
        ("keys with a TTL", database.volatile_len(), loaded.volatile_len()),
        ("hashes with a TTL in a field", database.timed_hashes(), loaded.timed_hashes()),
        (
            "keys in the index of expiries",
            database.volatile_len().saturating_sub(unindexed),
            loaded.volatile_len(),
        ),
    ];
    let (what, own, right) = counts.into_iter().find(|(_, own, right)| own != right)?;
    Some(
        AS_LOADED.broken(format!(
            "database {db} has {own} {what}, and a scratch engine with the same keys {right}"
        )),
    )
}

fn check_memory(db: usize, database: &Database, loaded: &Database) -> Option<Finding> {
    let [own, right] = [database, loaded].map(|database| {
        let mut bytes = 0;
        each_entry(database, |entry| bytes += entry.memory_bytes());
        bytes
    });
    let text = || {
        format!(
            "the keys of database {db} take {own} bytes of memory, more than twice the {right} of a scratch engine"
        )
    };
    (own > 2 * right + SPARE_BYTES).then(|| MEMORY_RETURNS.broken(text()))
}
