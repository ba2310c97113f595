//! Reads entries with one node in memory at a time. The server reads streams only in this way, since the iterators of
//! [`Log`] have to keep each block that they pass.

use std::ops::RangeInclusive;

use super::entries::{Entries, EntriesBack};
use super::id::StreamId;
use super::log::Log;
use super::node::Entry;
use super::stored_node::Handle;
use crate::types::block::BLOCKS_AHEAD;

#[doc(hidden)]
impl Log {
    /// The range of all IDs.
    pub const ALL: RangeInclusive<StreamId> = StreamId::MIN..=StreamId::MAX;

    /// Shows the first `count` entries of a range, and returns how many there were.
    #[inline]
    pub fn visit(
        &self,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(&Entry<'_>),
    ) -> usize {
        self.visit_while(ids, count, |entry| {
            each(entry);
            true
        })
    }

    /// Like [`Log::visit`]. An entry for which `each` returns false is the last.
    #[inline]
    pub fn visit_while(
        &self,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(&Entry<'_>) -> bool,
    ) -> usize {
        let ((start, end), mut left) = (ids.into_inner(), count);
        let (mut nodes, mut blocks) = (self.nodes.from(start), 0);
        while left > 0
            && let Some(node) = nodes.next().filter(|it| it.base <= end)
        {
            if node.is_block() && node.last_id() < start {
                continue;
            }
            blocks += usize::from(node.is_block() && start <= node.base);
            for entry in Entries::within(node.open().node(), start, end).take(left) {
                left -= 1;
                if !each(&entry) {
                    return count - left;
                }
            }
        }
        // A consumer has entered new blocks, and will come back for as many more. A read from the very beginning is mostly a look
        // at the first entries.
        if blocks > 0 && !start.is_zero() {
            nodes.take(blocks + BLOCKS_AHEAD).take_while(|it| it.base <= end).for_each(Handle::read_ahead);
        }
        count - left
    }

    /// Like [`Log::visit_while`], from the end of the range.
    #[inline]
    pub fn visit_back_while(
        &self,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(&Entry<'_>) -> bool,
    ) -> usize {
        let ((start, end), mut left) = (ids.into_inner(), count);
        for node in self.nodes.up_to(end) {
            for entry in EntriesBack::within(node.open().node(), start, end).take(left) {
                left -= 1;
                if !each(&entry) {
                    return count - left;
                }
            }
            if left == 0 || node.base <= start {
                break;
            }
        }
        count - left
    }

    /// Shows the entry with this ID. `None` if there is none.
    #[inline]
    pub fn with_entry<R>(&self, id: StreamId, look: impl FnOnce(&Entry<'_>) -> R) -> Option<R> {
        self.nodes.up_to(id).next()?.open().node().get(id).as_ref().map(look)
    }

    /// Whether the entry with this ID exists.
    pub fn contains(&self, id: StreamId) -> bool {
        self.with_entry(id, |_| ()).is_some()
    }
}
