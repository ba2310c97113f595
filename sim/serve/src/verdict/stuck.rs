//! The findings about work that has not come back after a fault, or has come back too slowly.
//!
//! A process that sends nothing more may be stuck, or may have finished. So a *lapse* is only a *suspicion* unless the
//! process goes on being refused, or its work is steady and the program was meant to go on.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_report::markup::counted;

use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::log::Log;
use super::recovery::{GRACE_PERIOD, Lapse};
use super::work::Work;
use super::{Exit, Habits};

const MAY_BE_DONE: &str = "The process may have had nothing more to do, or a longer timeout.";
const RECONNECT: &str = "After any error, ask for the primary again, reconnect, and repeat subscriptions and scripts. Never give up.";
const TIMEOUTS: &str = "A timeout on each socket, also for commands that block, and on idle connections health checks, or a TCP keepalive of a few seconds.";
const START: &str =
    "Try again after an error at the start too, or end, so that a supervisor starts the process again.";
const SOONER: &str = "Shorter timeouts, and shorter pauses between attempts to reconnect.";
/// A summary names at most this number of kinds of work.
const NAMED_MAX: usize = 3;

/// The findings for the lapses that are certain, and for those that are suspicions.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> [Option<Finding>; 2] {
    let open = evidence.observed.recovery.lapses.iter().filter(|it| !is_finished(habits, it));
    let overdue = open.filter(|it| it.waited >= GRACE_PERIOD || is_trying_in_vain(evidence, it));
    let (certain, mut suspected): (Vec<_>, Vec<_>) = overdue.partition(|it| is_certain(evidence, habits, it));
    suspected.retain(|it| {
        it.is_total || it.service.failures.is_some() || !it.is_done_by_others && is_steady(habits, it)
    });
    [describe(evidence, &certain), describe(evidence, &suspected).map(|it| it.unless(Some(MAY_BE_DONE)))]
}

/// Whether a program that is meant to end has done as much of this work as it does without faults.
fn is_finished(habits: &Habits, lapse: &Lapse) -> bool {
    let routine = habits.routine.as_ref().filter(|_| !habits.is_endless);
    let usual = routine.map(|it| it.usual(&lapse.work));
    let is_plain = lapse.channel.is_none() && lapse.service.failures.is_none();
    is_plain && usual.is_some_and(|usual| lapse.service.count >= usual.count.max(1))
}

fn is_steady(habits: &Habits, lapse: &Lapse) -> bool {
    let has_command = |work: &Work| (&work.shape.name, work.db) == (&lapse.work.shape.name, lapse.work.db);
    habits.routine.as_ref().is_none_or(|routine| match lapse.service.count {
        0 => routine.steady_work().any(has_command),
        _ => routine.usual(&lapse.work).pause.is_some(),
    })
}

fn is_certain(evidence: &Evidence<'_>, habits: &Habits, lapse: &Lapse) -> bool {
    is_trying_in_vain(evidence, lapse)
        || is_meant_to_go_on(evidence) && is_steady(habits, lapse) && !lapse.is_done_by_others
}

fn is_meant_to_go_on(evidence: &Evidence<'_>) -> bool {
    matches!(evidence.observed.exit, Exit::Stopped | Exit::TimedOut(_))
}

/// Whether the process still wants this work long after the deployment has begun to serve again: a request has failed
/// then, or the process does nothing but wait for a reply, or connect to a server that is down.
fn is_trying_in_vain(evidence: &Evidence<'_>, lapse: &Lapse) -> bool {
    let due = evidence.observed.recovery.calm_since.map(|since| since + GRACE_PERIOD);
    let Some(due) = due.filter(|_| !lapse.is_done_by_others) else { return false };
    let (is_overdue, refused_at) =
        (lapse.waited >= GRACE_PERIOD, evidence.log.refusals.last.as_ref().map(|it| it.0));
    // Work that has succeeded since then may fail once for a reason of its own.
    let is_refused = lapse.service.failures.is_some_and(|(_, last)| last.at >= due)
        && (is_overdue || lapse.service.served_until < due);
    let is_held_up = refused_at >= Some(due) || lapse.is_pending && is_meant_to_go_on(evidence);
    is_refused || is_overdue && lapse.is_total && is_held_up
}

