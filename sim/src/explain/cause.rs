//! The step that has broken a rule, the steps before it, and the faults near it.

use std::time::Duration;

use super::witness::{Witness, readable, shortened};
use crate::environment::NodeId;
use crate::events::{Event, Fault, FaultKind, Finding, KeyChange, Record, Role, Source, Step, What, seconds};

/// A fault that has ended longer before the first step that matters is not listed.
const NEAR: Duration = Duration::from_secs(3);
/// Most faults that are listed.
const FAULTS_MAX: usize = 4;
/// The text of a cause if nothing is known but what the check has seen.
const FAILS: &str = "fails the check";

/// The event that has broken a promise.
#[derive(Debug)]
pub(super) struct Cause {
    pub at: Duration,
    pub node: NodeId,
    /// What the node does, such as `votes in epoch 3`.
    pub text: String,
    /// The steps around it, in the order of time.
    pub steps: Vec<Line>,
    /// The index of the followed key that shows a lost write.
    pub followed: Option<usize>,
}

/// One step of a machine, in words.
#[derive(Debug)]
pub(super) struct Line {
    pub at: Duration,
    pub node: NodeId,
    pub text: String,
}

impl Line {
    pub fn of(record: &Record, event: &Event) -> Line {
        Line { at: event.at, node: event.node, text: record.describe(&event.what) }
    }
}

impl Cause {
    /// Empty if it would only repeat the sentence about the witness.
    pub fn sentence(&self, record: &Record, witness: &str) -> String {
        if self.text == FAILS || witness.contains(&self.text) {
            return String::new();
        }
        format!("At {} {} {}.", seconds(self.at), record.name(self.node), self.text)
    }

    pub fn new(event: &Event, text: String, steps: Vec<Line>) -> Cause {
        Cause { at: event.at, node: event.node, text, steps, followed: None }
    }
}

/// The cause of a finding that is about no lost write and no difference of data.
pub(super) fn of_rule(record: &Record, finding: &Finding, witness: &Witness) -> Cause {
    let (past, steps) = (witness.past(record), steps_before(record, finding, witness));
    let of_witness = || past.iter().rev().filter(|event| event.node == witness.nodes[0]);
    let error = of_witness()
        .take_while(|event| event.what != What::Started)
        .find(|event| matches!(event.what, What::Error(_)));
    let named =
        finding.rule.step.and_then(|step| of_witness().find(|event| is_step(record, past, event, step)));
    if let Some(event) = error.or(named).filter(|_| finding.step.is_none()) {
        return Cause::new(
            event,
            format!("{}{}", action(record, past, event), after_end(record, event)),
            steps,
        );
    }
    let text = match finding.step.as_ref().filter(|step| !repeats_verdict(step, finding)) {
        Some(step) => shortened(&readable(step, record)),
        None => format!("{FAILS}{}", last_word(record, witness)),
    };
    Cause { at: witness.at, node: witness.nodes[0], text, steps, followed: None }
}

/// A step such as `breaks the rule: ...` only puts some words before a part of the verdict.
fn repeats_verdict(step: &str, finding: &Finding) -> bool {
    let detail = step.split_once(": ").map_or(step, |(_, detail)| detail);
    finding.text.lines().next().zip(detail.lines().next()).is_some_and(|(seen, detail)| seen.contains(detail))
}

/// If the check has waited for something: the last line that the first witness has logged meanwhile.
fn last_word(record: &Record, witness: &Witness) -> String {
    let meanwhile = witness.past(record).iter().rev().take_while(|event| event.at > witness.since);
    let last = meanwhile
        .filter(|event| event.node == witness.nodes[0])
        .find(|event| matches!(event.what, What::Log(_)));
    last.map(|event| {
        format!(". Its last log line, at {}: {}", seconds(event.at), record.describe(&event.what))
    })
    .unwrap_or_default()
}

fn is_step(record: &Record, past: &[Event], event: &Event, step: Step) -> bool {
    match (step, &event.what) {
        (Step::Start, What::Started | What::Key(KeyChange { source: Source::Start, .. }))
        | (Step::End, What::Exited)
        | (Step::Resync, What::Resync { .. })
        | (Step::Stream, What::Stream { .. })
        | (Step::Epoch, What::Epoch { .. })
        | (Step::Vote, What::Vote { .. }) => true,
        (Step::End, What::FaultBegins(index)) => ends_process(&record.faults[*index]),
        (Step::Promotion, What::Role(Role::Primary)) => is_promotion(past, event),
        (Step::Demotion, What::Role(Role::Replica { .. })) => {
            role_before(past, event) == Some(&Role::Primary)
        }
        _ => false,
    }
}

