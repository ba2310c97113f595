//! How a checker reports a broken rule as data, although verdicts are passed on as text.
//!
//! ```text
//! const ONE_WRITER: Rule = Rule::new("one-writer", "Each replication ID has one primary.").of("P4");
//! return Err(ONE_WRITER.broken(format!("nodes {a} and {b} both write it")).servers([a, b]).into());
//! ```
//!
//! Turning a finding into its text puts it into the record, if one is kept. Callers may wrap or drop that text.
//! [`Record::finding`] finds the data again by the text that has reached the verdict.

use std::cell::Cell;
use std::time::Duration;

use super::{Record, sink};

/// A rule that a checker checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rule {
    /// The name of the check. It is the same for all failures of that check, and stays so in later versions.
    pub name: &'static str,
    /// What must hold, in one sentence.
    pub text: &'static str,
    /// The promise of docs/promises.md that the rule belongs to, such as `P4`.
    pub promise: Option<&'static str>,
    /// The kind of step that breaks it. The last such step of the first witness is named as the cause.
    pub step: Option<Step>,
}

/// A kind of step that a server takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Step {
    /// It starts.
    Start,
    /// Its process ends.
    End,
    /// It becomes a primary.
    Promotion,
    /// It becomes a replica.
    Demotion,
    /// Its link to its primary comes up.
    Resync,
    /// It takes another replication ID.
    Stream,
    /// It takes another configuration epoch.
    Epoch,
    /// It votes.
    Vote,
}

impl Rule {
    /// The rule of a failure whose checker has named none.
    pub const EXPECTED: Rule =
        Rule::new("expected", "Each step of the scenario has the result that it expects.");
    /// The rule that a panic breaks.
    pub const NO_PANIC: Rule =
        Rule::new("no-panic", "No node panics, and the run ends within its time limit.");
    /// The rule of a user's own client. No server is at fault if it is broken.
    pub const OWN_CHECK: Rule =
        Rule::new("own-check", "The assertions and the check of the user's script hold.");

    /// A rule with its name, and the sentence that says what must hold.
    pub const fn new(name: &'static str, text: &'static str) -> Rule {
        Rule { name, text, promise: None, step: None }
    }

    /// The same rule, as a part of this promise.
    pub const fn of(self, promise: &'static str) -> Rule {
        Rule { promise: Some(promise), ..self }
    }

    /// The same rule, which is broken by this kind of step. Otherwise it is broken by what the checker has seen.
    pub const fn after(self, step: Step) -> Rule {
        Rule { step: Some(step), ..self }
    }

    /// Whether the check of this name only says that something has taken too long. All others are about safety.
    #[doc(hidden)]
    pub fn is_time_limit(name: &str) -> bool {
        "at-rest backlog-shrinks cluster-in-time converges failover-time group-failover groups-served healthy-serves primary-named \
         replacement replica-converges served wait-reason"
            .split(' ')
            .any(|limit| limit == name)
    }

    /// The rule of the last finding that has become a text.
    pub(crate) fn take_last() -> Option<Rule> {
        LAST.take()
    }

    /// The finding that this rule is broken now. `text` says how, and becomes the verdict.
    pub fn broken(self, text: impl Into<String>) -> Finding {
        let at = sink::moment().map(|(now, _)| now);
        let (nodes, keys, lost) = Default::default();
        Finding {
            rule: self,
            text: text.into(),
            nodes,
            keys,
            lost,
            since: None,
            at,
            step: None,
            compared: None,
        }
    }
}

/// A broken rule with its witness.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Finding {
    /// The rule.
    pub rule: Rule,
    /// What was seen.
    pub text: String,
    /// The names of the machines that show it. The one that is most likely at fault comes first.
    pub nodes: Vec<String>,
    /// The keys that show it.
    pub keys: Vec<Vec<u8>>,
    /// The first moment that matters, such as the one at which a lost write was sent.
    pub since: Option<Duration>,
    /// When it was seen. `None` if that was after the run.
    pub at: Option<Duration>,
    /// The parts of a lost write: keys, each with the value or element that shows the write, if there is one.
    #[doc(hidden)]
    pub lost: Vec<(Vec<u8>, Option<Vec<u8>>)>,
    /// What the first machine did wrong, if the first line of the text does not say that.
    #[doc(hidden)]
    pub step: Option<String>,
    /// If the data of the first two machines differ: when the second one had the other data.
    #[doc(hidden)]
    pub compared: Option<Duration>,
}

impl Finding {
    /// Adds the machine with this name to the witness.
    pub fn machine(mut self, name: impl Into<String>) -> Finding {
        let name = name.into();
        if !self.nodes.contains(&name) {
            self.nodes.push(name);
        }
        self
    }

    /// Adds the servers with these numbers to the witness.
    pub fn servers(self, numbers: impl IntoIterator<Item = usize>) -> Finding {
        numbers.into_iter().fold(self, |finding, number| finding.machine(format!("server-{number}")))
    }

    /// Adds the sentinels with these numbers to the witness.
    pub fn sentinels(self, numbers: impl IntoIterator<Item = usize>) -> Finding {
        numbers.into_iter().fold(self, |finding, number| finding.machine(format!("sentinel-{number}")))
    }

    /// Adds a key to the witness.
    pub fn key(mut self, key: impl AsRef<[u8]>) -> Finding {
        if !self.keys.iter().any(|other| other == key.as_ref()) {
            self.keys.push(key.as_ref().to_vec());
        }
        self
    }

    /// Adds a part of a lost write. Its way is then followed through all servers.
    pub fn lost(mut self, key: &[u8], element: Option<&[u8]>) -> Finding {
        self.lost.push((key.to_vec(), element.map(<[u8]>::to_vec)));
        self.key(key)
    }

    /// Says what the first machine did wrong, such as `answers GET with 5`.
    pub fn step(self, step: impl Into<String>) -> Finding {
        Finding { step: Some(step.into()), ..self }
    }

    /// Says that the first machine has other data now than the second one had at this time. The keys that differ
    /// are then found by running the seed again.
    pub fn compared(self, then: Duration) -> Finding {
        Finding { compared: Some(then), ..self }
    }

    /// Sets the first moment that matters, by true time.
    pub fn since(self, since: Duration) -> Finding {
        Finding { since: Some(since), ..self }
    }

    /// Sets the moment at which it was seen, by true time.
    pub fn at(self, at: Duration) -> Finding {
        Finding { at: Some(at), ..self }
    }
}

thread_local!(static LAST: Cell<Option<Rule>> = const { Cell::new(None) });

impl From<Finding> for String {
    fn from(finding: Finding) -> String {
        LAST.set(Some(finding.rule));
        let text = finding.text.clone();
        sink::with_any(|sink| sink.record.findings.push(finding));
        text
    }
}

impl Record {
    /// The finding behind the text of a failed verdict. If one wraps another, the inner one counts.
    pub fn finding(&self, verdict: &str) -> Finding {
        let place =
            |finding: &Finding| verdict.find(finding.text.trim_end()).filter(|_| !finding.text.is_empty());
        let placed = self.findings.iter().filter_map(|finding| Some((place(finding)?, finding)));
        let first =
            placed.min_by_key(|(place, finding)| (place + finding.text.trim_end().len(), finding.text.len()));
        match first {
            _ if verdict.starts_with("panicked") => Rule::NO_PANIC.broken(verdict),
            Some((_, finding)) => finding.clone(),
            None => Rule::EXPECTED.broken(verdict),
        }
    }
}
