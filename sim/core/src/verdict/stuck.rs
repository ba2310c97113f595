//! Finds processes that were never served again after a fault, and programs that have failed or have not ended.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_engine::command::Flag;

use super::Exit;
use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::log::Operation;
use crate::request;

/// A process has this long to come back, once the deployment is healthy.
const GRACE_PERIOD: Duration = Duration::from_secs(3);
/// Errors which say that the request has gone to the wrong server, or at the wrong time.
const UNAVAILABLE: [&str; 9] = [
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "MOVED",
    "NOAUTH",
    "NOSCRIPT",
    "READONLY",
    "REDIRECT",
    "UNBLOCKED",
];
/// The number of last requests that are shown for a program that has failed.
const LAST_SHOWN: usize = 3;

const MAY_BE_DONE: &str = "The process may have had nothing more to do, or a longer timeout.";
const RECONNECT: &str =
    "After an error, ask for the primary again, reconnect, and repeat subscriptions and scripts.";
const TIMEOUTS: &str = "A timeout on each socket, also for commands that block, and health checks on idle connections. If it has long ones, let it run longer.";

/// A worker's heartbeats may go on while its subscription is dead, so each of these has to come back by itself.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Writing,
    Reading,
    Blocking,
    Listening,
}

/// How the last request of an activity has fared.
#[derive(Clone, Copy, PartialEq)]
enum State {
    /// It was sent to a healthy deployment, and still refused.
    Refused,
    /// A fault has ended it, and no other has followed.
    Silent,
    /// It waits on a connection whose server is gone.
    Orphaned,
    /// It has succeeded. Then its connection broke, and its process was not heard again.
    Disconnected,
}

impl Activity {
    fn of(operation: &Operation) -> Activity {
        let blocks = request::row(&operation.commands[0]).is_some_and(|it| it.has(Flag::Blocking));
        match () {
            () if operation.name().ends_with("subscribe") => Activity::Listening,
            () if blocks && !operation.is_transaction => Activity::Blocking,
            () if operation.may_write() => Activity::Writing,
            () => Activity::Reading,
        }
    }

    fn name(self) -> &'static str {
        ["writes", "reads", "blocking reads", "subscriptions"][self as usize]
    }
}

pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Finding> {
    let (last, mut latest) = (last_requests(evidence), BTreeMap::new());
    latest
        .extend(BTreeSet::from_iter(last.values().copied()).into_iter().map(|id| (evidence.process(id), id)));
    let judged = last.into_iter().filter_map(|((process, activity), id)| {
        Some((id, activity, state(evidence, activity, id, latest[&process] == id)?))
    });
    let has_hung = matches!(evidence.observed.exit, Exit::TimedOut(_));
    let (certain, suspected): (Vec<_>, Vec<_>) =
        judged.partition(|(_, activity, state)| is_certain(&evidence.observed.exit, *activity, *state));
    let has_failed = matches!(evidence.observed.exit, Exit::Failed(_));
    let suspicion = describe(evidence, &suspected)
        .filter(|_| !has_failed)
        .map(|finding| finding.unless(Some(MAY_BE_DONE)));
    let exit = of_exit(evidence).filter(|_| !has_hung || certain.is_empty());
    [describe(evidence, &certain), exit, suspicion].into_iter().flatten().collect()
}

/// A program that never ends is meant to go on waiting for work and messages.
fn is_certain(exit: &Exit, activity: Activity, state: State) -> bool {
    match (state, exit) {
        (State::Disconnected, _) => false,
        (State::Refused, _) | (_, Exit::TimedOut(_)) => true,
        (_, exit) => *exit == Exit::Stopped && matches!(activity, Activity::Blocking | Activity::Listening),
    }
}

/// A program that is meant to go on has to be seen to come back.
pub(super) fn doubt(evidence: &Evidence<'_>) -> Option<String> {
    let observed = evidence.observed;
    let is_meant = observed.exit == Exit::Stopped && !observed.faults.is_empty();
    let (id, last) = evidence.all().rfind(|(_, it)| it.uses_data).filter(|_| is_meant)?;
    let is_out =
        is_unavailable(last) || evidence.connection(id).is_broken || evidence.connection(id).is_orphaned;
    is_out.then(|| {
        "the program was stopped before it had come back. If it only needs more time, give a longer --for"
            .into()
    })
}

/// By process and activity.
fn last_requests(evidence: &Evidence<'_>) -> BTreeMap<(usize, Activity), usize> {
    let mut last = BTreeMap::new();
    last.extend(
        evidence
            .all()
            .filter(|(_, it)| it.uses_data)
            .map(|(id, it)| ((evidence.process(id), Activity::of(it)), id)),
    );
    last
}