/// Whether a finding rests on the assumption that some work would have gone on beyond the run without faults.
pub(super) fn relies_on_routine(evidence: &Evidence<'_>, habits: &Habits) -> bool {
    let overdue = evidence.observed.recovery.lapses.iter().filter(|it| it.waited >= GRACE_PERIOD);
    overdue.filter(|it| !is_trying_in_vain(evidence, it)).any(|it| is_certain(evidence, habits, it))
}

/// Why the run proves nothing about recovery: the program has ended while some of its work was interrupted.
pub(super) fn doubt(evidence: &Evidence<'_>, habits: &Habits) -> Option<String> {
    let recovery = &evidence.observed.recovery;
    let mut open = recovery.lapses.iter().filter(|it| !it.is_done_by_others);
    if evidence.observed.exit == Exit::Stopped {
        let what = name(evidence.log, open.find(|it| it.waited < GRACE_PERIOD)?);
        let why = if recovery.calm_since.is_none() {
            "The servers did not work then"
        } else {
            "Give a longer --for"
        };
        return Some(format!("the program was stopped before {what} had come back. {why}"));
    }
    // A test that injects its own faults also knows what to expect of them.
    let routine = habits.routine.as_ref().filter(|_| evidence.observed.exit == Exit::Orderly)?;
    let has_work_left = |it: &Lapse| {
        it.service.count < routine.usual(&it.work).count
            && evidence.connection(it.service.last).has_failed(recovery.end)
    };
    let has_stopped = |it: &Lapse| it.is_total && (it.service.failures.is_some() || has_work_left(it));
    // Other work shows that a process has reconnected, but not that it listens again.
    let has_stopped_waiting = |it: &Lapse| match it.channel {
        Some(_) => evidence.connection(it.service.last).has_failed(recovery.end),
        None => {
            it.service.is_waiting && it.service.failures.is_some_and(|(_, last)| last.id >= it.service.last)
        }
    };
    let is_cut_short = |it: &&Lapse| it.waited < GRACE_PERIOD && (has_stopped(it) || has_stopped_waiting(it));
    let what = name(evidence.log, open.find(is_cut_short)?);
    Some(format!(
        "the program ended before {what} had come back, so it is not known whether it recovers. Let it retry, or work for longer"
    ))
}

/// The finding for a recovery that has taken longer than this.
pub(super) fn find_slow(evidence: &Evidence<'_>, limit: Duration) -> Option<Finding> {
    let slowest = evidence.observed.recovery.slowest.as_ref().filter(|it| it.took > limit)?;
    let (who, took_s) =
        (evidence.log.process_name(evidence.process(slowest.ended_by)), slowest.took.as_secs_f64());
    let summary =
        format!("{} of {who} took {took_s:.1} s to come back", work_name(evidence.log, &slowest.work));
    let (from_s, until_s) = (slowest.time.start.as_secs_f64(), slowest.time.end.as_secs_f64());
    let cause = format!(
        "It was not served from {from_s:.1} to {until_s:.1} s, and the deployment could serve for {took_s:.1} s of that."
    );
    let finding = Finding::new(Kind::Slow, 1, summary, evidence, &[slowest.ended_by]).because(cause, SOONER);
    Some(Finding { accept: vec![format!("--max-recovery {}", took_s.ceil())], ..finding })
}

/// A kind of work as findings name it: `LPUSH jobs:* in database 2`.
pub(super) fn work_name(log: &Log, work: &Work) -> String {
    let key = work.shape.key.as_ref().map(|key| log.word(key.as_bytes()));
    let db = (work.db != 0).then(|| format!("in database {}", work.db));
    let shard = work.shard.map(|shard| format!("at shard {}", shard + 1));
    Vec::from_iter([Some(work.shape.name.clone()), key, db, shard].into_iter().flatten()).join(" ")
}

