//! How a primary has started. It tells its replicas in the AUX field `repl-start` of a snapshot.

use std::time::Duration;

use super::ReplicationId;

/// How a primary has started.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Start {
    /// The time from its start to the snapshot, without the time in which it loaded its own file.
    pub age: Duration,
    /// Whether its data comes from an AOF, from an RDB file with keys, or from another primary.
    pub has_loaded: bool,
    /// The replication stream that its own continues, and the offset at which that ended.
    pub previous: Option<(ReplicationId, u64)>,
    /// Whether it has loaded the RDB file of its own last save, and not one that an operator has put there.
    pub has_own_file: bool,
}

impl Start {
    /// `MILLISECONDS loaded|empty [ID OFFSET] [own]`
    pub fn text(&self) -> String {
        let previous = self.previous.map(|(id, end)| format!(" {id} {end}")).unwrap_or_default();
        let own = if self.has_own_file { " own" } else { "" };
        format!(
            "{} {}{previous}{own}",
            self.age.as_millis(),
            if self.has_loaded { "loaded" } else { "empty" }
        )
    }

    /// Reads [`Start::text`]. Further words are ignored.
    pub fn parse(text: &[u8]) -> Option<Start> {
        let mut words = std::str::from_utf8(text).ok()?.split(' ');
        let age = Duration::from_millis(words.next()?.parse().ok()?);
        let has_loaded = words.next()? != "empty";
        let has_own_file = words.clone().any(|word| word == "own");
        let id = words.next().and_then(|id| ReplicationId::parse(id.as_bytes()));
        let end = words.next().and_then(|end| end.parse().ok());
        Some(Start { age, has_loaded, previous: id.zip(end), has_own_file })
    }
}