/// What a machine does in an event.
fn action(record: &Record, past: &[Event], event: &Event) -> String {
    match &event.what {
        What::Role(Role::Primary) if is_promotion(past, event) => "is promoted".into(),
        What::Role(Role::Replica { primary, .. }) => format!("becomes a replica of {}", record.host(primary)),
        What::FaultBegins(index) => format!("meets {}", record.describe_fault(&record.faults[*index])),
        other => record.describe(other).trim_end_matches('.').to_owned(),
    }
}

/// The role that the event's machine had before it, also in an earlier process.
pub(super) fn role_before<'a>(past: &'a [Event], event: &Event) -> Option<&'a Role> {
    let earlier = past[..past.partition_point(|other| other.at < event.at)].iter().rev();
    earlier.filter(|other| other.node == event.node).find_map(|other| match &other.what {
        What::Role(role) => Some(role),
        _ => None,
    })
}

pub(super) fn is_promotion(past: &[Event], event: &Event) -> bool {
    event.what == What::Role(Role::Primary) && matches!(role_before(past, event), Some(Role::Replica { .. }))
}

pub(super) fn ends_process(fault: &Fault) -> bool {
    matches!(fault.kind, FaultKind::Kill | FaultKind::PowerLoss)
}

/// For an event of a start: how the last process that served has ended.
pub(super) fn after_end(record: &Record, event: &Event) -> String {
    if !matches!(
        event.what,
        What::Started | What::Error(_) | What::Key(KeyChange { source: Source::Start, .. })
    ) {
        return String::new();
    }
    let earlier = record.events.iter().rev().filter(|other| other.at < event.at && other.node == event.node);
    let end =
        earlier.take_while(|other| !matches!(other.what, What::Role(_))).filter_map(|other| {
            match other.what {
                What::FaultBegins(index) if ends_process(&record.faults[index]) => {
                    Some((other.at, record.faults[index].kind.name()))
                }
                What::Exited => Some((other.at, "exit")),
                _ => None,
            }
        });
    end.last().map(|(at, how)| format!(". That follows the {how} at {}", seconds(at))).unwrap_or_default()
}

/// The last steps of the witnesses, and the changes of their keys on all servers. Without keys, log lines fill in.
fn steps_before(record: &Record, finding: &Finding, witness: &Witness) -> Vec<Line> {
    let has_keys = witness
        .past(record)
        .iter()
        .any(|event| matches!(&event.what, What::Key(change) if change.print != 0));
    let is_shown = |event: &&Event| match &event.what {
        What::Key(change) => {
            change.print != 0 || change.source != Source::Start || finding.rule.step == Some(Step::Start)
        }
        What::Started | What::Exited | What::Error(_) => true,
        What::FaultBegins(index) => ends_process(&record.faults[*index]),
        What::FaultEnds(_) | What::Counted(_) | What::Met(_) => false,
        What::Log(_) => {
            !has_keys && (event.at > witness.since || finding.step.is_some() && event.at + NEAR > witness.at)
        }
        _ => true,
    };
    let of_witnesses = witness
        .past(record)
        .iter()
        .filter(|event| witness.nodes.contains(&event.node) || matches!(event.what, What::Key(_)));
    of_witnesses.filter(is_shown).map(|event| Line::of(record, event)).collect()
}

/// Whether a fault strikes a machine, or one of its links.
pub(super) fn strikes(fault: &Fault, node: NodeId) -> bool {
    fault.nodes.is_empty() || fault.nodes.contains(&node) || fault.links.iter().any(|link| link.0 == node)
}

/// The sentence about the faults that have struck the witnesses around the cause.
pub(super) fn faults(record: &Record, witness: &Witness, cause: &Cause) -> String {
    let from = witness.since.min(cause.at).saturating_sub(NEAR);
    let is_near = |fault: &&Fault| fault.from <= cause.at && fault.until.is_none_or(|until| until >= from);
    let is_lasting_drift = |fault: &Fault| fault.kind == FaultKind::ClockDrift && fault.from < from;
    let is_here =
        |fault: &&Fault| witness.nodes.iter().any(|node| strikes(fault, *node)) && !is_lasting_drift(fault);
    let near: Vec<&Fault> = record.faults.iter().filter(is_near).filter(is_here).collect();
    let describe = |fault: &&Fault| format!("{} at {}", record.describe_fault(fault), seconds(fault.from));
    let listed: Vec<String> = near[near.len().saturating_sub(FAULTS_MAX)..].iter().map(describe).collect();
    match record.faults.iter().filter(|fault| fault.from <= cause.at).count() {
        0 => "No fault had struck until then.".into(),
        all if near.is_empty() => {
            format!("Of {all} until then, none had struck these nodes in the {NEAR:?} before.")
        }
        all => format!("Of {all} until then, the last on these nodes: {}.", listed.join("; ")),
    }
}
