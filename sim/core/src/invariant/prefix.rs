//! Invariant: a replica never has more of a replication stream than its primary has written, and each
//! replication ID has only one primary.
//!
//! [`super::data`] checks that the data themselves are right.

use std::collections::BTreeMap;

use super::View;
use crate::events::{Rule, Step};

const ONE_WRITER: Rule =
    Rule::new("one-writer", "Each replication ID has only one primary.").of("P4").after(Step::Promotion);
const PREFIX: Rule =
    Rule::new("prefix", "A replica has no more of a replication stream than its primary has written.")
        .of("P4")
        .after(Step::Resync);

pub(super) fn check(view: &View<'_>) -> Result<(), String> {
    let mut writers = BTreeMap::new();
    // A primary without a backlog writes no replication stream.
    let primaries = view.nodes().filter(|(_, look)| look.upstream.is_none() && look.backlog.is_some());
    for (node, look) in primaries.filter(|(_, look)| look.is_settled) {
        if let Some((other, _)) = writers.insert(look.id(), (node, look.offset)) {
            let text = format!("nodes {other} and {node} both write stream {}", look.id());
            return Err(ONE_WRITER.broken(text).servers([node, other]).into());
        }
    }
    for (node, look) in view.nodes().filter(|(_, look)| look.upstream.is_some() && look.is_settled) {
        if let Some((writer, end)) = writers.get(&look.id()).filter(|(_, end)| *end < look.offset) {
            let text = format!("node {node} is at {}, node {writer} has written {end} only", look.offset);
            return Err(PREFIX.broken(text).servers([node, *writer]).into());
        }
    }
    Ok(())
}
