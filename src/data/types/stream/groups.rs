//! The consumer groups of a stream, by name.

use super::by_name::{ByName, NamedEdit};
use super::group::Group;
use super::weight::Weight;

/// All consumer groups of a stream.
pub type Groups = ByName<Group>;

/// Exclusive access to a consumer group.
pub type GroupEdit<'a> = NamedEdit<'a, Group>;

impl Weight for Group {
    fn memory_bytes(&self) -> usize {
        self.memory_bytes()
    }

    fn elements(&self) -> usize {
        self.pending_len()
    }

    fn dismantle(&mut self, entries: usize) -> bool {
        self.dismantle(entries)
    }
}

impl Groups {
    /// Whether a group has pending entries without a consumer.
    pub fn have_nacked(&self) -> bool {
        self.iter().any(|(_, group)| group.nacked().len() > 0)
    }

    /// The number of entries that are not acknowledged, in all groups together.
    pub fn pending_len(&self) -> usize {
        self.elements()
    }
}
