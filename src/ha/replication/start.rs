//! How a primary has started. It tells its replicas in the AUX field `repl-start` of a snapshot.

use std::time::Duration;

use super::ReplicationId;

/// How a primary has started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Start {
    /// The time from its start to the snapshot.
    pub age: Duration,
    /// Whether its data comes from an AOF, from an RDB file with keys, or from another primary.
    pub has_loaded: bool,
    /// The replication stream that its own continues, and the offset at which that ended.
    pub previous: Option<(ReplicationId, u64)>,
}

impl Start {
    /// `MILLISECONDS loaded|empty [ID OFFSET]`
    pub fn text(&self) -> String {
        let previous = self.previous.map(|(id, end)| format!(" {id} {end}")).unwrap_or_default();
        format!("{} {}{previous}", self.age.as_millis(), if self.has_loaded { "loaded" } else { "empty" })
    }

    /// Reads [`Start::text`]. Further words are ignored.
    pub fn parse(text: &[u8]) -> Option<Start> {
        let mut words = std::str::from_utf8(text).ok()?.split(' ');
        let age = Duration::from_millis(words.next()?.parse().ok()?);
        let has_loaded = words.next()? != "empty";
        let id = words.next().and_then(|id| ReplicationId::parse(id.as_bytes()));
        let end = words.next().and_then(|end| end.parse().ok());
        Some(Start { age, has_loaded, previous: id.zip(end) })
    }
}
