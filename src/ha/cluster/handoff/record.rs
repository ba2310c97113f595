//! The record of a handoff, and its text.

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
    /// Which of the two it is.
    pub stage: Stage,
    /// The name of the job.
    pub name: NodeId,
    /// The node at the other end of the job's connection.
    pub partner: NodeId,
    /// The ID of that node's shard.
    pub shard: NodeId,
    /// The slots that move.
    pub slots: SlotSet,
}

impl Handoff {
    /// `None` if the text is no record. nodes.conf has `+` in place of each space.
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

fn range(text: &str) -> Option<SlotSet> {
    let (first, last) = text.split_once('-')?;
    let (first, last): (u16, u16) = (first.parse().ok()?, last.parse().ok()?);
    (first <= last && last < SLOT_COUNT).then(|| (first..=last).collect())
}

impl fmt::Display for Handoff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let stage = if self.stage == Stage::Ready { "ready" } else { "given" };
        let ranges: Vec<_> = self.slots.ranges().map(|it| format!("{}-{}", it.start(), it.end())).collect();
        write!(f, "{stage},{},{},{}:{}", self.name, self.partner, self.shard, ranges.join(" "))
    }
}
