//! Explains a failed run in five sentences: the promise, the witness, the steps before, the event that broke the
//! promise, and the faults.
//!
//! A checker only reports what it has seen. The rest comes from running the seed again, with the witness's keys
//! followed through all servers. Nothing here knows whether a bug was injected.
//!
//! | file | job |
//! |---|---|
//! | `witness` | the machines, keys and times of a finding |
//! | `difference` | which keys differ between two servers, and which step has made them differ |
//! | `lost` | where a lost write was, and what has removed it |
//! | `cause` | the step behind any other finding, and the faults near it |
//! | `state` | the activities and the settings of the server at fault |
//! | `page`, `tracks` | the page of a run |
//! | `promises` | which promises a scenario checks |

mod cause;
mod difference;
mod lost;
mod page;
mod promises;
mod state;
mod tracks;
mod witness;

use std::fmt;

use seawall_report::page::Story;
use seawall_report::results::Failure;

pub use page::Page;
#[doc(hidden)]
pub use page::servers_of_program;
pub use promises::{promises_of, promises_of_written};

use crate::events::{self, Finding, Record, Request, Rule, printable, seconds};
use cause::Cause;
use witness::Witness;

/// Most keys that are followed. Each is read after every write to its server.
const FOLLOWED_MAX: usize = 4;
/// Most steps that are shown.
const STEPS_MAX: usize = 7;

/// Why a run has failed.
#[derive(Debug)]
pub struct Explanation {
    finding: Finding,
    story: Story,
    record: Record,
    witness: Witness,
    cause: Cause,
}

/// Explains the `verdict` of a run that has left this record. `rerun` has to repeat that run. It is called once or twice.
pub fn explain(outline: &Record, verdict: &str, rerun: impl Fn()) -> Explanation {
    let mut finding = outline.finding(verdict);
    let differences = difference::find(outline, &finding, &rerun);
    finding.keys.extend(differences.iter().map(|difference| difference.key.clone()));
    let record = events::record(Request::everything().follow(followed(&finding)), rerun).1;
    let witness = Witness::of(&finding, &record);
    let is_between_servers = finding.compared.is_some() || finding.nodes.len() > 1;
    let cause = lost::cause(&record, &finding, &witness)
        .or_else(|| {
            difference::cause(&record, &witness).filter(|_| is_between_servers && !differences.is_empty())
        })
        .unwrap_or_else(|| cause::of_rule(&record, &finding, &witness));
    let witness = witness.led_by(cause.node);
    let story = match finding.rule == Rule::OWN_CHECK {
        true => tell_of_script(&record, &finding),
        false => tell(&record, &finding, &witness, &cause, &differences),
    };
    Explanation { finding, story, record, witness, cause }
}

fn followed(finding: &Finding) -> Vec<events::keys::Followed> {
    match finding.lost.is_empty() {
        true => finding.keys.iter().take(FOLLOWED_MAX).map(|key| (key.clone(), None)).collect(),
        false => finding.lost.iter().take(FOLLOWED_MAX).cloned().collect(),
    }
}

fn tell(
    record: &Record,
    finding: &Finding,
    witness: &Witness,
    cause: &Cause,
    differences: &[difference::Difference],
) -> Story {
    let rule = finding.rule;
    let step = |step: &cause::Line| {
        printable(&format!("{}  {}  {}", seconds(step.at), record.name(step.node), step.text))
    };
    let seen = witness.describe(finding, record) + &difference::describe(differences);
    let steps = &cause.steps[cause.steps.len().saturating_sub(STEPS_MAX)..];
    Story {
        promise: format!("{}, check {}: {}", rule.promise.unwrap_or("Invariant"), rule.name, rule.text),
        witness: printable(&seen),
        steps: steps.iter().chain(&state::lines(record, cause)).map(step).collect(),
        cause: printable(&cause.sentence(record, &seen)),
        faults: printable(&cause::faults(record, witness, cause)),
    }
}

/// The simulator does not know what a user's check is about, so it names no server.
fn tell_of_script(record: &Record, finding: &Finding) -> Story {
    let describe =
        |fault: &events::Fault| format!("{} at {}", record.describe_fault(fault), seconds(fault.from));
    let faults: Vec<String> = record.faults.iter().rev().take(STEPS_MAX).rev().map(describe).collect();
    Story {
        promise: format!("Your own, check {}: {}", finding.rule.name, finding.rule.text),
        witness: printable(finding.text.lines().next().unwrap_or_default()),
        steps: Vec::new(),
        cause: "The script has found this itself. The servers have kept their promises.".into(),
        faults: match record.faults.len() {
            0 => "No fault has struck.".into(),
            all => printable(&format!("Of {all}, the last: {}.", faults.join("; "))),
        },
    }
}

impl Explanation {
    /// What the checker has found.
    pub fn finding(&self) -> &Finding {
        &self.finding
    }

    /// The explanation as data, for JUnit and JSON.
    pub fn failure(&self) -> Failure {
        Failure {
            promise: self.finding.rule.promise.map(str::to_owned),
            check: self.finding.rule.name.to_owned(),
            nodes: self.witness.nodes.iter().map(|node| self.record.name(*node).to_owned()).collect(),
            keys: self.finding.keys.iter().map(|key| key.escape_ascii().to_string()).collect(),
            time: Some((self.witness.since.min(self.cause.at), self.witness.at)),
            story: self.story.clone(),
            shrink: None,
        }
    }
}

/// The five sentences, each with its label.
impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = self.story.lines().into_iter().map(|(label, text)| format!("  {label:<10}{text}"));
        f.write_str(&lines.collect::<Vec<_>>().join("\n"))
    }
}
