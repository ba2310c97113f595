//! A *finding*, which is one kind of harm that a run has done to a program, and requests as lines of text.
//!
//! A finding is a *suspicion* if the traffic also has a harmless explanation. Keys and values come from the program,
//! and reports end up in terminals and CI logs. So they are escaped, cut off, and free of passwords.

use std::collections::BTreeSet;
use std::time::Duration;

use super::evidence::Evidence;
use super::log::Log;
use super::operation::Operation;
use crate::events::printable;
use crate::request;
use crate::session::Words;

/// A finding shows at most this number of requests.
const LINES_MAX: usize = 6;
const WORD_BYTES_MAX: usize = 40;
const COMMAND_LETTERS_MAX: usize = 110;
const REPLY_LETTERS_MAX: usize = 60;

/// What has happened to a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Kind {
    /// An acknowledged write is gone.
    Lost,
    /// A write and its retry have both run.
    Duplicate,
    /// A lock was granted while it was held.
    SecondHolder,
    /// Some work was not served again, or the program did not end.
    Stuck,
    /// The program has ended with an error.
    Failed,
    /// Some work was served again only after the time that the user allows.
    Slow,
    /// The user's own check has failed.
    Check,
}

impl Kind {
    /// All kinds.
    pub const ALL: &[Kind] = &[
        Kind::Lost,
        Kind::Duplicate,
        Kind::SecondHolder,
        Kind::Stuck,
        Kind::Failed,
        Kind::Slow,
        Kind::Check,
    ];

    /// Its name in reports.
    pub fn name(self) -> &'static str {
        ["lost", "duplicate", "second-holder", "stuck", "failed", "slow", "check"][self as usize]
    }

    /// What a run without such a finding has shown.
    pub fn promise(self) -> &'static str {
        match self {
            Kind::Lost => "No acknowledged write is lost.",
            Kind::Duplicate => "No retry does a write twice.",
            Kind::SecondHolder => "A lock has one holder at a time.",
            Kind::Stuck => "The program goes on when the deployment has recovered.",
            Kind::Failed => "The program ends with status 0.",
            Kind::Slow => "The program goes on within the time of --max-recovery.",
            Kind::Check => "The command of --check ends with status 0.",
        }
    }

    /// The option that accepts any finding of this kind, unless that takes an argument which depends on the finding.
    fn accepting_option(self) -> Option<&'static str> {
        match self {
            Kind::SecondHolder => Some("--max-second-holders any"),
            Kind::Stuck => Some("--max-stuck any"),
            Kind::Failed => Some("--max-failed 1"),
            Kind::Lost | Kind::Duplicate | Kind::Slow | Kind::Check => None,
        }
    }
}

/// All cases of one kind and one cause in a run. The texts are plain.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Finding {
    /// What has happened.
    pub kind: Kind,
    /// Whether the traffic also has a harmless explanation.
    pub is_suspicion: bool,
    /// Whether the user has said that the program can bear it.
    pub is_accepted: bool,
    /// The options that would say so.
    pub accept: Vec<String>,
    /// The options for a deployment that prevents it, if no change of the program can.
    pub deployment: Option<String>,
    /// The number of writes, grants or processes.
    pub count: usize,
    /// The finding in one sentence.
    pub summary: String,
    /// The first requests that show it, a line each.
    pub requests: Vec<String>,
    /// How it came about.
    pub cause: String,
    /// What would have prevented it.
    pub remedy: String,
    /// The servers that got these requests.
    pub nodes: Vec<String>,
    /// The keys that they have changed.
    pub keys: Vec<String>,
    /// When the first and the last of them were sent.
    pub time: Option<(Duration, Duration)>,
}

/// Why a write was lost, and what would have kept it.
pub(super) struct Loss {
    pub cause: String,
    pub remedy: String,
    /// The options for a deployment that would have kept it.
    pub deployment: Option<String>,
}

impl Finding {
    /// A certain finding without a cause and a remedy yet. `witnesses` are the operations that show it, by their places
    /// in the log. Only the first few are printed.
    pub(super) fn new(
        kind: Kind,
        count: usize,
        summary: String,
        evidence: &Evidence<'_>,
        witnesses: &[usize],
    ) -> Finding {
        let (log, shown) = (evidence.log, &witnesses[..witnesses.len().min(LINES_MAX)]);
        let operations = || shown.iter().map(|id| evidence.operation(*id));
        let times = || witnesses.iter().map(|id| evidence.operation(*id).sent);
        let more =
            (witnesses.len() > shown.len()).then(|| format!("and {} more", witnesses.len() - shown.len()));
        let keys = operations().flat_map(|it| it.changes.iter().take(LINES_MAX)).map(|it| log.word(&it.key));
        Finding {
            kind,
            is_suspicion: false,
            is_accepted: false,
            accept: Vec::from_iter(kind.accepting_option().map(String::from)),
            deployment: None,
            count,
            summary,
            requests: operations().map(|it| log.line(it)).chain(more).collect(),
            cause: String::new(),
            remedy: String::new(),
            nodes: distinct(shown.iter().map(|id| evidence.connection(*id).node.clone())),
            keys: distinct(keys),
            time: times().min().zip(times().max()),
        }
    }

