//! The entries that a consumer group no longer refers to. The next trimming with ACKED needs them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use super::id::StreamId;
use crate::types::size_class;

/// The most released entries that are recorded. If there are more, everything is checked again. Compared with
/// the number of releases, that takes little time.
pub(super) const RELEASES_MAX: usize = 1024;

/// The entries that a group has released, for [`Passed`](super::passed::Passed).
#[derive(Clone, Debug, Default)]
pub(super) struct Releases {
    /// Only entries before this one are recorded.
    pub(super) before: Cell<StreamId>,
    ids: RefCell<Vec<StreamId>>,
}

impl Releases {
    /// Records that an entry is no longer pending.
    pub(super) fn note(&mut self, id: StreamId) {
        let ids = self.ids.get_mut();
        if id >= self.before.get() {
            return;
        }
        if ids.len() == RELEASES_MAX {
            ids.clear();
            self.before.set(StreamId::MIN);
            return;
        }
        ids.push(id);
    }

    /// Moves the recorded entries to `to`. Returns false if nothing is being recorded. The allocation is
    /// kept, because the bytes counted for the group are only updated when the group is changed.
    pub(super) fn take(&self, to: &mut BTreeSet<StreamId>) -> bool {
        to.extend(self.ids.borrow_mut().drain(..));
        !self.before.get().is_zero()
    }

    /// Bytes allocated, by size class.
    pub(super) fn memory_bytes(&self) -> usize {
        size_class(self.ids.borrow().capacity() * size_of::<StreamId>())
    }
}
