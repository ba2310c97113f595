//! Where a lost write was at each step, and what has removed it.

use std::collections::BTreeSet;

use super::cause::{Cause, Line, after_end, ends_process, is_promotion, role_before};
use super::witness::Witness;
use crate::environment::NodeId;
use crate::events::{Event, Finding, KeyChange, Record, Role, Source, What, quoted, seconds};

/// The way of one part of a write through the servers.
struct Trail<'a> {
    record: &'a Record,
    past: &'a [Event],
    index: usize,
    /// The servers that have the write, and all that ever had it.
    holders: BTreeSet<NodeId>,
    reached: BTreeSet<NodeId>,
    steps: Vec<Line>,
    /// The first event since a primary last got the write that left a primary without it.
    decisive: Option<&'a Event>,
    /// The first event that took it from a server.
    removal: Option<&'a Event>,
}

/// The cause of a lost write. `None` if the finding is about none.
pub(super) fn cause(record: &Record, finding: &Finding, witness: &Witness) -> Option<Cause> {
    let parts = finding
        .lost
        .iter()
        .take(super::FOLLOWED_MAX)
        .enumerate()
        .filter(|(_, (_, element))| element.is_some());
    let trails = parts.map(|(index, _)| Trail::follow(record, witness, index));
    let trail = trails
        .min_by_key(|trail| (trail.removal.is_none(), !trail.holders.is_empty(), trail.decisive.is_none()));
    match trail {
        Some(trail) if trail.decisive.or(trail.removal).is_some() => Some(trail.cause(finding, witness)),
        _ if finding.lost.is_empty() => None,
        trail => replacement(record, witness).or_else(|| Some(trail?.cause(finding, witness))),
    }
}

/// An increment, a deletion, or a value that was overwritten at once leaves nothing to follow. It is lost when its
/// server next replaces all data.
fn replacement(record: &Record, witness: &Witness) -> Option<Cause> {
    let changes = || {
        witness
            .past(record)
            .iter()
            .filter(|event| witness.nodes.contains(&event.node) && matches!(event.what, What::Key(_)))
    };
    let replaces = |event: &&Event| {
        matches!(event.what, What::Key(KeyChange { source: Source::Start | Source::FullResync, .. }))
    };
    let event =
        changes().filter(|event| event.at > witness.since && witness.since < witness.at).find(replaces)?;
    let steps = changes().filter(|other| other.at <= event.at).map(|other| Line::of(record, other)).collect();
    let how = if matches!(event.what, What::Key(KeyChange { source: Source::Start, .. })) {
        "starts"
    } else {
        "ends a full resync"
    };
    Some(Cause::new(
        event,
        format!("{how} without the write, or a part of it{}", after_end(record, event)),
        steps,
    ))
}

fn change_of(event: &Event, index: usize) -> Option<&KeyChange> {
    match &event.what {
        What::Key(change) if change.index == index => Some(change),
        _ => None,
    }
}

