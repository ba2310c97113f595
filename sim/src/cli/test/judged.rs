//! One run of a program that is over, as a line, as text, and for reports. None of them has a password.

use std::time::Duration;

use seawall_report::markup::{counted, escape};
use seawall_report::page::{Ending, Story};
use seawall_report::results::{Failure, Problem};
use seawall_sim::serve::program::{Plan, Ran};
use seawall_sim::serve::{Ended, Options};
use seawall_sim::verdict::{Finding, Kind, Secrets, Verdict};

use super::judging::Judging;
use super::replay::Replay;

const OUTPUT_LINES_MAX: usize = 12;
const OUTPUT_LETTERS_MAX: usize = 200;

pub struct Judged {
    pub case: &'static str,
    pub seed: u64,
    pub verdict: Verdict,
    /// The faults that repeat it.
    pub plan: Plan,
    /// The command that does so. Empty for `serve`, which does not know its program.
    pub replay: String,
    /// The real time that it has taken.
    pub took: Duration,
    /// Empty unless a page is wanted.
    pub page: String,
    /// No further run may follow.
    pub is_last: bool,
    pub secrets: Secrets,
    /// The last lines that the program has printed.
    output: Vec<String>,
    leftovers: usize,
}

impl Judged {
    pub fn new(case: &'static str, mut verdict: Verdict, ended: &Ended, options: &Options) -> Judged {
        let secrets = ended.observed.as_ref().map_or(options.secrets(), |it| it.secrets().clone());
        let steps = if verdict.doubt.is_some() && !options.steps.is_empty() {
            options.steps.clone()
        } else {
            ended.replay()
        };
        let (plan, seed) = (Plan { steps, sides: options.sides.clone() }, options.seed);
        verdict.doubt = verdict.doubt.map(|why| secrets.mask_text(&why));
        let (replay, took, page, is_last, output, leftovers) = Default::default();
        Judged { case, seed, verdict, plan, replay, took, page, is_last, secrets, output, leftovers }
    }

    pub(super) fn of_program(self, ran: &Ran, replay: &Replay) -> Judged {
        let text = self.secrets.mask_text(&ran.output);
        let lines = text.lines().rev().filter(|line| !line.trim().is_empty()).take(OUTPUT_LINES_MAX);
        let mut output = Vec::from_iter(
            lines.map(|line| format!("{line:.OUTPUT_LETTERS_MAX$}").replace(char::is_control, " ")),
        );
        output.reverse();
        let replay = replay.command(&self.plan, self.seed, &self.secrets);
        Judged { replay, took: ran.took, is_last: ran.is_abandoned, leftovers: ran.leftovers, output, ..self }
    }

    /// Its row in the table of runs.
    pub(super) fn row(&self, judging: &Judging) -> String {
        let word = match judging.ending(&self.verdict) {
            Ending::Held => "ok",
            Ending::Broken => "FAILED",
            Ending::Inconclusive => "NO PROOF",
        };
        let found = self.verdict.findings.iter().map(|finding| match finding.kind {
            Kind::Failed => "the program failed".into(),
            kind => format!(
                "{} {}{}",
                finding.count,
                kind.name(),
                if finding.is_suspicion { " (suspicion)" } else { "" }
            ),
        });
        let left = (self.leftovers > 0).then(|| format!("killed {} that it left running", self.leftovers));
        let (Verdict { requests, errors, writes, .. }, took) = (&self.verdict, self.took.as_secs_f64());
        let failover = if self.verdict.has_failover { "yes" } else { "no" };
        let found = Vec::from_iter(found.chain(left)).join(", ");
        format!(
            "{:<22} {:>4} {took:>6.1} s {requests:>8} {errors:>7} {writes:>7}  {failover:<8}  {word:<8} {found}",
            self.case, self.seed
        )
        .trim_end()
        .into()
    }

    /// All that there is to say about it.
    pub(super) fn text(&self, judging: &Judging) -> String {
        let findings = self.verdict.findings.iter().map(|finding| self.describe(finding, judging));
        let (requests, writes) = (self.verdict.requests as u64, self.verdict.writes as u64);
        let head = format!("{}, {}\n", counted(requests, "request"), counted(writes, "acknowledged write"));
        Vec::from_iter([head].into_iter().chain(findings).chain(self.describe_doubt())).join("\n")
    }

    pub(super) fn describe(&self, finding: &Finding, judging: &Judging) -> String {
        let word = match (finding.is_suspicion, judging.fails(finding, &self.verdict)) {
            (true, _) => "suspicion",
            (false, true) => "FOUND",
            (false, false) => "within the limit",
        };
        let output = if shows_output(finding) { &self.output[..] } else { &[] };
        let head = format!("{word}: {} ({}, {})\n", finding.summary, finding.kind.name(), self.case);
        let parts = [
            labelled("requests", &finding.requests),
            labelled("fault", &[&self.verdict.faults]),
            labelled("cause", &[&finding.cause]),
            labelled("output", output),
            labelled("prevent", &[&finding.remedy]),
            labelled("replay", &[&self.replay]),
        ];
        head + &parts.concat()
    }

    pub(super) fn describe_doubt(&self) -> Option<String> {
        let is_shown = self.verdict.findings.iter().any(shows_output);
        let (why, output) =
            (self.verdict.doubt.as_ref()?, labelled("output", if is_shown { &[] } else { &self.output[..] }));
        Some(format!("NO PROOF: {why} ({})\n{output}", self.case))
    }

    /// The opening of its page.
    pub(super) fn html(&self) -> String {
        let doubt = self.verdict.doubt.iter().map(|why| format!("<p>{}</p>\n", escape(why)));
        doubt.chain(self.verdict.findings.iter().map(|finding| self.story(finding).html())).collect()
    }

    /// Empty if it has passed.
    pub(super) fn problems(&self, judging: &Judging) -> Vec<Problem> {
        let problem = |text, failure| Problem { seed: self.seed, text, replay: self.replay.clone(), failure };
        let failing = self.verdict.findings.iter().filter(|finding| judging.fails(finding, &self.verdict));
        let all =
            Vec::from_iter(failing.map(|it| problem(self.describe(it, judging), Some(self.failure(it)))));
        if all.is_empty() {
            Vec::from_iter(self.describe_doubt().map(|text| problem(text, None)))
        } else {
            all
        }
    }

    fn failure(&self, finding: &Finding) -> Failure {
        Failure {
            promise: Some(finding.kind.name().into()),
            check: finding.kind.name().into(),
            nodes: finding.nodes.clone(),
            keys: finding.keys.clone(),
            time: finding.time,
            story: self.story(finding),
            shrink: self
                .replay
                .split_once(" -- ")
                .map(|(options, program)| format!("{options} --shrink -- {program}")),
        }
    }

    fn story(&self, finding: &Finding) -> Story {
        Story {
            promise: finding.kind.promise().into(),
            witness: format!("{}{}", if finding.is_suspicion { "suspicion: " } else { "" }, finding.summary),
            steps: finding.requests.clone(),
            cause: format!("{} To prevent it: {}", finding.cause, finding.remedy),
            faults: self.verdict.faults.clone(),
        }
    }
}

fn shows_output(finding: &Finding) -> bool {
    matches!(finding.kind, Kind::Failed | Kind::Stuck)
}

pub(super) fn labelled(label: &str, lines: &[impl AsRef<str>]) -> String {
    let labels = std::iter::once(label).chain(std::iter::repeat(""));
    labels
        .zip(lines.iter().filter(|line| !line.as_ref().is_empty()))
        .map(|(label, line)| format!("  {label:<10}{}\n", line.as_ref()))
        .collect()
}
