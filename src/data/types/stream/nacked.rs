//! The pending entries that XNACK has taken from their consumers. They are delivered again in the order in
//! which they were given back, which need not be that of their IDs.

use std::collections::BTreeMap;

use super::id::StreamId;
use super::weight::map_bytes;

/// A queue of IDs from which any can be removed.
#[derive(Clone, Debug, Default)]
pub(super) struct Nacked {
    by_position: BTreeMap<u64, StreamId>,
    positions: BTreeMap<StreamId, u64>,
}

impl Nacked {
    /// Appends an ID that is not in the queue.
    pub(super) fn push(&mut self, id: StreamId) {
        let position = self.by_position.last_key_value().map_or(0, |(last, _)| last + 1);
        self.by_position.insert(position, id);
        self.positions.insert(id, position);
    }

    pub(super) fn remove(&mut self, id: StreamId) {
        if let Some(position) = self.positions.remove(&id) {
            self.by_position.remove(&position);
        }
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = StreamId> {
        self.by_position.values().copied()
    }

    /// Bytes allocated, by size class.
    pub(super) fn memory_bytes(&self) -> usize {
        2 * map_bytes(self.positions.len(), size_of::<(u64, StreamId)>())
    }
}
