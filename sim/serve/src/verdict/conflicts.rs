//! Finds the concurrent writes in active-active regions that a program may not expect: one element that two regions have
//! handed out, and whole values of which only one stays.
//!
//! Two writes are *concurrent* if neither region had the other's write when it made its own. Regions accept both, and
//! merge them later. That is no fault of the servers, but it can run a job twice or lose an update. Operations are
//! named by their places in the log.

use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use seawall_engine::command::Group;
use seawall_report::markup::counted;

use super::change::{Change, Effect};
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::needs::Needs;
use super::{duplicates, lost};

/// Commands that take an element from one list and keep it in another. Two regions can hand out the same element by
/// them too.
const MOVING: [&str; 4] = ["lmove", "blmove", "rpoplpush", "brpoplpush"];
const EQUAL_ELEMENTS: &str = "The program may have added two equal elements.";
const LAST_WINS: &str = "That is harmless if neither value was computed from an earlier one.";

/// Two operations of which neither has seen the other. The first was sent earlier.
type Pair = [usize; 2];

/// The findings about concurrent writes. There are none without regions.
pub(super) fn find(evidence: &Evidence<'_>, needs: &Needs) -> Vec<Finding> {
    if evidence.log.versions.is_none() {
        return Vec::new();
    }
    let written = written_words(evidence);
    // Two equal replies are certainly one element only if the program has written that word just once.
    let is_unique = |pair: &Pair| replied(evidence, pair[0]).iter().any(|word| written.get(word) == Some(&1));
    let (certain, doubtful): (Vec<_>, Vec<_>) = taken_twice(evidence).into_iter().partition(is_unique);
    let all = [
        describe_taken(evidence, needs, &certain),
        describe_taken(evidence, needs, &doubtful).unless(Some(EQUAL_ELEMENTS)),
        describe_overwritten(evidence, needs, &overwritten(evidence)).unless(Some(LAST_WINS)),
    ];
    all.into_iter().filter(|finding| finding.count > 0).collect()
}

/// The changes of the requests that have succeeded, and that the healed deployment has.
fn changes<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = (usize, &'a Change)> {
    let kept = evidence.all().filter(|(id, it)| it.has_succeeded() && evidence.has_survived(*id));
    kept.flat_map(|(id, operation)| operation.changes.iter().map(move |change| (id, change)))
}

/// Whether the data of neither write contained the other.
fn are_concurrent(evidence: &Evidence<'_>, pair: &Pair) -> bool {
    let [one, other] = pair.map(|id| evidence.operation(id).serial);
    !evidence.contains(one, other) && !evidence.contains(other, one)
}

/// The concurrent pops from one key that have got the same reply. Each is compared with the last such pop.
fn taken_twice(evidence: &Evidence<'_>) -> Vec<Pair> {
    let (mut last, mut pairs) = (BTreeMap::new(), Vec::new());
    for (id, pop) in
        changes(evidence).filter(|(_, it)| it.effect == Effect::Takes || MOVING.contains(&it.name))
    {
        if let Some(earlier) = last.insert((pop.db, &pop.key, replied(evidence, id)), id)
            && are_concurrent(evidence, &[earlier, id])
        {
            pairs.push([earlier, id]);
        }
    }
    // A command with several keys, such as LMOVE, has a change for each, and must count once.
    pairs.dedup();
    pairs
}

/// The concurrent writes that have replaced the same value. Each is compared with the last such write to its key.
fn overwritten(evidence: &Evidence<'_>) -> Vec<Pair> {
    let (mut last, mut pairs) = (BTreeMap::new(), Vec::new());
    for (id, change) in changes(evidence).filter(|(_, it)| replaces_value(it)) {
        let Some((earlier, other)) = last.insert((change.db, &change.key), (id, change)) else {
            continue;
        };
        // Of two equal SETs it does not matter which stays. Of two equal APPENDs one is missing.
        let has_lost_one = other.arguments != change.arguments || change.adds();
        // Single bits merge with each other, but not with a whole value.
        let are_merged = other.is_bitwise && change.is_bitwise;
        if has_lost_one && !are_merged && are_concurrent(evidence, &[earlier, id]) {
            pairs.push([earlier, id]);
        }
    }
    pairs
}

/// Whether regions treat a change as a new whole value, of which only the later one stays. Increments add up instead,
/// and grants of locks have a finding of their own.
fn replaces_value(change: &Change) -> bool {
    let is_whole = matches!(change.group, Group::String | Group::Bitmap) || change.name.starts_with("json.");
    let is_merged = ["incr", "decr", "getex"].iter().any(|start| change.name.starts_with(start));
    is_whole && change.exists && !is_merged && !matches!(change.effect, Effect::Grants(_))
}

/// The strings in the reply to an operation.
fn replied<'a>(evidence: &Evidence<'a>, id: usize) -> Vec<&'a [u8]> {
    fn strings(value: &Value) -> Vec<&[u8]> {
        value
            .as_bytes()
            .into_iter()
            .chain(value.as_values().into_iter().flatten().flat_map(strings))
            .collect()
    }
    evidence.operation(id).reply().map(strings).unwrap_or_default()
}

/// How often each word stands in the requests that have created or changed a key without removing from it.
fn written_words<'a>(evidence: &Evidence<'a>) -> BTreeMap<&'a [u8], usize> {
    let adds = |change: &Change| change.exists && !change.name.ends_with("rem");
    let (mut counts, writes) =
        (BTreeMap::new(), evidence.all().filter(|(_, it)| it.changes.iter().any(adds)));
    for word in writes.flat_map(|(_, it)| &it.commands).flat_map(|words| words.iter().skip(2)) {
        *counts.entry(&word[..]).or_default() += 1;
    }
    counts
}

/// The finding for elements that two regions have handed out. Its count is 0 without any.
fn describe_taken(evidence: &Evidence<'_>, needs: &Needs, pairs: &[Pair]) -> Finding {
    let summary = format!("{} took what another region took too", counted(pairs.len() as u64, "request"));
    let finding = Finding::new(Kind::Duplicate, pairs.len(), summary, evidence, pairs.as_flattened())
        .because(
            "Each region removed the element before it had heard of the other.",
            "Take from a queue in one region only, or make its jobs safe to repeat.",
        );
    duplicates::with_needs(finding, evidence, needs, pairs.as_flattened())
}

/// The finding for values that two regions have replaced concurrently. Its count is 0 without any.
fn describe_overwritten(evidence: &Evidence<'_>, needs: &Needs, pairs: &[Pair]) -> Finding {
    let summary = format!("{} met a concurrent one of another region", counted(pairs.len() as u64, "write"));
    let finding = Finding::new(Kind::Lost, pairs.len(), summary, evidence, pairs.as_flattened()).because(
        "Both regions replaced the whole value, and only the later one stays.",
        "Use a counter, or the fields and members of a collection, since those merge.",
    );
    lost::with_needs(finding, evidence, needs, pairs.as_flattened())
}
