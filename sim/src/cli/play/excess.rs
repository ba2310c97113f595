//! Compares the figures of a run with `--max-lost` and the other limits.

use seawall_report::page::Story;
use seawall_report::results::Failure;
use seawall_scenario::{Scenario, Task};
use seawall_sim::scenario::Judgement;
use seawall_sim::scenario::written::{Figure, Played};

use crate::cli::limits::Limits;

/// What one option limits.
struct Kind {
    option: &'static str,
    check: &'static str,
    /// A run has at most one of them.
    figures: &'static [&'static str],
    is_measured: fn(&Scenario) -> bool,
    needs: &'static str,
}

const KINDS: [Kind; 3] = [
    Kind {
        option: "--max-lost",
        check: "lost",
        figures: &[Figure::WRITES_LOST, Figure::JOBS_LOST],
        is_measured: |scenario| !scenario.has_own_checker() || scenario.workload == Task::Jobs,
        needs: "--workload set or jobs, or requests that write metered keys",
    },
    Kind {
        option: "--max-duplicates",
        check: "duplicate",
        figures: &[Figure::JOBS_DONE_TWICE],
        is_measured: |scenario| scenario.workload == Task::Jobs,
        needs: "--workload jobs",
    },
    Kind {
        option: "--max-second-holders",
        check: "second-holder",
        figures: &[Figure::SECOND_HOLDERS],
        is_measured: |scenario| matches!(scenario.workload, Task::Lock | Task::Redlock),
        needs: "--workload lock or redlock",
    },
];

impl Kind {
    fn figure<'a>(&self, played: &'a Played) -> Option<&'a Figure> {
        played.figures.iter().find(|figure| self.figures.contains(&figure.name))
    }
}

fn given(limits: Limits) -> impl Iterator<Item = (Kind, u64)> {
    let all = KINDS.into_iter().zip([limits.max_lost, limits.max_duplicates, limits.max_second_holders]);
    all.filter_map(|(kind, max)| Some((kind, max.filter(|max| *max < u64::MAX)?)))
}

/// Refuses a limit that no run of this scenario could exceed.
pub fn check_workload(limits: Limits, scenario: &Scenario) -> Result<(), String> {
    demand(limits, |kind| (kind.is_measured)(scenario))
}

/// Only a run shows whether the loss meter knows any of a file's requests.
pub fn check_figures(limits: Limits, played: &Played) -> Result<(), String> {
    demand(limits, |kind| played.judgement != Judgement::Passed || kind.figure(played).is_some())
}

fn demand(limits: Limits, is_measured: impl Fn(&Kind) -> bool) -> Result<(), String> {
    given(limits).find(|(kind, _)| !is_measured(kind)).map_or(Ok(()), |(Kind { option, needs, .. }, _)| {
        Err(format!("{option}: this workload does not measure that. It needs {needs}"))
    })
}

/// The failure of a run that is over a limit. `None` also if the run has failed anyway, which is the worse news.
pub fn failure(limits: Limits, played: &Played) -> Option<Failure> {
    let over = given(limits).filter_map(|(kind, max)| {
        let figure = kind.figure(played).filter(|figure| figure.value > max as f64)?;
        Some((kind.check, format!("{}: {figure}, and {} is {max}", figure.name, kind.option)))
    });
    let (checks, texts): (Vec<&str>, Vec<String>) = over.unzip();
    let check = *checks.first().filter(|_| !matches!(played.judgement, Judgement::Failed(_)))?;
    let promise = format!("Your own, check {check}: The run stays within the limits that you have set.");
    let story =
        Story { promise, witness: texts.join("; "), faults: played.faults.join("; "), ..Story::default() };
    Some(Failure { check: check.into(), story, ..Failure::default() })
}