fn what(log: &Log, lapse: &Lapse) -> String {
    match &lapse.channel {
        Some(channel) => format!("the subscription to {}", log.word(channel)),
        None => work_name(log, &lapse.work),
    }
}

fn name(log: &Log, lapse: &Lapse) -> String {
    let who = if lapse.service.count == 0 { "the program".into() } else { log.process_name(lapse.process) };
    format!("{} of {who}", what(log, lapse))
}

/// The finding for these lapses. It counts their processes, and explains the most telling one.
fn describe(evidence: &Evidence<'_>, all: &[&Lapse]) -> Option<Finding> {
    let mut all = all.to_vec();
    // Work that has only fallen silent often depends on work that has failed.
    all.sort_by_key(|it| (it.service.failures.is_none() && !it.service.is_waiting, it.since));
    let (first, log) = (*all.first()?, evidence.log);
    let since = first
        .service
        .failures
        .map_or(first.service.served_until, |(failure, _)| failure.at.min(first.service.served_until));
    let waited_s =
        evidence.observed.outages.serving_time(&(since..evidence.observed.recovery.end)).as_secs_f64();
    let fate = if first.service.is_partial() { "went on failing in part" } else { "never came back" };
    let mut summary = format!("{} {fate}, in {waited_s:.1} s in which the servers worked", name(log, first));
    let others = Vec::from_iter(all[1..].iter().take(NAMED_MAX).map(|it| name(log, it)));
    if !others.is_empty() {
        let more = (all.len() > NAMED_MAX + 1).then(|| format!(" and {} more", all.len() - NAMED_MAX - 1));
        summary += &format!(". Also stuck: {}{}", others.join(", "), more.unwrap_or_default());
    }
    let failed = first.service.failures.into_iter().flat_map(|(first, last)| [first.id, last.id]);
    let witnesses = Vec::from_iter(BTreeSet::from_iter(failed.chain([first.service.last])));
    let (count, (cause, remedy)) =
        (BTreeSet::from_iter(all.iter().map(|it| it.process)).len(), explain(evidence, first));
    Some(Finding::new(Kind::Stuck, count, summary, evidence, &witnesses).because(cause, remedy))
}

/// The cause and the remedy, by what has become of the last request.
fn explain(evidence: &Evidence<'_>, lapse: &Lapse) -> (String, &'static str) {
    if lapse.service.count == 0 {
        return (
            "No such request has succeeded in this run, although they go on in a run without faults.".into(),
            START,
        );
    }
    let last = lapse.service.failures.map_or(lapse.service.last, |(_, last)| last.id);
    let (connection, end) = (evidence.connection(last), evidence.observed.recovery.end);
    let (node, refusals) = (&connection.node, &evidence.log.refusals);
    if connection.cut_off.is_some() && connection.closed.is_none_or(|at| at >= end) {
        return (
            format!(
                "{node} has fallen silent without closing the connection, and the process still waits there."
            ),
            TIMEOUTS,
        );
    }
    let cause = match &refusals.last {
        _ if lapse.service.is_partial() => {
            format!(
                "Some such requests succeed, and those to {node} fail. A pool may have kept a connection there."
            )
        }
        Some((at, to)) if *at + GRACE_PERIOD >= end => {
            format!(
                "The program goes on connecting to {to}, which is down: {} failed.",
                counted(refusals.count as u64, "connection")
            )
        }
        _ if lapse.service.failures.is_some_and(|(_, last)| last.at + GRACE_PERIOD >= end) => {
            format!("It has gone on sending such requests to {node}, and none has succeeded.")
        }
        _ if evidence.log.processes[lapse.process].ended.is_some_and(|at| at + GRACE_PERIOD < end) => {
            "The process has ended, and no other does this work.".into()
        }
        _ if evidence.operation(last).reply().is_some_and(|it| it.as_error().is_some()) => {
            "The last such request got an error, and none has followed.".into()
        }
        _ if connection.closed.is_some_and(|at| at < end) => {
            format!("Its connection to {node} has ended, and no such request has reached a server since.")
        }
        _ => "No such request has followed, although they go on in a run without faults.".into(),
    };
    (cause, RECONNECT)
}
