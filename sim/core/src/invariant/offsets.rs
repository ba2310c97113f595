//! Invariant: while a process keeps its replication ID, its offset never decreases, except by a full resync.
//! A secondary replication ID is valid up to the offset at which the current one began.

use super::View;
use crate::deployment::{Look, Number};
use crate::events::{Rule, Step};

const RISING: Rule =
    Rule::new("offsets-rise", "An offset never decreases, except by a full resync.").of("P4");
const SECOND_ID: Rule = Rule::new(
    "second-id",
    "A secondary replication ID is valid up to the offset at which the current one began.",
)
.of("P4")
.after(Step::Stream);

/// `has_resynced` tells whether a node has completed a full resync since `before`.
pub(super) fn check(
    view: &View<'_>,
    before: &[Option<Look>],
    has_resynced: impl Fn(Number) -> bool,
) -> Result<(), String> {
    for (node, look) in view.nodes().filter(|(_, look)| look.is_settled) {
        if let Some((_, end)) = look.stream.second()
            && end > look.offset
        {
            let text = format!(
                "node {node} is at {}, and its earlier stream is said to reach to {end}",
                look.offset
            );
            return Err(SECOND_ID.broken(text).servers([node]).into());
        }
        let Some(earlier) =
            before[node].as_ref().filter(|earlier| earlier.life == look.life && earlier.is_settled)
        else {
            continue;
        };
        if earlier.id() == look.id() && look.offset < earlier.offset && !has_resynced(node) {
            let text =
                format!("node {node} has gone back from {} to {} in one stream", earlier.offset, look.offset);
            return Err(RISING.broken(text).servers([node]).into());
        }
        let renamed = look.stream.second().filter(|(id, _)| *id == earlier.id() && look.id() != earlier.id());
        if let Some((_, end)) = renamed
            && end < earlier.offset
        {
            let text =
                format!("node {node} was at {}, and says that this stream ended at {end}", earlier.offset);
            return Err(SECOND_ID.broken(text).servers([node]).into());
        }
    }
    Ok(())
}