impl<'a> Trail<'a> {
    fn follow(record: &'a Record, witness: &Witness, index: usize) -> Trail<'a> {
        let (past, (holders, reached, steps)) = (witness.past(record), Default::default());
        let mut trail = Trail { record, past, index, holders, reached, steps, decisive: None, removal: None };
        past.iter().for_each(|event| trail.on_event(event));
        trail
    }

    fn on_event(&mut self, event: &'a Event) {
        let is_holder = self.holders.contains(&event.node);
        match (&event.what, change_of(event, self.index)) {
            (_, Some(change)) if change.has_write && !is_holder => self.on_gain(event, change),
            (_, Some(change)) if !change.has_write && is_holder => self.on_removal(event, change),
            (What::Role(Role::Primary), _) if self.takes_over(event) => self.on_promotion(event, is_holder),
            (What::FaultBegins(index), _)
                if is_holder && ends_process(&self.record.faults[*index]) && self.decisive.is_none() =>
            {
                self.steps.push(Line::of(self.record, event));
            }
            _ => {}
        }
    }

    fn on_gain(&mut self, event: &Event, change: &KeyChange) {
        self.holders.insert(event.node);
        self.reached.insert(event.node);
        if role_before(self.past, event) == Some(&Role::Primary) && self.steps.last().is_some() {
            self.decisive = None;
        }
        self.step(event, format!("gets the write in {} {}", quoted(&change.key), change.source.describe()));
    }

    fn on_removal(&mut self, event: &'a Event, change: &KeyChange) {
        self.holders.remove(&event.node);
        self.removal.get_or_insert(event);
        // A later write of a client may overwrite this one, and be lost with it.
        let moves = |name: &&str| ["migrate", "del", "unlink"].contains(name) || name.starts_with("flush");
        let is_overwritten = matches!(&change.source, Source::Commands(names) if !names.is_empty() && !names.iter().any(moves));
        if !is_overwritten
            && change.source != Source::FullResync
            && role_before(self.past, event) == Some(&Role::Primary)
        {
            self.decisive.get_or_insert(event);
        }
        self.step(
            event,
            format!("loses the write {}: the key holds {}", change.source.describe(), change.value),
        );
    }

    /// Whether this event promotes a replica of a server that has had the write.
    fn takes_over(&self, event: &Event) -> bool {
        let Some(Role::Replica { primary, .. }) = role_before(self.past, event) else { return false };
        let primary = self.record.node(self.record.host(primary));
        is_promotion(self.past, event) && primary.is_some_and(|primary| self.reached.contains(&primary))
    }

    fn on_promotion(&mut self, event: &'a Event, has_write: bool) {
        self.decisive = if has_write { None } else { self.decisive.or(Some(event)) };
        self.step(event, format!("is promoted {} the write", if has_write { "with" } else { "without" }));
    }

    fn step(&mut self, event: &Event, text: String) {
        self.steps.push(Line { at: event.at, node: event.node, text });
    }

    fn cause(mut self, finding: &Finding, witness: &Witness) -> Cause {
        let Some(event) = self.decisive.or(self.removal) else {
            return self.without_removal(finding, witness);
        };
        let text = match change_of(event, self.index) {
            None => {
                format!("is promoted without the write, which had reached {}", self.reached_before(event))
            }
            Some(KeyChange { source: Source::Start, .. }) => {
                format!("starts without the write{}{}", after_end(self.record, event), self.stored(event))
            }
            Some(change) => format!("loses the write {}{}", change.source.describe(), self.stored(event)),
        };
        // The first steps and those around the cause say most.
        self.steps.truncate(self.steps.partition_point(|step| step.at <= event.at) + 1);
        self.steps.drain(
            self.steps.len().min(2)
                ..self.steps.len().saturating_sub(super::STEPS_MAX - 2).max(self.steps.len().min(2)),
        );
        Cause { followed: Some(self.index), ..Cause::new(event, text, self.steps) }
    }

    fn gains(&self) -> impl Iterator<Item = &Event> {
        self.past.iter().filter(|event| change_of(event, self.index).is_some_and(|change| change.has_write))
    }

    fn reached_before(&self, event: &Event) -> String {
        let nodes = self.gains().filter(|gain| gain.at < event.at).map(|gain| gain.node);
        self.record.names(&super::witness::distinct(nodes))
    }

    fn stored(&self, event: &Event) -> String {
        let first = self.gains().find(|gain| gain.node == event.node);
        first.map(|gain| format!(". It had the write since {}", seconds(gain.at))).unwrap_or_default()
    }

    /// The write was never stored, or it is where clients do not look for it.
    fn without_removal(self, finding: &Finding, witness: &Witness) -> Cause {
        let (key, element) = &finding.lost[self.index];
        let (key, element) = (quoted(key), quoted(element.as_deref().unwrap_or_default()));
        let (at, node, text) = match self.steps.first() {
            None => (
                witness.since,
                witness.nodes[0],
                format!("lacks the write: no server was seen to hold {element} in {key}"),
            ),
            Some(gain) => (
                gain.at,
                gain.node,
                format!("stores {element} in {key}, and the data that clients read in the end lack it"),
            ),
        };
        Cause { at, node, text, steps: self.steps, followed: Some(self.index) }
    }
}
