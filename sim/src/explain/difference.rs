//! Which keys differ between two servers, and which step has made them differ.

use std::collections::BTreeSet;
use std::time::Duration;

use super::cause::{Cause, Line, role_before};
use super::witness::Witness;
use crate::environment::NodeId;
use crate::events::keys::{Content, Data, Mismatch};
use crate::events::{self, Event, Finding, KeyChange, Record, Request, Role, Source, What, quoted};

/// Most keys whose values are described.
const DESCRIBED_MAX: usize = 2;

/// A key whose value differs between two servers.
pub(super) struct Difference {
    pub key: Vec<u8>,
    /// The key with both values.
    text: String,
}

/// Runs the seed again, and compares copies of the data that the checker has compared by their fingerprints.
pub(super) fn find(outline: &Record, finding: &Finding, rerun: impl Fn()) -> Vec<Difference> {
    if let Some(mismatch) = outline.mismatch.as_ref().filter(|it| finding.text.contains(&it.text)) {
        return of_mismatch(mismatch, rerun);
    }
    let nodes: Vec<NodeId> = finding.nodes.iter().filter_map(|name| outline.node(name)).collect();
    let (Some(now), Some(then), &[one, ref others @ ..]) = (finding.at, finding.compared, &nodes[..]) else {
        return Vec::new();
    };
    // A server may differ from its own earlier data.
    let other = others.first().copied().unwrap_or(one);
    let record = events::record(Request::everything().copy(vec![(other, then), (one, now)]), rerun).1;
    match (record.copies.get(&(one, now)), record.copies.get(&(other, then))) {
        (Some(first), Some(second)) => {
            let second_name =
                format!("on {}{}", record.name(other), if one == other { " before" } else { "" });
            compare([first, second], [&format!("on {}", record.name(one)), &second_name])
        }
        _ => Vec::new(),
    }
}

fn of_mismatch(Mismatch { fingerprints, places, .. }: &Mismatch, rerun: impl Fn()) -> Vec<Difference> {
    let record = events::record(Request::outline().copy_by_fingerprint(fingerprints.to_vec()), rerun).1;
    match fingerprints.map(|it| record.copies_by_fingerprint.get(&it)) {
        [Some(first), Some(second)] => compare([first, second], [&places[0], &places[1]]),
        _ => Vec::new(),
    }
}

fn compare(data: [&Data; 2], names: [&str; 2]) -> Vec<Difference> {
    let places: BTreeSet<&(usize, Vec<u8>)> = data.iter().flat_map(|data| data.keys()).collect();
    let differs = |place: &&(usize, Vec<u8>)| {
        data[0].get(*place).map(|(print, _)| print) != data[1].get(*place).map(|(print, _)| print)
    };
    let describe = |place: &(usize, Vec<u8>)| {
        let values = data.map(|data| data.get(place).map(|(_, content)| content));
        let [one, other] =
            [0, 1].map(|side| format!("{} {}", value(values[side], values[1 - side]), names[side]));
        Difference {
            key: place.1.clone(),
            text: format!(
                "{} of database {} holds {one}, and {other}{}",
                quoted(&place.1),
                place.0,
                hidden_difference(values).unwrap_or_default()
            ),
        }
    };
    places.into_iter().filter(differs).map(describe).collect()
}

/// Where two values differ whose descriptions are equal.
fn hidden_difference([one, other]: [Option<&Content>; 2]) -> Option<String> {
    let (one, other) = one.zip(other).filter(|_| value(one, other) == value(other, one))?;
    let Some((item, ((_, one), (_, other)))) =
        one.items.iter().zip(&other.items).enumerate().find(|(_, (a, b))| a != b)
    else {
        return Some(" (equal items; their TTLs, consumer groups or other details differ)".into());
    };
    let byte = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    Some(format!(
        " (item {item} from byte {byte} on: {} and {})",
        quoted(&one[byte..]),
        quoted(&other[byte..])
    ))
}

/// A value, with its first item that the other value lacks.
fn value(own: Option<&Content>, other: Option<&Content>) -> String {
    let Some(own) = own else { return "nothing".into() };
    let others: BTreeSet<&(Vec<u8>, Vec<u8>)> = other.iter().flat_map(|other| &other.items).collect();
    match own.items.iter().find(|item| !others.contains(item)).filter(|_| other.is_some() && !own.is_string())
    {
        Some((label, item)) if label.is_empty() => format!("{own} (only here: {})", quoted(item)),
        Some((label, item)) => format!("{own} (only here: {} {})", quoted(label), quoted(item)),
        None => own.to_string(),
    }
}

