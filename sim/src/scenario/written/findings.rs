//! What locks, jobs and a user's script have found. For them this takes the place of the loss meter.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_checker::jobs::{self, Event};
use seawall_checker::locks::{self, Hold};

use super::Figure;
use crate::events::Rule;
use crate::scenario::Judgement;
use crate::workload::lua::{Journal, Stop};

const ONE_HOLDER: Rule =
    Rule::new("one-holder", "Until a fault can lose a write, a lock has one holder, and its tokens rise.");
const JOBS_KEPT: Rule = Rule::new(
    "jobs-kept",
    "Until a fault can lose a write, a job leaves its queue once for each time that it entered.",
);

/// A run with fewer grants of a lock, or fewer accepted jobs, proves nothing.
const SAMPLES_MIN: usize = 10;

/// The label of the line that says how a script's check has ended, and its text after a failure.
pub(super) const CHECK_FAILED: (&str, &str) = ("your check", "FAILED");

/// The result of a workload that has a checker of its own.
pub(super) struct Findings {
    pub figures: Vec<Figure>,
    pub lines: Vec<(&'static str, String)>,
    pub judgement: Judgement,
    pub mistake: Option<String>,
}

fn count(name: &'static str, count: usize) -> Figure {
    Figure { name, value: count as f64, decimals: 0 }
}

pub(super) fn judge(rule: Rule, broken: &[String], samples: usize, what: &str) -> Judgement {
    match broken.first() {
        Some(first) => {
            Judgement::Failed(rule.broken(format!("{first}\n{} broken in all", broken.len())).into())
        }
        None if samples < SAMPLES_MIN => Judgement::Inconclusive(format!("only {samples} {what}")),
        None => Judgement::Passed,
    }
}

impl Findings {
    /// Nothing but a judgement.
    pub fn of(judgement: Judgement) -> Findings {
        Findings { figures: Vec::new(), lines: Vec::new(), judgement, mistake: None }
    }

    pub fn of_locks(holds: &[Hold], has_tokens: bool, lossy_from: Option<Duration>) -> Findings {
        let report = locks::check(holds, lossy_from);
        let shared =
            Figure { name: "seconds with two holders", value: report.shared.as_secs_f64(), decimals: 2 };
        let stale = has_tokens.then(|| count("tokens that went back", report.stale_tokens.unwrap_or(0)));
        Findings {
            figures: [shared]
                .into_iter()
                .chain(stale)
                .chain([count(Figure::SECOND_HOLDERS, report.granted_twice)])
                .collect(),
            lines: vec![("locks", report.to_string())],
            ..Findings::of(judge(ONE_HOLDER, &report.broken, report.granted, "locks were granted"))
        }
    }

    pub fn of_jobs(events: &[Event], left: &BTreeSet<u64>, lossy_from: Option<Duration>) -> Findings {
        let report = jobs::check(events, left, lossy_from);
        Findings {
            figures: vec![
                count(Figure::JOBS_LOST, report.lost.len()),
                count(Figure::JOBS_DONE_TWICE, report.repeated.len()),
            ],
            lines: vec![("jobs", report.to_string())],
            ..Findings::of(judge(JOBS_KEPT, &report.broken, report.accepted, "jobs were accepted"))
        }
    }

    /// `checked` is the result of the script's `check`, or the reason why a script was stopped before.
    pub fn of_script(journal: &Journal, checked: Result<Option<String>, Stop>) -> Findings {
        let idle =
            Judgement::Inconclusive(format!("no request of the script was executed: {}", journal.requests()));
        let mut findings = Findings::of(if journal.done == 0 { idle } else { Judgement::Passed });
        findings.figures.push(count("failed checks", usize::from(checked.is_err())));
        let label = |place| if place == 0 { "printed" } else { "" };
        findings
            .lines
            .extend(journal.printed.iter().enumerate().map(|(place, line)| (label(place), line.clone())));
        findings.lines.push(("requests", journal.requests()));
        match checked {
            Ok(said) => findings
                .lines
                .push(("check", said.unwrap_or_else(|| "none: the script has no function check".into()))),
            Err(Stop::Failed(why)) => findings.fail_check(why),
            Err(Stop::Mistake(why)) => findings.mistake = Some(with_printed(why, journal)),
        }
        findings
    }

    fn fail_check(&mut self, why: String) {
        self.lines.push((CHECK_FAILED.0, CHECK_FAILED.1.into()));
        self.judgement = Judgement::Failed(Rule::OWN_CHECK.broken(why).into());
    }
}

/// A mistake is shown without the run's report, so it brings what the script has printed.
fn with_printed(why: String, journal: &Journal) -> String {
    journal.printed.iter().fold(why, |text, line| format!("{text}\n  printed at {line}"))
}