    /// Adds how the finding came about, and what would have prevented it.
    pub(super) fn because(self, cause: impl Into<String>, remedy: impl Into<String>) -> Finding {
        Finding { cause: cause.into(), remedy: remedy.into(), ..self }
    }

    /// Adds the cause and the remedies for a lost write.
    pub(super) fn because_of(self, Loss { cause, remedy, deployment }: Loss) -> Finding {
        Finding { deployment, ..self.because(cause, remedy) }
    }

    /// Makes it a suspicion, if there is a harmless explanation.
    pub(super) fn unless(self, explanation: Option<&str>) -> Finding {
        let Some(explanation) = explanation else { return self };
        Finding { is_suspicion: true, cause: format!("{} {explanation}", self.cause), ..self }
    }
}

/// Sorts texts, and keeps each once.
fn distinct(all: impl Iterator<Item = String>) -> Vec<String> {
    BTreeSet::from_iter(all).into_iter().collect()
}

impl Log {
    /// An operation as one line with its time, process, server and reply: `0.412 s  p1 to n1  LPUSH jobs job-3  -> 3`.
    pub(super) fn line(&self, operation: &Operation) -> String {
        let connection = &self.connections[operation.connection];
        let (at, process, node) = (operation.sent.as_secs_f64(), connection.process + 1, &connection.node);
        format!("{at:.3} s  p{process} to {node}  {}  -> {}", self.request(operation), self.reply(operation))
    }

    /// A process as reports name it, counted from 1: `p1 (python3)`.
    pub(super) fn process_name(&self, process: usize) -> String {
        format!("p{} ({})", process + 1, printable(&self.processes[process].name))
    }

    /// A key or a value as text, in quotes unless it is one plain word. Passwords are masked before it is cut, or the
    /// beginning of one could remain.
    pub(super) fn word(&self, bytes: &[u8]) -> String {
        let bytes = self.secrets.mask(bytes);
        let shown = &bytes[..bytes.len().min(WORD_BYTES_MAX)];
        let quote = if !shown.is_empty() && shown.iter().all(u8::is_ascii_graphic) { "" } else { "\"" };
        let text = if quote.is_empty() {
            String::from_utf8_lossy(shown).into()
        } else {
            shown.escape_ascii().to_string()
        };
        format!("{quote}{text}{}{quote}", if shown.len() < bytes.len() { "..." } else { "" })
    }

    /// The commands of an operation as a short text.
    fn request(&self, operation: &Operation) -> String {
        // A long transaction is shown from its first command that must not run twice.
        let adding = operation.changes.iter().find(|it| it.adds()).map(|it| it.name);
        let skipped = operation.commands.iter().position(|it| Some(request::name(it)) == adding).unwrap_or(0);
        let shown = operation.commands[skipped..].iter().take(LINES_MAX * 3).map(|words| self.command(words));
        let commands = Vec::from_iter((skipped > 0).then(|| "...".to_owned()).into_iter().chain(shown));
        match request::script_of(&operation.commands[0]) {
            _ if operation.is_transaction => {
                format!("MULTI {}; EXEC", cut(commands.join("; "), COMMAND_LETTERS_MAX))
            }
            // What a script has done says more than its arguments.
            Some(_) if !operation.changes.is_empty() => {
                let changes = operation.changes.iter().take(LINES_MAX * 3);
                let changes =
                    changes.map(|it| format!("{} {}", it.name.to_ascii_uppercase(), self.word(&it.key)));
                format!(
                    "{} ({})",
                    operation.shape().name,
                    cut(Vec::from_iter(changes).join(", "), COMMAND_LETTERS_MAX)
                )
            }
            _ => cut(commands.concat(), COMMAND_LETTERS_MAX),
        }
    }

    /// One command as text. A script is shown by its short name, without its source and its number of keys.
    fn command(&self, words: &Words) -> String {
        let (name, arguments) = match request::script_of(words) {
            Some(_) => (request::Shape::of(words).name, words.get(3..).unwrap_or_default()),
            None => (self.word(&words[0]).to_ascii_uppercase(), &words[1..]),
        };
        arguments.iter().take(COMMAND_LETTERS_MAX).fold(name, |text, word| text + " " + &self.word(word))
    }

    /// The reply to an operation as a short text. Without one, it tells whether the request has changed data all the
    /// same.
    fn reply(&self, operation: &Operation) -> String {
        let Some(mut reply) = operation.reply().cloned() else {
            return if operation.serial == 0 { "no reply" } else { "no reply, but it has run" }.into();
        };
        self.secrets.mask_reply(&mut reply);
        cut(format!("{reply:?}").trim_start_matches('+').replace("\\'", "'"), REPLY_LETTERS_MAX)
    }
}

/// Shortens a text to this number of letters, and marks that with `...`.
fn cut(text: String, letters: usize) -> String {
    if text.len() > letters { format!("{text:.letters$}...") } else { text }
}
