//! Prints a row for each run as it ends, keeps the files of results up to date, and explains each kind of finding once.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;

use seawall_report::markup::counted;
use seawall_report::page::Ending;
use seawall_report::results::{Results, Suite};
use seawall_sim::verdict::{Comeback, Finding, Kind};

use super::explanations::Explanations;
use super::judged::Judged;
use super::judging::Judging;
use super::page::Page;
use crate::cli::commit::commit;
use crate::cli::print;

const HEADING: &str =
    "case                   seed     time requests  errors  writes  failover  recovery  verdict";
/// A note names at most this number of kinds of requests.
const KINDS_MAX: usize = 8;

/// The results of all runs so far.
pub struct Reports<'a> {
    judging: &'a Judging,
    suites: Vec<Suite>,
    endings: Vec<Ending>,
    explanations: Explanations,
    page: Page,
    /// The cases that were left out, by the reason.
    spared_cases: BTreeMap<&'static str, Vec<&'static str>>,
    /// For each case, the kinds of requests that none of its runs has struck.
    spared_kinds: BTreeMap<&'static str, BTreeSet<String>>,
    /// For each case, whether the program has ended in each run before it noticed the fault.
    untried: BTreeMap<&'static str, bool>,
    /// The kinds of work that the run without faults had only once.
    pub rare_work: BTreeSet<String>,
    /// The command that the page names.
    command: String,
    /// The first run that has failed under a fault.
    pub first_failed: Option<Judged>,
}

impl<'a> Reports<'a> {
    pub fn new(judging: &'a Judging, command: String) -> Reports<'a> {
        let (
            suites,
            endings,
            explanations,
            page,
            spared_cases,
            spared_kinds,
            untried,
            rare_work,
            first_failed,
        ) = Default::default();
        Reports {
            judging,
            suites,
            endings,
            explanations,
            page,
            spared_cases,
            spared_kinds,
            untried,
            rare_work,
            command,
            first_failed,
        }
    }

    pub fn spare(&mut self, case: &'static str, reason: &'static str) {
        self.spared_cases.entry(reason).or_default().push(case);
    }

    pub fn add(&mut self, judged: Judged) -> Result<(), String> {
        let ending = self.judging.ending(&judged.verdict);
        self.endings.is_empty().then(|| print(HEADING));
        print(&judged.row(self.judging));
        self.endings.push(ending);
        self.explanations.add(&judged, self.judging);
        self.note_gaps(&judged);
        self.add_to_suite(&judged);
        self.judging.files.wants_page().then(|| self.page.add(&judged, self.judging));
        self.save()?;
        if ending == Ending::Broken && !judged.plan.steps.is_empty() {
            self.first_failed.get_or_insert(judged);
        }
        Ok(())
    }

    /// Prints the findings, what was not tried, and the last line.
    pub fn finish(&mut self) -> ExitCode {
        self.explanations.print();
        let notes = self.notes();
        (!notes.is_empty()).then(|| print(&format!("\nNot tried:\n  {}", notes.join("\n  "))));
        let (line, status) = self.result();
        let has_suspicions = status == 0 && self.explanations.has_suspicions();
        print(&format!(
            "\n{line}{}",
            if has_suspicions { ", with suspicions. --max-suspicions 0 makes those fail" } else { "" }
        ));
        ExitCode::from(status)
    }

    /// The last line, and the exit status.
    fn result(&self) -> (String, u8) {
        let count = |ending| self.endings.iter().filter(|it| **it == ending).count();
        let runs = counted(self.endings.len() as u64, "run");
        match (count(Ending::Broken), count(Ending::Inconclusive)) {
            (0, 0) => (format!("PASSED: {runs}"), 0),
            (0, open) => (format!("NO PROOF: {open} of {runs}"), 3),
            (failed, _) => (format!("FAILED: {failed} of {runs}"), 1),
        }
    }

    /// Only the standard faults are meant to try everything.
    fn note_gaps(&mut self, judged: &Judged) {
        let Some(spared) = &judged.spared_kinds else { return };
        self.spared_kinds.entry(judged.case).or_insert(spared.clone()).retain(|kind| spared.contains(kind));
        *self.untried.entry(judged.case).or_insert(true) &= judged.verdict.comeback == Comeback::Untried;
    }

    /// What the runs have not tried, a sentence each.
    fn notes(&self) -> Vec<String> {
        let cases =
            self.spared_cases.iter().map(|(reason, cases)| format!("{}: {reason}.", cases.join(", ")));
        let kinds = self.spared_kinds.iter().filter(|(_, kinds)| !kinds.is_empty()).map(|(case, kinds)| {
            format!("{case} never struck {}. Try more --runs, or a --fault.", listed(kinds))
        });
        let untried =
            Vec::from_iter(self.untried.iter().filter(|(_, is)| **is).map(|(case, _)| *case)).join(", ");
        let untried = (!untried.is_empty()).then(|| {
            format!("Recovery from {untried}: the program had ended before the fault interrupted it.")
        });
        let rare = (!self.rare_work.is_empty()).then(|| {
            format!(
                "Recovery of {}: each came only once without faults. If it recurs, give a longer --for.",
                listed(&self.rare_work)
            )
        });
        cases.chain(kinds).chain(untried).chain(rare).collect()
    }

    fn add_to_suite(&mut self, judged: &Judged) {
        let place = self.suites.iter().position(|suite| suite.name == judged.case).unwrap_or_else(|| {
            let promises = Kind::ALL.iter().map(|kind| kind.name().to_owned()).collect();
            self.suites.push(Suite { name: judged.case.into(), promises, ..Suite::default() });
            self.suites.len() - 1
        });
        let (suite, problems) = (&mut self.suites[place], judged.problems(self.judging));
        suite.passed += u64::from(problems.is_empty());
        suite.problems.extend(problems);
        suite.took += judged.took;
        let sum = |counts: &dyn Fn(&Finding) -> bool| {
            judged.verdict.findings.iter().filter(|it| counts(it)).map(|it| it.count).sum::<usize>() as f64
        };
        for kind in Kind::ALL {
            suite.add_figure(kind.name(), sum(&|it| it.kind == *kind && !it.is_suspicion));
        }
        suite.add_figure("suspicions", sum(&|it| it.is_suspicion && !it.is_accepted));
        let recovery = if let Comeback::After(time) = judged.verdict.comeback { time.as_millis() } else { 0 };
        suite.add_figure("recovery_s", recovery as f64 / 1000.0);
    }

    fn save(&self) -> Result<(), String> {
        self.judging
            .files
            .save_page(|| self.page.html(&self.result().0, &self.notes(), self.command.clone()))?;
        let results =
            || Results { program: "seawall-sim".into(), commit: commit(), suites: self.suites.clone() };
        self.judging.files.save_results(results)
    }
}

fn listed(kinds: &BTreeSet<String>) -> String {
    let more = (kinds.len() > KINDS_MAX).then(|| format!("{} more", kinds.len() - KINDS_MAX));
    Vec::from_iter(kinds.iter().take(KINDS_MAX).cloned().chain(more)).join(", ")
}
