//! Finds processes that were never served again after a fault, and programs that have failed or have not ended.
//!
//! An *activity* is one kind of request of one process, such as its writes or its subscriptions. It has *come back* if
//! its last request was served. It is *due* to do so a grace period after the last fault, and after the deployment has
//! become healthy. Operations are named by their places in the log.
//!
//! A process that sends nothing more may be stuck, or may have finished. So a finding is only a *suspicion* unless the
//! process goes on being refused, or was meant to go on.

use std::collections::BTreeMap;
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

/// A kind of request. A worker's heartbeats may go on while its subscription is dead, so each kind has to come back by
/// itself.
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

/// An activity of a process that has not come back.
#[derive(Clone, Copy)]
struct Stuck {
    /// Its last request.
    last: usize,
    activity: Activity,
    state: State,
}

impl Activity {
    /// The activity to which an operation belongs.
    fn of(operation: &Operation) -> Activity {
        // Within a transaction, a blocking command does not block.
        let blocks = !operation.is_transaction
            && request::row(&operation.commands[0]).is_some_and(|it| it.has(Flag::Blocking));
        if operation.name().ends_with("subscribe") {
            Activity::Listening
        } else if blocks {
            Activity::Blocking
        } else if operation.may_write() {
            Activity::Writing
        } else {
            Activity::Reading
        }
    }

    /// What a finding calls the requests of this activity.
    fn name(self) -> &'static str {
        ["writes", "reads", "blocking reads", "subscriptions"][self as usize]
    }
}

/// The findings about activities that have not come back, and about how the program has ended.
pub(super) fn find(evidence: &Evidence<'_>) -> Vec<Finding> {
    let exit = &evidence.observed.exit;
    let (certain, suspected): (Vec<_>, Vec<_>) =
        stuck_activities(evidence).into_iter().partition(|it| is_certain(exit, it.activity, it.state));
    let mut findings = Vec::from_iter(describe(evidence, &certain));
    // A stuck activity already says why the program has not ended.
    if !matches!(exit, Exit::TimedOut(_)) || certain.is_empty() {
        findings.extend(of_exit(evidence));
    }
    // A program that has failed has a finding for that, which also explains its silence.
    if !matches!(exit, Exit::Failed(_)) {
        findings.extend(describe(evidence, &suspected).map(|finding| finding.unless(Some(MAY_BE_DONE))));
    }
    findings
}

/// The activities that have not come back, in the order of their processes.
fn stuck_activities(evidence: &Evidence<'_>) -> Vec<Stuck> {
    let requests = last_requests(evidence);
    let mut last_of_process = BTreeMap::<usize, usize>::new();
    for (&(process, _), &id) in &requests {
        let last = last_of_process.entry(process).or_default();
        *last = id.max(*last);
    }
    let mut all = Vec::new();
    for ((process, activity), last) in requests {
        if let Some(state) = state(evidence, activity, last, last_of_process[&process] == last) {
            all.push(Stuck { last, activity, state });
        }
    }
    all
}

/// Whether an activity in this state is certainly stuck, and has not just had nothing more to do.
fn is_certain(exit: &Exit, activity: Activity, state: State) -> bool {
    match (state, exit) {
        // Its last request was served, so it may have needed no further one.
        (State::Disconnected, _) => false,
        // It has gone on trying, or the program has never finished.
        (State::Refused, _) | (_, Exit::TimedOut(_)) => true,
        // A program that runs until it is stopped is meant to go on waiting for work and messages.
        (_, exit) => *exit == Exit::Stopped && matches!(activity, Activity::Blocking | Activity::Listening),
    }
}

