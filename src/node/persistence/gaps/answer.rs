//! What a primary says of itself in INFO or GROUP INFO, and whether this node has got that far.

use seawall_engine::Engine;

use super::rules::Heard;

/// Lines of names and values.
pub(super) struct Answer(pub String);

impl Answer {
    fn get(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.get(name)?.parse().ok()
    }

    pub fn is_of_primary(&self) -> bool {
        self.get("role") == Some("master") || self.get("group_state") == Some("primary")
    }

    /// Whether this node has all that the server had. `None` if their offsets cannot be compared, or if the server
    /// is cut off itself.
    pub fn is_reached(&self, engine: &Engine) -> Option<bool> {
        if let Some(state) = engine.group.as_ref().filter(|_| engine.has_group_log()) {
            // Entries of an earlier epoch may still be replaced.
            let end = state.group.raft()?.log().end();
            let is_same = self.get("group_id")?.as_bytes() == state.group.id()?.as_bytes()
                && self.number("group_epoch")? == end.epoch;
            return (is_same && self.is_of_primary())
                .then_some(end.offset >= self.number("group_commit_offset")?);
        }
        let stream = &engine.replication.stream;
        let is_same = self.get("master_replid")?.as_bytes() == stream.id().as_bytes();
        let is_linked = self.is_of_primary() || self.get("master_link_status") == Some("up");
        (is_same && is_linked).then_some(stream.offset() >= self.number("master_repl_offset")?)
    }

    /// The replicas of a primary. Their lag is in whole seconds, and is rounded up here.
    pub fn replicas(&self, asked_ms: i64) -> Vec<Heard> {
        let heard = |line: &str| {
            let field = |name: &str| line.split(',').find_map(|it| it.strip_prefix(name));
            let address = format!("{} {}", field("ip=")?, field("port=").filter(|it| *it != "0")?);
            let lag_seconds = i64::from(field("lag=")?.parse::<u32>().ok()?) + 1;
            (field("state=")? == "online").then_some(Heard { address, at_ms: asked_ms - lag_seconds * 1000 })
        };
        let lines = self.0.lines().filter_map(|line| line.strip_prefix("slave")?.split_once(':'));
        lines.filter(|_| self.is_of_primary()).filter_map(|(_, fields)| heard(fields)).collect()
    }
}
