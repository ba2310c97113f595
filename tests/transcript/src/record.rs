//! Writes the replies of the server under test into transcripts.
//!
//! `SEAWALL_TRANSCRIPT_RECORD` selects the server for which they count. `all` fills in missing replies and
//! replaces different ones. A condition such as `redis >= 8` adds different replies as those of that server.
//! An expectation with matchers is never replaced.

use crate::notation::show_event;
use crate::script::{Script, Step};
use crate::versions::{Condition, Identity};
use crate::wire::Event;

/// Which replies are recorded.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Recording {
    /// None. Replies are compared with the expected ones.
    Off,
    /// Replies that count for all servers.
    All,
    /// Replies that count for the servers of this condition.
    Only(String),
}

impl Recording {
    /// The mode that this value of the environment variable selects.
    pub fn parse(value: &str) -> Result<Recording, String> {
        match value {
            "" => Ok(Recording::Off),
            "all" => Ok(Recording::All),
            condition if Condition::parse(condition).is_some() => Ok(Recording::Only(condition.into())),
            other => Err(format!("SEAWALL_TRANSCRIPT_RECORD: '{other}' is neither all nor a condition")),
        }
    }
}

/// Changes to a transcript, in the order of its lines.
#[derive(Debug, Default)]
pub struct Edits {
    /// The first line to replace, the line after the last one, and the new text.
    edits: Vec<(usize, usize, String)>,
}

impl Edits {
    /// Adds the replies to a step.
    pub fn add(&mut self, step: &Step, server: &Identity, recording: &Recording, events: &[Event]) {
        let shown: Vec<String> = events.iter().map(show_event).collect();
        let shown = shown.join("\n");
        let end = step.expectations.last().map_or(step.line + 1, |last| last.lines.end);
        let edit = match (recording, step.expectation(server)) {
            (Recording::Off, _) => return,
            (Recording::Only(servers), Some(old)) if old.prefix != format!("{servers}: ") => {
                (end, end, format!("{servers}: {shown}"))
            }
            (_, Some(old)) => (old.lines.start, old.lines.end, format!("{}{shown}", old.prefix)),
            (_, None) => (step.line + 1, step.line + 1, shown),
        };
        self.edits.push(edit);
    }

    /// Whether there are no changes.
    pub fn is_empty(&self) -> bool {
        self.edits.is_empty()
    }

    /// The transcript's new text.
    pub fn apply(self, script: &Script) -> String {
        let mut lines = script.lines.clone();
        for (start, end, text) in self.edits.into_iter().rev() {
            lines.splice(start..end, text.lines().map(String::from).collect::<Vec<_>>());
        }
        lines.join("\n") + "\n"
    }
}
