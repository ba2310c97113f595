//! Results as JUnit XML: a suite for each scenario, and a case for each promise.

use std::fmt::Write as _;

use crate::markup::escape;
use crate::results::{Case, Problem, Results, Status, Suite};

pub(crate) fn write(results: &Results) -> String {
    let all: Vec<Case<'_>> = results.suites.iter().flat_map(Suite::cases).collect();
    let suites: String = results.suites.iter().map(|one| suite(results, one)).collect();
    let name = attribute(&results.program);
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"{name}\" {}>\n{suites}</testsuites>\n",
        counts(&all)
    )
}

fn suite(results: &Results, suite: &Suite) -> String {
    let (cases, name, time) = (suite.cases(), attribute(&suite.name), suite.took.as_secs_f64());
    let mut xml =
        format!("<testsuite name=\"{name}\" {} time=\"{time:.3}\">\n<properties>\n", counts(&cases));
    let runs = (suite.passed + suite.problem_counts().iter().sum::<usize>() as u64).to_string();
    for (name, value) in
        [("runs", &runs)].into_iter().chain(results.commit.iter().map(|commit| ("commit", commit)))
    {
        let _ = writeln!(xml, "<property name=\"{name}\" value=\"{}\"/>", attribute(value));
    }
    for (name, value) in &suite.figures {
        let _ = writeln!(xml, "<property name=\"{}\" value=\"{value}\"/>", attribute(name));
    }
    xml += "</properties>\n";
    for case in &cases {
        let (title, time) = (attribute(case.name), time / cases.len() as f64);
        let _ = writeln!(
            xml,
            "<testcase classname=\"{name}\" name=\"{title}\" time=\"{time:.3}\">{}</testcase>",
            outcome(case)
        );
    }
    xml + "</testsuite>\n"
}

fn counts(cases: &[Case<'_>]) -> String {
    let statuses = [Status::Failed, Status::Inconclusive, Status::Skipped];
    let [failures, errors, skipped] =
        statuses.map(|status| cases.iter().filter(|case| case.status == status).count());
    format!("tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" skipped=\"{skipped}\"", cases.len())
}

/// Many readers show only one failure of a case. So one element holds all.
fn outcome(case: &Case<'_>) -> String {
    let Some(first) = case.problems.first() else {
        let is_skipped = case.status == Status::Skipped;
        return if is_skipped { "<skipped message=\"no run has passed\"/>".into() } else { String::new() };
    };
    let (element, kind) =
        first.failure.as_ref().map_or(("error", "inconclusive"), |failure| ("failure", &failure.check));
    let text = case.problems.iter().map(|problem| describe(problem)).collect::<Vec<_>>().join("\n");
    let (message, kind) = (attribute(&first.message()), attribute(kind));
    format!("\n<{element} message=\"{message}\" type=\"{kind}\">{}</{element}>\n", escape(&text))
}

fn describe(problem: &Problem) -> String {
    let failure = problem.failure.as_ref();
    let mut lines = failure.map(|failure| failure.story.lines()).unwrap_or_default();
    lines.push(("replay", &problem.replay));
    lines.extend(failure.and_then(|failure| Some(("shrink", failure.shrink.as_deref()?))));
    let lines: String = lines.iter().map(|(label, text)| format!("{label:<10}{text}\n")).collect();
    format!("seed {}\n{lines}\n{}\n", problem.seed, problem.text.trim_end())
}

fn attribute(text: &str) -> String {
    escape(text).replace(['\n', '\t'], " ")
}
