//! Checks each transaction by itself: whether its reads agree with what it has read and appended before. Also
//! finds lost updates, where two transactions appended to the same version that both had read.

use super::anomaly::{Findings, Kind};
use super::explain;
use super::log::{Done, Key, Log};
use super::versions::acknowledged;
use std::collections::HashMap;
use std::collections::hash_map::{DefaultHasher, Entry};
use std::hash::BuildHasherDefault;

/// What a transaction knows about a list.
#[derive(Default)]
struct Known<'a> {
    /// The transaction.
    by: Option<u32>,
    read: Option<&'a [i64]>,
    /// What it has appended since.
    own: Vec<i64>,
}

/// For a list and a length: a transaction that read this version and then appended to it, with what it read.
type Updates<'a> = HashMap<(Key, usize), (u32, &'a [i64]), BuildHasherDefault<DefaultHasher>>;

/// Notes all reads that contradict their own transaction, and all lost updates.
pub(super) fn check(log: &Log, findings: &mut Findings) {
    let mut known: Vec<Known> = (0..log.key_count()).map(|_| Known::default()).collect();
    let mut updates = Updates::default();
    for (by, transaction) in acknowledged(log) {
        let weight = |list: &[i64]| list.len() + transaction.ops.len();
        for done in transaction.done() {
            let (Done::Appended(key, _) | Done::Found(key, _)) = done;
            let known = &mut known[key.index()];
            known.begin(by);
            match (done, known.read) {
                (Done::Found(_, list), _) => {
                    if !known.agrees(list) {
                        findings.note(Kind::Internal, weight(list), || {
                            let reason = explain::internal(log, key, by, known.read, &known.own, list);
                            explain::example(log, &[by], &[key], &[reason])
                        });
                    }
                    known.learn(list);
                }
                (Done::Appended(_, element), read) => {
                    known.own.push(element);
                    let Some(read) = read else { continue };
                    if read.contains(&element) {
                        findings.note(Kind::FutureRead, weight(read), || {
                            let reason = explain::future(log, key, by, element);
                            explain::example(log, &[by], &[key], &[reason])
                        });
                    }
                    if known.own.len() == 1 {
                        update(log, &mut updates, key, by, read, findings);
                    }
                }
            }
        }
    }
}

impl<'a> Known<'a> {
    /// Clears what another transaction knew.
    fn begin(&mut self, by: u32) {
        if self.by != Some(by) {
            self.by = Some(by);
            self.read = None;
            self.own.clear();
        }
    }

    fn agrees(&self, list: &[i64]) -> bool {
        let read = self.read.unwrap_or_default();
        let length = read.len() + self.own.len();
        list.ends_with(&self.own) && list.starts_with(read) && (self.read.is_none() || list.len() == length)
    }

    fn learn(&mut self, list: &'a [i64]) {
        self.read = Some(list);
        self.own.clear();
    }
}

/// Notes that a transaction appends to a version that it has read.
fn update<'a>(
    log: &Log,
    updates: &mut Updates<'a>,
    key: Key,
    by: u32,
    read: &'a [i64],
    findings: &mut Findings,
) {
    match updates.entry((key, read.len())) {
        Entry::Vacant(first) => drop(first.insert((by, read))),
        Entry::Occupied(first) if first.get().1 == read && first.get().0 != by => {
            let other = first.get().0;
            findings.note(Kind::LostUpdate, read.len(), || {
                let reason = explain::lost_update(log, key, [other, by], read);
                explain::example(log, &[other, by], &[key], &[reason])
            });
        }
        Entry::Occupied(_) => {}
    }
}
