//! One idempotent producer: the idempotent IDs that a stream remembers for it, the oldest first.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use super::id::StreamId;
use super::weight::{Weight, map_bytes};
use crate::types::size_class;

/// The bytes of the two counters of an `Rc`.
const COUNTERS_BYTES: usize = 2 * size_of::<usize>();

/// An idempotent producer.
#[derive(Clone, Debug, Default)]
pub struct Producer {
    /// For each idempotent ID, the entry that was added with it.
    entries: BTreeMap<Rc<[u8]>, StreamId>,
    /// The idempotent IDs in the order in which they were added.
    order: VecDeque<Rc<[u8]>>,
    text_bytes: usize,
}

fn text_bytes(id: &[u8]) -> usize {
    size_class(id.len() + COUNTERS_BYTES)
}

impl Producer {
    /// The number of idempotent IDs that are remembered.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Whether no ID is remembered.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// The idempotent IDs with their entries, the oldest first.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&[u8], StreamId)> {
        self.order.iter().map(|id| (&**id, self.entries[id]))
    }

    /// The entry that was added with this idempotent ID.
    pub fn find(&self, id: &[u8]) -> Option<StreamId> {
        self.entries.get(id).copied()
    }

    /// The entry of the oldest idempotent ID.
    pub(super) fn oldest(&self) -> Option<StreamId> {
        self.order.front().map(|id| self.entries[id])
    }

    /// Remembers an idempotent ID that is not known yet.
    pub(super) fn push(&mut self, id: &[u8], entry: StreamId) {
        let id: Rc<[u8]> = id.into();
        self.text_bytes += text_bytes(&id);
        self.entries.insert(id.clone(), entry);
        self.order.push_back(id);
    }

    /// Forgets the oldest idempotent ID.
    pub(super) fn pop(&mut self) {
        if let Some(id) = self.order.pop_front() {
            self.entries.remove(&id);
            self.text_bytes -= text_bytes(&id);
        }
    }
}

impl Weight for Producer {
    fn memory_bytes(&self) -> usize {
        map_bytes(self.entries.len(), size_of::<(Rc<[u8]>, StreamId)>())
            + size_class(self.order.capacity() * size_of::<Rc<[u8]>>())
            + self.text_bytes
    }

    fn elements(&self) -> usize {
        self.len()
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        (0..elements).for_each(|_| self.pop());
        self.is_empty()
    }
}