/// Why the run proves nothing, if a program that is meant to go on was stopped before it was seen to come back. One
/// that would never have come back would otherwise pass.
pub(super) fn doubt(evidence: &Evidence<'_>) -> Option<String> {
    if evidence.observed.exit != Exit::Stopped || evidence.observed.faults.is_empty() {
        return None;
    }
    let (id, last) = evidence.all().rfind(|(_, it)| it.uses_data)?;
    let connection = evidence.connection(id);
    if !is_unavailable(last) && !connection.is_broken && !connection.is_orphaned {
        return None;
    }
    Some(
        "the program was stopped before it had come back. If it only needs more time, give a longer --for"
            .into(),
    )
}

/// The last request that uses data, for each process and each of its activities.
fn last_requests(evidence: &Evidence<'_>) -> BTreeMap<(usize, Activity), usize> {
    let mut last = BTreeMap::new();
    for (id, operation) in evidence.all().filter(|(_, it)| it.uses_data) {
        last.insert((evidence.process(id), Activity::of(operation)), id);
    }
    last
}

/// When each process should have come back. `None` if there was no fault, or the deployment was not healthy in the end,
/// since no process is to blame then.
fn due(evidence: &Evidence<'_>) -> Option<Duration> {
    Some(evidence.observed.healthy_since?.max(evidence.observed.faults.last()?.0) + GRACE_PERIOD)
}

/// How an activity with this last request is stuck. `None` if it has come back, or if that cannot be told.
fn state(
    evidence: &Evidence<'_>,
    activity: Activity,
    last: usize,
    is_last_of_process: bool,
) -> Option<State> {
    let (operation, connection) = (evidence.operation(last), evidence.connection(last));
    let due = due(evidence)?;
    // The process has not lived long enough, and might have come back.
    if evidence.end_of_process(connection.process) < due {
        return None;
    }
    if is_unavailable(operation) {
        return Some(if operation.sent >= due { State::Refused } else { State::Silent });
    }
    // A subscriber goes on waiting for messages after its reply.
    let is_waiting =
        operation.answer.is_none() || activity == Activity::Listening && !operation.name().contains("unsub");
    // A connection that has ended later has left the process too little time to open another.
    let has_ended = connection.closed.is_some_and(|at| at < due);
    match (is_waiting, has_ended) {
        // A later request of another activity would show that the process has noticed, and lives.
        (false, true) if is_last_of_process && connection.is_broken => Some(State::Disconnected),
        // With a living server, a blocking command or a subscription may rightly wait for ever.
        (true, false) if connection.is_orphaned => Some(State::Orphaned),
        // A subscriber that has closed its own connection has stopped on purpose.
        (true, true) if connection.is_broken || operation.answer.is_none() => Some(State::Silent),
        _ => None,
    }
}

/// Whether an operation was refused with one of the errors in [`UNAVAILABLE`]. Other errors, such as WRONGTYPE, show
/// that a server has served it. For an aborted transaction, the error of its queued command counts.
fn is_unavailable(operation: &Operation) -> bool {
    let error = operation.reply().and_then(|reply| reply.as_error()).unwrap_or_default();
    let error = if error.starts_with(b"EXECABORT") { &operation.queue_error[..] } else { error };
    UNAVAILABLE.iter().any(|code| error.starts_with(code.as_bytes()))
}

/// The finding for these stuck activities, which counts their processes and explains the first. `None` if there are
/// none.
fn describe(evidence: &Evidence<'_>, all: &[Stuck]) -> Option<Finding> {
    let Stuck { last: first, activity, state } = *all.first()?;
    let witnesses = Vec::from_iter(all.iter().map(|it| it.last));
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

/// The finding for a program that has failed, or has not ended in time. It shows the last requests.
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
    // A refused AUTH uses no data, but may be the very reason for the failure.
    let telling =
        evidence.all().rev().filter(|(_, it)| it.uses_data || it.name() == "auth" && !it.has_succeeded());
    let mut last = Vec::from_iter(telling.take(LAST_SHOWN).map(|(id, _)| id));
    last.reverse();
    Some(Finding::new(kind, 1, summary, evidence, &last).because(cause, remedy))
}
