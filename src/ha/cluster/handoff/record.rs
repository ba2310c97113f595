//! The record of a handoff, and its text.
//!
//! A *handoff* ends an atomic slot migration, a *job*. The target records READY when it has all keys, and the source
//! records GIVEN when it has stopped serving the slots. A record goes into the AOF and the replication stream, so that
//! a restarted node or an elected replica can complete the handoff.

use std::fmt;

use seawall_base::hash_slot::SLOT_COUNT;

use super::rules::Stage;
use crate::cluster::id::NodeId;
use crate::cluster::slots::SlotSet;

/// READY or GIVEN. Its text is like `ready,name,partner,shard:0-9 20-29`.
///
/// Earlier versions take that for an import with a long name. So they hide and trim the keys that they do not own.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Handoff {
    /// Whether this is the target's READY or the source's GIVEN.
    pub stage: Stage,
    /// The name of the job.
    pub name: NodeId,
    /// The node at the other end of the job's connection.
    pub partner: NodeId,
    /// The ID of the partner's shard. After a failover there, it leads to the new primary.
    pub shard: NodeId,
    /// The slots that move.
    pub slots: SlotSet,
}

impl Handoff {
    /// Reads the text of a record. `None` if the text is no record. It also accepts the form in nodes.conf, which has
    /// `+` in place of each space.
    pub fn parse(text: &[u8]) -> Option<Handoff> {
        let (head, ranges) = str::from_utf8(text).ok()?.split_once(':')?;
        let (stage, ids) = match head.split_once(',')? {
            ("ready", ids) => (Stage::Ready, ids),
            ("given", ids) => (Stage::Given, ids),
            _ => return None,
        };
        let mut ids = ids.splitn(3, ',').map(|id| NodeId::parse(id.as_bytes()));
        let slots =
            ranges.split([' ', '+']).try_fold(SlotSet::default(), |all, it| Some(all.or(&range(it)?)))?;
        Some(Handoff { stage, name: ids.next()??, partner: ids.next()??, shard: ids.next()??, slots })
    }
}

/// Reads a range of slots such as `0-9`. `None` if it is empty, or goes beyond the last slot.
fn range(text: &str) -> Option<SlotSet> {
    let (first, last) = text.split_once('-')?;
    let (first, last): (u16, u16) = (first.parse().ok()?, last.parse().ok()?);
    if first <= last && last < SLOT_COUNT { Some((first..=last).collect()) } else { None }
}

impl fmt::Display for Handoff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stage = if self.stage == Stage::Ready { "ready" } else { "given" };
        let ranges: Vec<_> = self.slots.ranges().map(|it| format!("{}-{}", it.start(), it.end())).collect();
        write!(f, "{stage},{},{},{}:{}", self.name, self.partner, self.shard, ranges.join(" "))
    }
}
