//! The five sentences that explain the largest loss of a run, or its broken promise.

use std::time::Duration;

use seawall_report::markup::counted;
use seawall_report::page::Story;
use seawall_report::results::Failure;

use super::tables;
use crate::deployment::{Change, Role};
use crate::run::Outcomes;
use crate::verdict::{Promise, Verdict};
use crate::workload::account::{Loss, Place};

/// Most changes of roles that are listed.
const STEPS_MAX: usize = 5;

/// What there is to explain in a run. `None` if it has lost nothing, and broken no promise.
pub fn explain(promise: &Promise, outcomes: &Outcomes, verdict: &Verdict) -> Option<Failure> {
    let largest = outcomes.account.losses.iter().max_by_key(|(_, loss)| loss.count);
    let story = match (largest, verdict) {
        (Some((place, loss)), _) => of_loss(outcomes, place, loss),
        (None, Verdict::Broken(why)) => of_proof(outcomes, why.first()?),
        (None, _) => return None,
    };
    Some(Failure {
        promise: Some(promise.id.to_owned()).filter(|id| id.starts_with('P')),
        check: if largest.is_some() { "loss" } else { "consistency" }.into(),
        nodes: largest.iter().map(|(place, _)| name(place.node)).collect(),
        time: largest.map(|(_, loss)| (loss.first, loss.last)),
        story: Story { promise: format!("{}: {}.", promise.id, promise.text), ..story },
        ..Failure::default()
    })
}

fn of_loss(outcomes: &Outcomes, place: &Place, loss: &Loss) -> Story {
    let (node, writes) = (name(place.node), counted(loss.count, "write"));
    let cause =
        removal(outcomes, place, loss).map(|change| format!("At {} {}. ", time(change.at), describe(change)));
    let changes =
        outcomes.record.roles.iter().filter(|change| change.at >= loss.first && is_new(outcomes, change));
    let acknowledged = format!("{}  {node} acknowledges the first of them", time(loss.first));
    let steps = changes.take(STEPS_MAX).map(|change| format!("{}  {}", time(change.at), describe(change)));
    Story {
        promise: String::new(),
        witness: format!(
            "Lost: {writes} that {node} acknowledged from {} to {}.",
            time(loss.first),
            time(loss.last)
        ),
        steps: [acknowledged].into_iter().chain(steps).collect(),
        cause: format!("{}The writes {}.", cause.unwrap_or_default(), tables::why(place.cause)),
        faults: faults(outcomes, loss.first),
    }
}

fn of_proof(outcomes: &Outcomes, proof: &str) -> Story {
    Story {
        witness: proof.lines().next().unwrap_or_default().to_owned(),
        cause: "No acknowledged write is missing at the end. The proof names the operations that conflict."
            .into(),
        faults: format!("{} struck in this run.", counted(outcomes.record.faults.len() as u64, "fault")),
        ..Story::default()
    }
}

/// The change that has removed the writes: their node became a replica, or came back as the primary without them.
fn removal<'a>(outcomes: &'a Outcomes, place: &Place, loss: &Loss) -> Option<&'a Change> {
    let mut changes = outcomes.record.roles.iter();
    changes.find(|change| change.node == place.node && change.at >= loss.last && change.role != Role::Silent)
}

/// Whether this is not the role in which the node was first seen.
fn is_new(outcomes: &Outcomes, change: &Change) -> bool {
    outcomes.record.roles.iter().any(|other| other.node == change.node && other.at < change.at)
}

/// The faults that were in force when the first lost write was acknowledged, or else the next one.
fn faults(outcomes: &Outcomes, at: Duration) -> String {
    let struck = || outcomes.record.faults.iter().filter(|fault| fault.effect.is_ok() && fault.until >= at);
    let mut near: Vec<_> = struck().filter(|fault| fault.from <= at).collect();
    near.extend(struck().min_by_key(|fault| fault.from).filter(|_| near.is_empty()));
    let near =
        near.iter().map(|fault| format!("{} from {} to {}", fault.name, time(fault.from), time(fault.until)));
    Some(near.collect::<Vec<_>>().join("; "))
        .filter(|all| !all.is_empty())
        .unwrap_or("None from then on".into())
        + "."
}

fn describe(change: &Change) -> String {
    let role = match change.role {
        Role::Primary => "answers as a primary".into(),
        Role::Replica(Some(of)) => format!("is a replica of {}", name(of)),
        Role::Replica(None) => "is a replica".into(),
        Role::Silent => "stops answering".into(),
    };
    format!("{} {role}", name(change.node))
}

fn name(node: usize) -> String {
    format!("n{}", node + 1)
}

fn time(at: Duration) -> String {
    format!("{:.1} s", at.as_secs_f64())
}
