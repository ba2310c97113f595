//! Remembers which entries trimmings with ACKED have already checked, so that the next trimming can skip
//! them.
//!
//! Such a trimming skips entries to which consumer groups still refer. It records how far it has checked.
//! Each group then records the entries before that point that it releases. So the next trimming goes from one
//! released entry to the next. Its time depends on the number of entries that it removes, not on the number
//! of pending entries.

use std::collections::BTreeSet;

use super::groups::Groups;
use super::id::StreamId;
use super::releases::RELEASES_MAX;
use super::weight::map_bytes;
use crate::types::size_class;

/// The checked beginning of a stream. Each entry before `before` is either pending in some group or in
/// `released`.
#[derive(Clone, Debug, Default)]
pub(super) struct Passed {
    before: StreamId,
    released: BTreeSet<StreamId>,
    /// The most entries of any node that was checked.
    node_len_max: usize,
    /// The number of groups that record what they release.
    groups: usize,
}

impl Passed {
    /// Collects what groups have released since the last trimming.
    pub(super) fn collect(&mut self, groups: &Groups) {
        let noting = groups.iter().filter(|(_, group)| group.releases.take(&mut self.released)).count();
        if noting != self.groups {
            // A group was removed with all its pending entries, or has released too many entries. Start from
            // the beginning.
            *self = Passed::default();
        } else if self.released.len() > RELEASES_MAX {
            self.before = self.released.pop_first().unwrap_or_default();
            self.released.clear();
        }
    }

    /// Records that everything before `stop` has been checked. The caller now removes the entries that may
    /// go.
    pub(super) fn settle(&mut self, stop: StreamId, groups: &Groups) {
        self.before = self.before.max(stop);
        self.released = self.released.split_off(&stop);
        self.groups = groups.len();
        groups.iter().for_each(|(_, group)| group.releases.before.set(self.before));
    }

    /// The first entry from this one on that may have been released.
    pub(super) fn next(&self, from: StreamId) -> StreamId {
        if from >= self.before {
            return from;
        }
        self.released.range(from..).next().copied().unwrap_or(self.before)
    }

    /// Records that a node with this many entries was checked.
    pub(super) fn note_node(&mut self, len: usize) {
        self.node_len_max = self.node_len_max.max(len);
    }

    /// The most entries of any node that was checked.
    pub(super) fn node_len_max(&self) -> usize {
        self.node_len_max
    }

    /// Bytes allocated, by size class.
    pub(super) fn memory_bytes(&self) -> usize {
        size_class(size_of::<Passed>()) + map_bytes(self.released.len(), size_of::<StreamId>())
    }
}
