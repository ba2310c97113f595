//! The three lines at the end of a sweep: how much was tried, what was broken, and what to do next.

use std::time::Duration;

use seawall_report::markup::counted;
use seawall_report::results::{Problem, Suite};
use seawall_sim::events::Rule;

/// Most kinds of problems that are named.
const NAMED_MAX: usize = 5;

/// `next` is the first seed that no scenario has tried.
pub fn summary(suites: &[Suite], next: u64) -> String {
    let first = suites.iter().find_map(|suite| suite.problems.first());
    let advice =
        first.map_or(format!("--seeds {next}.. --for 10m tries new seeds"), |problem| problem.replay.clone());
    format!("total     {}\nproblems  {}\nnext      {advice}", total(suites), problems(suites))
}

fn total(suites: &[Suite]) -> String {
    let problems = || suites.iter().flat_map(|suite| &suite.problems);
    let (passed, others) = (suites.iter().map(|suite| suite.passed).sum::<u64>(), problems().count() as u64);
    let failed = problems().filter(|problem| problem.failure.is_some()).count() as u64;
    let took = suites.iter().map(|suite| suite.took).sum::<Duration>().as_secs_f64();
    let (runs, scenarios) = (counted(passed + others, "run"), counted(suites.len() as u64, "scenario"));
    let late =
        problems().flat_map(|it| &it.failure).filter(|it| Rule::is_time_limit(&it.check)).count() as u64;
    let kinds = if late > 0 {
        format!(". Of the failed, {late} missed a time limit, and {} broke another rule", failed - late)
    } else {
        String::new()
    };
    format!(
        "{runs} of {scenarios} in {took:.1} s: {passed} passed, {failed} failed, {} inconclusive{kinds}",
        others - failed
    )
}

fn problems(suites: &[Suite]) -> String {
    let mut all: Vec<String> = Vec::new();
    for name in suites.iter().flat_map(|suite| suite.problems.iter().map(|problem| name(suite, problem))) {
        if !all.contains(&name) {
            all.push(name);
        }
    }
    match all.len() {
        0 => "none".into(),
        1..=NAMED_MAX => all.join(", "),
        more => format!("{}, and {} more", all[..NAMED_MAX].join(", "), more - NAMED_MAX),
    }
}

fn name(suite: &Suite, problem: &Problem) -> String {
    let Some(failure) = &problem.failure else { return format!("inconclusive in {}", suite.name) };
    let promise = failure.promise.as_ref().map(|promise| format!(" ({promise})")).unwrap_or_default();
    format!("{}{promise} in {}", failure.check, suite.name)
}
