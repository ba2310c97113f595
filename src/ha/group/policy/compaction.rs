//! When a rewrite of the AOF may go on.
//!
//! Its increment begins at the end of the log. A follower has not applied that yet, so its snapshot begins later,
//! when its data are exactly there. The snapshot replaces the old files only when its position is committed.

use crate::group::header::Header;
use crate::group::state::Group;

/// A rewrite that has begun its increment.
#[derive(Clone, Copy, Debug)]
pub struct Compaction {
    /// Where the increment begins.
    pub offset: u64,
    /// How often the data had become invalid by then.
    pub generation: u64,
}

/// What the node knows at one moment of a rewrite.
#[derive(Clone, Copy, Debug)]
pub struct Facts {
    /// The offset of the data.
    pub applied: u64,
    /// How often they have become invalid.
    pub generation: u64,
    /// The AOF is being closed.
    pub is_abandoned: bool,
    /// The header of the new increment is on disk.
    pub is_header_synced: bool,
    /// Followers that catch up from the old files still get time for that.
    pub waits_for_followers: bool,
}

/// The answer to a rewrite that wants to go on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Now, before anything else runs.
    Go,
    /// Ask again later.
    Wait,
    /// The rewrite has failed.
    Abort,
}

impl Compaction {
    /// Whether the snapshot may begin.
    pub fn may_snapshot(self, group: &Group, facts: Facts) -> Verdict {
        let verdict = self.verdict(facts, facts.applied >= self.offset || group.faults.snapshot_is_early);
        debug_assert!(
            verdict != Verdict::Go || facts.applied <= self.offset,
            "the base and the increment overlap"
        );
        verdict
    }

    /// Whether the new base may replace the old files. A base cannot be truncated, and must not lack its increment.
    pub fn may_replace(self, group: &Group, facts: Facts) -> Verdict {
        let is_committed =
            group.raft().is_some_and(|raft| raft.commit() >= self.offset) || group.faults.uncommitted_base;
        let is_needed =
            facts.waits_for_followers && !group.space.is_short() && group.needs_files_before(self.offset);
        self.verdict(facts, is_committed && facts.is_header_synced && !is_needed)
    }

    fn verdict(self, facts: Facts, is_ready: bool) -> Verdict {
        match is_ready {
            _ if facts.is_abandoned || facts.generation != self.generation => Verdict::Abort,
            true => Verdict::Go,
            false => Verdict::Wait,
        }
    }
}

/// Whether a base that was fetched from another member may stand for the beginning of this log.
pub fn may_adopt(group: &Group, header: &Header) -> Verdict {
    let position = header.base.position;
    let Some(raft) = group.raft().filter(|raft| raft.commit() >= position.offset) else {
        return Verdict::Wait;
    };
    let is_useful = group.useful_bases().is_some_and(|useful| useful.contains(&position.offset));
    let fits = group.id() == Some(header.id) && is_useful && raft.log().contains(position);
    if fits { Verdict::Go } else { Verdict::Abort }
}

/// Whether a rewrite has to begin, whatever `auto-aof-rewrite-percentage` says.
pub fn is_due(group: &Group) -> bool {
    group.takes_part() && (group.space.is_short() || group.repair_needs_rewrite() && group.space.may_fit())
}