/// The sentence about the differences. Empty if there are none.
pub(super) fn describe(differences: &[Difference]) -> String {
    let described: Vec<&str> =
        differences.iter().take(DESCRIBED_MAX).map(|difference| &*difference.text).collect();
    match differences.len().saturating_sub(DESCRIBED_MAX) {
        _ if described.is_empty() => String::new(),
        0 => format!(" {}.", described.join("; ")),
        more => format!(" {}; and {more} more.", described.join("; ")),
    }
}

/// The step that has made the first followed key differ: one that a replica has taken by itself, or else the last
/// change of that key.
pub(super) fn cause(record: &Record, witness: &Witness) -> Option<Cause> {
    let past = witness.past(record);
    let changes: Vec<(&Event, &KeyChange)> = past.iter().filter_map(first_key).collect();
    let is_replica = |event: &Event| matches!(role_before(past, event), Some(Role::Replica { .. }));
    let written: BTreeSet<u64> =
        changes.iter().filter(|(event, _)| !is_replica(event)).map(|(_, change)| change.print).collect();
    let is_own = |(event, change): &&(&Event, &KeyChange)| {
        is_replica(event)
            && (matches!(change.source, Source::Eviction | Source::Expiry)
                || !written.contains(&change.print))
    };
    let on = |node: NodeId| changes.iter().rev().filter(move |(event, _)| event.node == node);
    let own = witness
        .nodes
        .iter()
        .filter_map(|node| on(*node).take_while(is_own).last())
        .min_by_key(|(event, _)| event.at);
    let (at, node, text) = match own {
        Some((event, _)) => (
            event.at,
            event.node,
            format!("{}, which its primary has not done", record.describe(&event.what)),
        ),
        None => missed(record, witness, &changes)?,
    };
    let is_shown = |other: &&Event| first_key(other).is_some() || matches!(other.what, What::Resync { .. });
    let steps =
        past.iter().filter(|other| witness.nodes.contains(&other.node) && other.at <= at).filter(is_shown);
    Some(Cause {
        at,
        node,
        text,
        steps: steps.map(|other| Line::of(record, other)).collect(),
        followed: None,
    })
}

/// Both servers have values that a primary has had. So the one whose value is older has missed a change. A server
/// that differs from itself has made one that it has not passed on.
fn missed<'a>(
    record: &'a Record,
    witness: &Witness,
    changes: &[(&'a Event, &KeyChange)],
) -> Option<(Duration, NodeId, String)> {
    let last = |node: &NodeId| changes.iter().rfind(|(event, _)| event.node == *node);
    let age = |(_, change): &&(&Event, &KeyChange)| {
        changes.iter().position(|(_, other)| other.print == change.print)
    };
    let past = witness.past(record);
    let is_primary = |(event, _): &&(&Event, &KeyChange)| {
        past.iter()
            .rfind(|other| other.node == event.node && matches!(other.what, What::Role(_)))
            .is_some_and(|other| other.what == What::Role(Role::Primary))
    };
    let (behind, kept) =
        witness.nodes.iter().filter_map(last).min_by_key(|pair| (is_primary(pair), age(pair)))?;
    let Some((ahead, _)) = witness.nodes.iter().filter(|node| **node != behind.node).find_map(last) else {
        let text = format!("{}, which is not in its replication stream", record.describe(&behind.what));
        return Some((behind.at, behind.node, text));
    };
    let is_resync = |event: &&Event| event.node == behind.node && matches!(event.what, What::Resync { .. });
    let resync = past.iter().find(|event| event.at >= ahead.at && is_resync(event));
    let missed = format!(
        "misses that {} {}, and keeps {}",
        record.name(ahead.node),
        record.describe(&ahead.what),
        kept.value
    );
    Some(match resync {
        Some(resync) => (resync.at, behind.node, format!("{}, but {missed}", record.describe(&resync.what))),
        None => (ahead.at.max(behind.at), behind.node, missed),
    })
}

fn first_key(event: &Event) -> Option<(&Event, &KeyChange)> {
    match &event.what {
        What::Key(change) if change.index == 0 => Some((event, change)),
        _ => None,
    }
}
