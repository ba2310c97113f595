//! Compares what a node keeps beside its keys with a scan of them: the index of labels, and the counted memory.

use std::collections::{BTreeMap, BTreeSet};

use seawall_data::keyspace::{Database, EntryRef, ObjectRef, Value};
use seawall_engine::Engine;

use crate::events::{Finding, Rule};

const INDEXED: Rule =
    Rule::new("indexed", "The index of labels has exactly the time series that a scan finds.");
const COUNTED: Rule =
    Rule::new("counted", "The counted memory of a database is that of its keys and tables.");
/// These are checked also if no key has them, since the index may have forgotten to drop one. All series have the first.
const TERMS: [&[u8]; 3] = [b"", b"site=a", b"site=b"];

/// The first thing that does not agree with the keys.
#[doc(hidden)]
pub fn check(engine: &Engine) -> Option<Finding> {
    let mut databases = engine.keyspace.databases.iter().enumerate();
    databases
        .find_map(|(db, database)| check_index(db, database).or_else(|| check_memory(db, database)))
        .or_else(|| check_search(engine))
}

fn check_search(engine: &Engine) -> Option<Finding> {
    let [counted, sum] = seawall_search::inspect::segment_bytes(engine);
    (sum != counted)
        .then(|| COUNTED.broken(format!("search counts {counted} bytes of segments, and has {sum}")))
}

/// The series of database 0 that have a label, given as `name=value`. With each: whether it has a TTL.
#[doc(hidden)]
pub fn labelled(engine: &Engine, label: &str) -> BTreeMap<Vec<u8>, bool> {
    let mut found = BTreeMap::new();
    each_entry(&engine.keyspace.databases[0], |entry| {
        if terms(entry).contains(label.as_bytes()) {
            found.insert(entry.key().to_vec(), entry.expiry().is_some());
        }
    });
    found
}

fn check_index(db: usize, database: &Database) -> Option<Finding> {
    let mut scanned = BTreeMap::from(TERMS.map(|term| (term.to_vec(), BTreeSet::new())));
    each_entry(database, |entry| {
        terms(entry)
            .into_iter()
            .for_each(|term| _ = scanned.entry(term).or_default().insert(entry.key().to_vec()));
    });
    scanned.iter().find_map(|(term, keys)| {
        let (mut indexed, count) = (BTreeSet::new(), database.count_with_term(term, usize::MAX));
        database.each_with_term(term, |entry| indexed.insert(entry.key().to_vec()));
        let (term, len) = (term.escape_ascii(), keys.len());
        let text = || {
            format!(
                "the index of database {db} names {count} keys for '{term}', and not those {len} that have it"
            )
        };
        (indexed != *keys || count != len).then(|| INDEXED.broken(text()))
    })
}

fn check_memory(db: usize, database: &Database) -> Option<Finding> {
    let ((tables, indexes), counted, mut keys) = (database.overhead_bytes(), database.memory_bytes(), 0);
    each_entry(database, |entry| keys += entry.memory_bytes());
    let sum = keys + tables + indexes + database.expiry_index_bytes();
    (sum != counted).then(|| COUNTED.broken(format!("database {db} counts {counted} bytes, and has {sum}")))
}

fn terms(entry: EntryRef<'_>) -> BTreeSet<Vec<u8>> {
    let mut terms = BTreeSet::new();
    if let Some(Value::Object(ObjectRef::Module(module))) = entry.plain_value() {
        module.terms(&mut |term| _ = terms.insert(term.to_vec()));
    }
    terms
}

#[doc(hidden)]
pub fn each_entry(database: &Database, mut each: impl FnMut(EntryRef<'_>)) {
    let mut cursor = database.scan(0, &mut each);
    while cursor != 0 {
        cursor = database.scan(cursor, &mut each);
    }
}
