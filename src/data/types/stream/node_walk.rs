//! A walk over the nodes of a stream as they were at one moment. A node is saved before it changes.

use std::collections::{BTreeMap, BTreeSet};

use super::id::StreamId;
use super::stored_node::StoredNode;
use super::weight::map_bytes;

/// A walk over the nodes.
#[derive(Debug)]
pub(super) struct NodeWalk {
    /// The first ID of the node that was shown last.
    pub(super) position: Option<StreamId>,
    /// The first ID of the last node when the walk began. `None` if there were no nodes.
    pub(super) end: Option<StreamId>,
    /// Saved copies of nodes that have not been shown yet.
    pub(super) saved: BTreeMap<StreamId, StoredNode>,
    saved_bytes: usize,
    /// The first IDs of the nodes ahead that were made after the walk had begun. They are not shown.
    pub(super) added: BTreeSet<StreamId>,
}

impl NodeWalk {
    pub(super) fn new(end: Option<StreamId>) -> NodeWalk {
        NodeWalk { position: None, end, saved: BTreeMap::new(), saved_bytes: 0, added: BTreeSet::new() }
    }

    fn is_ahead(&self, base: StreamId) -> bool {
        self.end.is_some_and(|end| base <= end) && self.position.is_none_or(|last| base > last)
    }

    /// Must be called when a node is made.
    pub(super) fn note_added(&mut self, base: StreamId) {
        if self.is_ahead(base) {
            self.added.insert(base);
        }
    }

    /// Must be called before a node changes, or when it is removed.
    pub(super) fn before_change(&mut self, base: StreamId, copy: impl FnOnce() -> StoredNode) {
        if self.is_ahead(base) && !self.saved.contains_key(&base) && !self.added.contains(&base) {
            let saved = copy();
            self.saved_bytes += saved.memory_bytes();
            self.saved.insert(base, saved);
        }
    }

    /// Removes and returns the first saved node, if it comes next. `live` is the next node that still exists.
    pub(super) fn take_saved(&mut self, live: Option<StreamId>) -> Option<(StreamId, StoredNode)> {
        let first = self.saved.first_entry()?;
        if live.is_some_and(|live| live < *first.key()) {
            return None;
        }
        let (base, node) = first.remove_entry();
        self.saved_bytes -= node.memory_bytes();
        Some((base, node))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.saved_bytes
            + map_bytes(self.saved.len(), size_of::<(StreamId, StoredNode)>())
            + map_bytes(self.added.len(), size_of::<StreamId>())
    }
}
