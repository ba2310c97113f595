//! The findings about how a program has ended, and about the user's own check of the healed deployment.

use super::evidence::Evidence;
use super::finding::{Finding, Kind};
use super::{Exit, Habits};

/// The number of last requests that are shown for a program that has failed.
const LAST_SHOWN: usize = 3;

/// The finding for a program that has failed, or has not ended in time. It shows the last requests.
pub(super) fn find(evidence: &Evidence<'_>, habits: &Habits) -> Option<Finding> {
    let (kind, summary) = match &evidence.observed.exit {
        Exit::Orderly if habits.is_endless && evidence.observed.doubt.is_none() => (
            Kind::Failed,
            "the program has ended with status 0, although it runs until it is stopped without faults".into(),
        ),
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
            "If an assertion has failed, mend the other findings of this run first. After an error, also READONLY, reconnect and try again, for as long as an outage may take.",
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
    let mut finding = Finding::new(kind, 1, summary, evidence, &last).because(cause, remedy);
    // No run follows one that fails without a fault, whatever the limits are.
    finding.accept.retain(|_| !evidence.observed.faults.is_empty());
    Some(finding)
}

/// The finding for a command of `--check` that has not ended with status 0.
pub(super) fn find_failed_check(evidence: &Evidence<'_>) -> Option<Finding> {
    let summary = match evidence.observed.check.as_ref()? {
        Exit::Orderly | Exit::Stopped => return None,
        Exit::Failed(how) => format!("your check {how}"),
        Exit::TimedOut(time) => format!("your check has not ended within {:.0} s", time.as_secs_f64()),
    };
    let cause = match evidence.observed.faults.is_empty() {
        true => "No fault had begun.",
        false => "It ran after the program had ended, and all faults were undone.",
    };
    Some(Finding::new(Kind::Check, 1, summary, evidence, &[]).because(cause, "See what it has printed."))
}
