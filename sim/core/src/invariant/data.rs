//! Invariant: all nodes with the same replication ID and the same offset hold the same data.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_ha::replication::ReplicationId;

use super::View;
use crate::deployment::{Look, Number};
use crate::events::Rule;

#[doc(hidden)]
pub const SAME_DATA: Rule =
    Rule::new("same-data", "Nodes at the same offset of the same replication stream hold the same data.")
        .of("P4");

/// The fingerprint that was first seen for each replication ID and offset, with the node and the time.
#[derive(Debug, Default)]
pub(super) struct Data {
    seen: BTreeMap<(ReplicationId, u64), (u64, Number, Duration)>,
}

/// A new offset is compared at once only if it is a multiple of this. So all nodes are sampled at the same
/// offsets.
const SAMPLE: u64 = 16;

impl Data {
    /// Compares the data of nodes that have moved to a new offset, or of all nodes if `all` is set.
    pub fn check(
        &mut self,
        view: &View<'_>,
        before: &[Option<Look>],
        all: bool,
        fingerprint: impl Fn(Number) -> Option<u64>,
    ) -> Result<(), String> {
        for (node, look) in view.nodes().filter(|(_, look)| counts(look)) {
            let place = |look: &Look| (look.life, look.id(), look.offset, look.is_settled);
            let is_new = before[node].as_ref().map(place) != Some(place(look));
            if !(all || is_new && look.offset.is_multiple_of(SAMPLE)) {
                continue;
            }
            let Some(data) = fingerprint(node) else { continue };
            // At the offset where a replication ID replaces an earlier one, both IDs stand for the same data.
            let second = look.stream.second().filter(|(_, end)| *end == look.offset);
            for id in second.map(|(id, _)| id).into_iter().chain([look.id()]) {
                self.compare((id, look.offset), (data, node, view.now))?;
            }
        }
        Ok(())
    }

    fn compare(&mut self, place: (ReplicationId, u64), seen: (u64, Number, Duration)) -> Result<(), String> {
        let (data, node, _) = seen;
        let (first, other, at) = *self.seen.entry(place).or_insert(seen);
        if first == data {
            return Ok(());
        }
        let (id, offset) = (place.0.to_string(), place.1);
        let text = format!(
            "node {node} holds other data at {offset} of stream {} than node {other} at {at:?} ({data:016x}, {first:016x})",
            &id[..6]
        );
        Err(SAME_DATA.broken(text).servers([node, other]).compared(at).into())
    }
}

/// Whether the node's offset stands for its data. A primary without a backlog does not advance its offset.
fn counts(look: &Look) -> bool {
    look.is_settled && !look.is_in_script && (look.upstream.is_some() || look.backlog.is_some())
}
