//! Prints a row for each run as it ends, keeps the files of results up to date, and explains each kind of finding once.

use std::process::ExitCode;

use seawall_report::markup::counted;
use seawall_report::page::Ending;
use seawall_report::results::{Results, Suite};
use seawall_sim::verdict::Kind;

use super::judged::{Judged, labelled};
use super::judging::Judging;
use crate::cli::commit::commit;
use crate::cli::print;

const HEADING: &str = "case                   seed     time requests  errors  writes  failover  verdict";

/// The results of all runs so far.
pub struct Reports<'a> {
    judging: &'a Judging,
    suites: Vec<Suite>,
    endings: Vec<Ending>,
    explained: Vec<Explained>,
    /// How telling the run is whose page was written.
    shown: Option<(u8, usize, bool)>,
    /// The first run that has failed under a fault.
    pub first_failed: Option<Judged>,
}

/// The first of the findings that have one kind and one remedy.
struct Explained {
    /// Whether it is harmless for the status, whether it is a suspicion, its kind, and its remedy.
    class: (bool, bool, Option<Kind>, String),
    text: String,
    /// The cases that have such a finding.
    cases: Vec<&'static str>,
}

impl<'a> Reports<'a> {
    pub fn new(judging: &'a Judging) -> Reports<'a> {
        let (suites, endings, explained) = Default::default();
        Reports { judging, suites, endings, explained, shown: None, first_failed: None }
    }

    pub fn add(&mut self, judged: Judged) -> Result<(), String> {
        let ending = self.judging.ending(&judged.verdict);
        self.endings.is_empty().then(|| print(HEADING));
        print(&judged.row(self.judging));
        self.endings.push(ending);
        self.explain(&judged);
        self.add_to_suite(&judged);
        self.save(&judged, ending)?;
        if ending == Ending::Broken && !judged.plan.steps.is_empty() {
            self.first_failed.get_or_insert(judged);
        }
        Ok(())
    }

    /// Prints the findings and the last line.
    pub fn finish(&mut self) -> ExitCode {
        self.explained.sort_by_key(|it| (it.class.0, it.class.1));
        for Explained { text, cases, .. } in &self.explained {
            let others = Vec::from_iter((cases.len() > 1).then(|| cases[1..].join(", ")));
            print(format!("\n{text}{}", labelled("also in", &others)).trim_end());
        }
        let count = |ending| self.endings.iter().filter(|it| **it == ending).count();
        let runs = counted(self.endings.len() as u64, "run");
        let (line, status) = match (count(Ending::Broken), count(Ending::Inconclusive)) {
            (0, 0) => (format!("PASSED: {runs}"), 0),
            (0, open) => (format!("NO PROOF: {open} of {runs}"), 3),
            (failed, _) => (format!("FAILED: {failed} of {runs}"), 1),
        };
        let has_suspicions = status == 0 && self.explained.iter().any(|it| it.class.1);
        print(&format!(
            "\n{line}{}",
            if has_suspicions { ", with suspicions. --max-suspicions 0 makes those fail" } else { "" }
        ));
        ExitCode::from(status)
    }

    fn explain(&mut self, judged: &Judged) {
        let findings = judged.verdict.findings.iter().map(|it| {
            let class =
                (!self.judging.fails(it, &judged.verdict), it.is_suspicion, Some(it.kind), it.remedy.clone());
            (class, judged.describe(it, self.judging))
        });
        let doubt = judged.describe_doubt().map(|text| ((false, true, None, judged.case.to_owned()), text));
        for (class, text) in Vec::from_iter(findings.chain(doubt)) {
            match self.explained.iter_mut().find(|it| it.class == class) {
                Some(known) => {
                    known.cases.extend(Some(judged.case).filter(|case| !known.cases.contains(case)))
                }
                None => self.explained.push(Explained { class, text, cases: vec![judged.case] }),
            }
        }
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
        for class in Kind::ALL.iter().copied().map(Some).chain([None]) {
            let findings =
                judged.verdict.findings.iter().filter(|it| (!it.is_suspicion).then_some(it.kind) == class);
            suite.add_figure(
                class.map_or("suspicions", Kind::name),
                findings.map(|it| it.count).sum::<usize>() as f64,
            );
        }
    }

    /// The page shows the first of the worst runs that has the most findings.
    fn save(&mut self, judged: &Judged, ending: Ending) -> Result<(), String> {
        let badness = u8::from(ending != Ending::Held) + u8::from(ending == Ending::Broken);
        let rank = Some((badness, judged.verdict.findings.len(), !judged.plan.steps.is_empty()));
        if rank > self.shown {
            self.shown = rank;
            self.judging.files.save_page(|| judged.page.clone())?;
        }
        let results =
            || Results { program: "seawall-sim".into(), commit: commit(), suites: self.suites.clone() };
        self.judging.files.save_results(results)
    }
}
