//! One run of a program that is over, as a line, as text, and for reports. None of them has a password.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_report::page::{Ending, Story};
use seawall_report::results::{Failure, Problem};
use seawall_sim::serve::program::{Plan, Ran};
use seawall_sim::serve::{Ended, Options};
use seawall_sim::verdict::{Comeback, Finding, Kind, Secrets, Verdict};

use super::judging::Judging;
use super::replay::Replay;

const OUTPUT_LINES_MAX: usize = 12;
const OUTPUT_LETTERS_MAX: usize = 200;

pub struct Judged {
    pub case: &'static str,
    /// What happens in it, in a sentence.
    pub about: &'static str,
    pub seed: u64,
    pub verdict: Verdict,
    /// The faults that repeat it.
    pub plan: Plan,
    /// The command that does so. Empty for `serve`, which does not know its program.
    pub replay: String,
    /// The real time that it has taken.
    pub took: Duration,
    /// Its charts as markup. Empty unless a page is wanted.
    pub charts: String,
    /// For a standard fault, the kinds of requests that it is meant for, and has not struck.
    pub spared_kinds: Option<BTreeSet<String>>,
    /// No further run may follow.
    pub is_last: bool,
    pub secrets: Secrets,
    /// The last lines that the program has printed.
    output: Vec<String>,
    /// Those of the user's check.
    check_output: Vec<String>,
    leftovers: usize,
}

impl Judged {
    pub fn new(case: &'static str, verdict: Verdict, ended: &Ended, options: &Options) -> Judged {
        let secrets = ended.observed.as_ref().map_or(options.secrets(), |it| it.secrets().clone());
        let is_unstruck = verdict.doubt.is_some() && ended.replay().len() < options.steps.len();
        let steps = if is_unstruck { options.steps.clone() } else { ended.replay() };
        let (plan, seed) = (Plan { steps, sides: options.sides.clone(), ..Plan::default() }, options.seed);
        let about =
            if plan.steps.is_empty() { "No fault is planned." } else { "The faults that you have given." };
        let (replay, took, charts, spared_kinds, is_last, output, check_output, leftovers) =
            Default::default();
        let mut judged = Judged {
            case,
            about,
            seed,
            verdict,
            plan,
            replay,
            took,
            charts,
            spared_kinds,
            is_last,
            secrets,
            output,
            check_output,
            leftovers,
        };
        judged.verdict.doubt = judged.verdict.doubt.map(|why| judged.secrets.mask_text(&why));
        judged
    }

    pub(super) fn of_program(mut self, ran: &Ran, replay: &Replay, lacks_sentinels: bool) -> Judged {
        self.plan.lacks_sentinels = lacks_sentinels;
        let [output, check_output] =
            [&ran.output, &ran.check_output].map(|text| last_lines(&self.secrets.mask_text(text)));
        let replay = replay.command(&self.plan, self.seed, &self.secrets);
        Judged {
            replay,
            took: ran.took,
            is_last: ran.is_abandoned,
            leftovers: ran.leftovers,
            output,
            check_output,
            ..self
        }
    }

    /// Its row in the table of runs.
    pub(super) fn row(&self, judging: &Judging) -> String {
        let word = match judging.ending(&self.verdict) {
            Ending::Held => "ok",
            Ending::Broken => "FAILED",
            Ending::Inconclusive => "NO PROOF",
        };
        let (Verdict { requests, errors, writes, .. }, took) = (&self.verdict, self.took.as_secs_f64());
        let (failover, recovery) = (if self.verdict.has_failover { "yes" } else { "no" }, self.recovery());
        format!(
            "{:<22} {:>4} {took:>6.1} s {requests:>8} {errors:>7} {writes:>7}  {failover:<8}  {recovery:>8}  {word:<8} {}",
            self.case,
            self.seed,
            self.found()
        )
        .trim_end()
        .into()
    }

    /// The time of its recovery, as a table has it.
    pub(super) fn recovery(&self) -> String {
        match self.verdict.comeback {
            Comeback::After(time) => format!("{:.1} s", time.as_secs_f64()),
            Comeback::Never => "never".into(),
            Comeback::Unknown => "?".into(),
            _ => "-".into(),
        }
    }

    /// Its findings in a few words.
    pub(super) fn found(&self) -> String {
        let found = self.verdict.findings.iter().map(|finding| match finding.kind {
            Kind::Failed => "the program failed".into(),
            Kind::Check => "your check failed".into(),
            Kind::Slow => "too slow".into(),
            kind if finding.is_accepted && finding.is_suspicion => {
                format!("{} {} (accepted suspicion)", finding.count, kind.name())
            }
            kind if finding.is_accepted => format!("{} {} (accepted)", finding.count, kind.name()),
            kind if finding.is_suspicion => format!("{} {} (suspicion)", finding.count, kind.name()),
            kind => format!("{} {}", finding.count, kind.name()),
        });
        let left = (self.leftovers > 0).then(|| format!("killed {} that it left running", self.leftovers));
        Vec::from_iter(found.chain(left)).join(", ")
    }

    /// How much a finding counts.
    pub(super) fn word(&self, finding: &Finding, judging: &Judging) -> &'static str {
        match (finding.is_suspicion, judging.fails(finding, &self.verdict)) {
            _ if finding.is_accepted => "accepted",
            (true, _) => "suspicion",
            (false, true) => "FOUND",
            (false, false) => "within the limit",
        }
    }

    /// The printed lines that may explain a finding.
    pub(super) fn output_for(&self, finding: &Finding) -> &[String] {
        match finding.kind {
            Kind::Check => &self.check_output,
            _ if shows_output(finding) => &self.output,
            _ => &[],
        }
    }

    pub(super) fn describe(&self, finding: &Finding, judging: &Judging) -> String {
        let head = format!(
            "{}: {} ({}, {})\n",
            self.word(finding, judging),
            finding.summary,
            finding.kind.name(),
            self.case
        );
        let parts = [
            labelled("requests", &finding.requests),
            labelled("fault", &[&self.verdict.faults]),
            labelled("cause", &[&finding.cause]),
            labelled("output", self.output_for(finding)),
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

    /// Empty if it has passed.
    pub(super) fn problems(&self, judging: &Judging) -> Vec<Problem> {
        let problem = |text, failure| Problem { seed: self.seed, text, replay: self.replay.clone(), failure };
        let failing = self.verdict.findings.iter().filter(|finding| judging.fails(finding, &self.verdict));
        let text = |it: &Finding| self.describe(it, judging) + &labelled("accept", &[it.accept.join(" ")]);
        let all = Vec::from_iter(failing.map(|it| problem(text(it), Some(self.failure(it)))));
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

fn last_lines(text: &str) -> Vec<String> {
    let lines = text.lines().rev().filter(|line| !line.trim().is_empty()).take(OUTPUT_LINES_MAX);
    let mut last = Vec::from_iter(
        lines.map(|line| format!("{line:.OUTPUT_LETTERS_MAX$}").replace(char::is_control, " ")),
    );
    last.reverse();
    last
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