/// When each process should have come back.
fn due(evidence: &Evidence<'_>) -> Option<Duration> {
    Some(evidence.observed.healthy_since?.max(evidence.observed.faults.last()?.0) + GRACE_PERIOD)
}

/// `None` if the activity has come back, or its process has not lived long enough to tell.
fn state(
    evidence: &Evidence<'_>,
    activity: Activity,
    last: usize,
    is_last_of_process: bool,
) -> Option<State> {
    let (operation, connection) = (evidence.operation(last), evidence.connection(last));
    let due = due(evidence)?;
    let is_waiting =
        operation.answer.is_none() || activity == Activity::Listening && !operation.name().contains("unsub");
    let has_ended = connection.closed.is_some_and(|at| at < due);
    match () {
        () if evidence.end_of_process(connection.process) < due => None,
        () if is_unavailable(operation) => {
            Some(if operation.sent >= due { State::Refused } else { State::Silent })
        }
        () if !is_waiting && is_last_of_process && has_ended && connection.is_broken => {
            Some(State::Disconnected)
        }
        () if is_waiting && connection.is_orphaned && !has_ended => Some(State::Orphaned),
        () => (is_waiting && has_ended && (connection.is_broken || operation.answer.is_none()))
            .then_some(State::Silent),
    }
}

fn is_unavailable(operation: &Operation) -> bool {
    let error = operation.reply().and_then(|reply| reply.as_error()).unwrap_or_default();
    let error = if error.starts_with(b"EXECABORT") { &operation.queue_error[..] } else { error };
    UNAVAILABLE.iter().any(|code| error.starts_with(code.as_bytes()))
}

fn describe(evidence: &Evidence<'_>, all: &[(usize, Activity, State)]) -> Option<Finding> {
    let ((first, activity, state), witnesses) = (*all.first()?, Vec::from_iter(all.iter().map(|it| it.0)));
    let (process, node) = (evidence.process(first), &evidence.connection(first).node);
    let healthy =
        evidence.end_of_process(process).saturating_sub(evidence.observed.healthy_since?).as_secs_f64();
    let (what, who) = (activity.name(), evidence.log.process_name(process));
    let summary = format!("the {what} of {who} never came back, in {healthy:.1} s of a healthy deployment");
    let (cause, remedy) = match state {
        State::Refused => (format!("It has gone on sending them to {node}, which refuses them."), RECONNECT),
        State::Disconnected => {
            (format!("Its connection to {node} has broken, and no request has followed."), RECONNECT)
        }
        State::Silent => ("The last one has failed, and none has followed.".into(), RECONNECT),
        State::Orphaned => {
            (format!("{node} has ended without closing the connection, and it still waits there."), TIMEOUTS)
        }
    };
    let count = witnesses.chunk_by(|one, next| evidence.process(*one) == evidence.process(*next)).count();
    Some(Finding::new(Kind::Stuck, count, summary, evidence, &witnesses).because(cause, remedy))
}

fn of_exit(evidence: &Evidence<'_>) -> Option<Finding> {
    let (kind, summary) = match &evidence.observed.exit {
        Exit::Orderly | Exit::Stopped => return None,
        Exit::Failed(how) => (Kind::Failed, format!("the program {how}")),
        Exit::TimedOut(time) => {
            (Kind::Stuck, format!("the program has not ended within {:.0} s", time.as_secs_f64()))
        }
    };
    let (cause, remedy) = match (kind, evidence.observed.faults.is_empty()) {
        (Kind::Failed, true) => {
            ("No fault had begun.", "See what it has printed. --show-output passes all of that on.")
        }
        (Kind::Failed, false) => (
            "A fault had begun, and these were its last requests.",
            "After an error, also READONLY, reconnect and try again, for as long as a failover takes. If it is meant to end, give --max-failed 1.",
        ),
        (_, true) => (
            "No fault had begun.",
            "--timeout gives it more time. A program that never ends needs --for SECONDS.",
        ),
        (_, false) => (
            "It may wait for a reply, or for a write that was lost.",
            "A timeout on each socket and on each wait. If it is only slow, give --timeout.",
        ),
    };
    let telling =
        evidence.all().rev().filter(|(_, it)| it.uses_data || it.name() == "auth" && !it.has_succeeded());
    let mut last = Vec::from_iter(telling.take(LAST_SHOWN).map(|(id, _)| id));
    last.reverse();
    Some(Finding::new(kind, 1, summary, evidence, &last).because(cause, remedy))
}
