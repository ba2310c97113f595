//! The next step that makes the data follow the log. A start, a rollback, a copied snapshot and a repair all take
//! these steps.

use std::ops::Range;

use crate::group::state::Group;

/// How the data in memory stand to the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// They are not to follow it now.
    Apart,
    /// They match no offset.
    Invalid,
    /// They match this offset.
    At(u64),
}

/// What the node has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Drop the data, since this member keeps only the log.
    DropData,
    /// Replace the data with those of the base.
    LoadBase,
    /// Make the data invalid: a rewrite has replaced the entries that they lack.
    Invalidate,
    /// Save the data in a file and give them up, since the majority has others at this offset.
    GiveUp(u64),
    /// Apply the entries at these offsets.
    Apply(Range<u64>),
}

/// `None` if there is nothing to do. A rewrite waits for the data at `snapshot_at`.
pub fn next_step(group: &Group, data: Standing, snapshot_at: Option<u64>) -> Option<Step> {
    let raft = group.raft().filter(|raft| raft.log().exists())?;
    match data {
        Standing::Apart => None,
        Standing::Invalid if raft.is_changing_files() => None,
        Standing::Invalid if group.settings.keeps_only_log => Some(Step::DropData),
        Standing::Invalid => Some(Step::LoadBase),
        Standing::At(applied) if applied < raft.log().base() && raft.log().cached(applied).is_none() => {
            Some(Step::Invalidate)
        }
        Standing::At(applied) => match group.outvoted_at().filter(|_| snapshot_at.is_none()) {
            Some(offset) => Some(Step::GiveUp(offset)),
            None => unapplied(group, applied, snapshot_at).map(Step::Apply),
        },
    }
}

fn unapplied(group: &Group, applied: u64, snapshot_at: Option<u64>) -> Option<Range<u64>> {
    let end = [snapshot_at, group.sampled_offset()].into_iter().flatten().fold(group.applicable()?, u64::min);
    debug_assert!(end <= group.raft()?.log().end().offset, "only entries of the own log are applied");
    debug_assert!(snapshot_at.is_none_or(|at| applied <= at), "the data never pass a snapshot that waits");
    Some(applied..end).filter(|range| !range.is_empty())
}
