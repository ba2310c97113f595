//! The findings of all runs as text. Each kind is explained once, and those that the program can mend stand apart from
//! those that need another deployment.

use std::collections::BTreeSet;

use seawall_report::page::Ending;
use seawall_sim::verdict::{Finding, Kind};

use super::judged::{Judged, labelled};
use super::judging::Judging;
use crate::cli::print;

/// The parts of the text, in their order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    OfProgram,
    /// It has the options of a deployment that prevents its findings.
    OfDeployment(String),
    Doubts,
    WithinLimits,
    Suspicions,
}

/// The first of the findings that have one kind and one remedy.
struct Explained {
    part: Part,
    /// The kind and the remedy, or else the reason why a run proves nothing.
    class: (Option<Kind>, String),
    text: String,
    /// The options that would accept all of them.
    accept: BTreeSet<String>,
    /// The cases that have such a finding.
    cases: Vec<&'static str>,
}

#[derive(Default)]
pub struct Explanations(Vec<Explained>);

impl Explanations {
    pub fn add(&mut self, judged: &Judged, judging: &Judging) {
        for finding in judged.verdict.findings.iter().filter(|it| !it.is_accepted) {
            let fails = judging.fails(finding, &judged.verdict);
            let class = (Some(finding.kind), format!("{}{}", finding.is_suspicion, finding.remedy));
            let explained =
                self.entry(Part::of(finding, fails), class, judged.case, judged.describe(finding, judging));
            explained.accept.extend(finding.accept.iter().filter(|_| fails).cloned());
        }
        let is_open = judging.ending(&judged.verdict) == Ending::Inconclusive;
        if let Some((why, text)) =
            judged.verdict.doubt.as_ref().filter(|_| is_open).zip(judged.describe_doubt())
        {
            self.entry(Part::Doubts, (None, why.replace(char::is_numeric, "")), judged.case, text);
        }
    }

    fn entry(
        &mut self,
        part: Part,
        class: (Option<Kind>, String),
        case: &'static str,
        text: String,
    ) -> &mut Explained {
        let place = self.0.iter().position(|it| it.part == part && it.class == class).unwrap_or_else(|| {
            self.0.push(Explained { part, class, text, accept: BTreeSet::new(), cases: Vec::new() });
            self.0.len() - 1
        });
        let explained = &mut self.0[place];
        explained.cases.extend(Some(case).filter(|case| !explained.cases.contains(case)));
        explained
    }

    pub fn has_suspicions(&self) -> bool {
        self.0.iter().any(|it| it.part == Part::Suspicions)
    }

    pub fn print(&mut self) {
        self.0.sort_by(|one, other| one.part.cmp(&other.part));
        for part in self.0.chunk_by(|one, next| one.part == next.part) {
            print(&format!("\n== {} ==", part[0].part.heading()));
            for Explained { text, accept, cases, .. } in part {
                let (accept, others) =
                    (labelled("accept", &[joined(accept)]), labelled("also in", &[cases[1..].join(", ")]));
                print(format!("\n{text}{accept}{others}").trim_end());
            }
        }
    }
}

impl Part {
    fn of(finding: &Finding, fails: bool) -> Part {
        match (&finding.deployment, fails) {
            (Some(options), true) => Part::OfDeployment(options.clone()),
            (None, true) => Part::OfProgram,
            (_, false) if finding.is_suspicion => Part::Suspicions,
            (_, false) => Part::WithinLimits,
        }
    }

    fn heading(&self) -> String {
        match self {
            Part::OfProgram => "What the program can mend".into(),
            Part::OfDeployment(options) => format!("What only another deployment rules out: try {options}"),
            Part::Doubts => "What proves nothing".into(),
            Part::WithinLimits => "What is within your limits".into(),
            Part::Suspicions => "What may be harmless".into(),
        }
    }
}

/// The options as one line. Of several limits with the same name it has the largest.
fn joined(options: &BTreeSet<String>) -> String {
    let (limits, patterns): (Vec<_>, Vec<_>) =
        options.iter().map(String::as_str).partition(|it| it.starts_with("--max-"));
    Vec::from_iter(patterns.into_iter().chain(limits.into_iter().max_by_key(|it| (it.len(), *it)))).join(" ")
}
