//! Which promises held in which scenarios. JUnit and JSON show the same data.

use std::time::Duration;

use crate::page::Story;

/// The case of failures whose check belongs to no numbered promise.
const OTHER_CHECKS: &str = "other checks";
/// The case of runs that prove nothing.
const CONCLUSIVE: &str = "conclusive runs";

/// The results of one call of a program.
#[derive(Clone, Debug, Default)]
pub struct Results {
    /// The name of the program.
    pub program: String,
    /// The commit or the version that was tested, if that is known.
    pub commit: Option<String>,
    /// The results of each scenario.
    pub suites: Vec<Suite>,
}

/// The runs of one scenario.
#[derive(Clone, Debug, Default)]
pub struct Suite {
    /// The name of the scenario.
    pub name: String,
    /// The promises that it checks, such as `P4`.
    pub promises: Vec<String>,
    /// The number of runs that passed.
    pub passed: u64,
    /// The runs that did not.
    pub problems: Vec<Problem>,
    /// What was measured, each with its worst value in any run.
    pub figures: Vec<(String, f64)>,
    /// The real time that all runs took.
    pub took: Duration,
}

/// A run that failed, or was inconclusive.
#[derive(Clone, Debug, Default)]
pub struct Problem {
    /// Its seed.
    pub seed: u64,
    /// The verdict, which may have many lines.
    pub text: String,
    /// The command that repeats the run.
    pub replay: String,
    /// What was broken. `None` if the run was inconclusive.
    pub failure: Option<Failure>,
}

/// A broken promise with its witness.
#[derive(Clone, Debug, Default)]
pub struct Failure {
    /// The promise, such as `P4`, if the check belongs to one.
    pub promise: Option<String>,
    /// The name of the check.
    pub check: String,
    /// The nodes that show it.
    pub nodes: Vec<String>,
    /// The keys that show it, with bytes other than printable ASCII escaped.
    pub keys: Vec<String>,
    /// The time in the run that matters, if that is known.
    pub time: Option<(Duration, Duration)>,
    /// The explanation.
    pub story: Story,
    /// The command that makes the run smaller, if there is one.
    pub shrink: Option<String>,
}

/// One promise in one scenario.
pub(crate) struct Case<'a> {
    pub name: &'a str,
    pub status: Status,
    pub problems: Vec<&'a Problem>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Passed,
    Failed,
    Inconclusive,
    /// No run passed, and none broke this promise. A run ends at its first failure, so nothing is known.
    Skipped,
}

impl Problem {
    fn case(&self) -> &str {
        self.failure.as_ref().map_or(CONCLUSIVE, |failure| failure.promise.as_deref().unwrap_or(OTHER_CHECKS))
    }

    /// The problem in one line.
    pub fn message(&self) -> String {
        let first = self.text.lines().next().unwrap_or_default();
        format!(
            "seed {}: {}",
            self.seed,
            self.failure.as_ref().map_or(first, |failure| &failure.story.witness)
        )
    }
}

impl Suite {
    /// Notes a figure of one run. More is worse.
    pub fn add_figure(&mut self, name: &str, value: f64) {
        match self.figures.iter_mut().find(|(known, _)| known == name) {
            Some((_, worst)) => *worst = worst.max(value),
            None => self.figures.push((name.to_owned(), value)),
        }
    }

    /// The numbers of runs that have failed, and that prove nothing. A run may have broken several promises.
    pub(crate) fn problem_counts(&self) -> [usize; 2] {
        let is_one_run = |one: &Problem, next: &Problem| {
            (one.seed, &one.replay) == (next.seed, &next.replay) && one.case() != next.case()
        };
        let runs = || self.problems.chunk_by(is_one_run);
        [true, false].map(|has_failed| runs().filter(|run| run[0].failure.is_some() == has_failed).count())
    }

    /// A case for each promise, one for all other checks, and one for each further kind of problem.
    pub(crate) fn cases(&self) -> Vec<Case<'_>> {
        let mut names: Vec<&str> = Vec::new();
        let known = self.promises.iter().map(String::as_str).chain([OTHER_CHECKS]);
        for name in known.chain(self.problems.iter().map(Problem::case)) {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names.into_iter().map(|name| self.case(name)).collect()
    }

    fn case<'a>(&'a self, name: &'a str) -> Case<'a> {
        let problems: Vec<&Problem> = self.problems.iter().filter(|problem| problem.case() == name).collect();
        let status = match problems.first() {
            Some(Problem { failure: Some(_), .. }) => Status::Failed,
            Some(_) => Status::Inconclusive,
            // A promise that has a figure of its name was measured to the end of each run.
            None if self.passed == 0 && self.figures.iter().all(|(figure, _)| figure != name) => {
                Status::Skipped
            }
            None => Status::Passed,
        };
        Case { name, status, problems }
    }
}
