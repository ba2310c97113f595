//! Searches a database for expired keys, with the index of each table.

use seawall_base::tuned;

use super::{Database, SLOT_BITS};
use crate::keyspace::key::SLOT_COUNT;
use crate::types::table::DueSearch;
use crate::types::{EntryRef, Table};

/// A step passes over at most this many hash slots in which nothing has expired.
const STEP_SLOTS_MAX: usize = 1024;

#[doc(hidden)]
impl Database {
    /// False if no key has expired. In a cluster only a search can tell.
    pub fn keys_may_be_due(&self, now_ms: i64) -> bool {
        self.volatile_len() > 0 && (self.tables.len() > 1 || self.tables[0].may_have_due(now_ms))
    }

    /// False if no idempotent ID of a stream has expired.
    pub fn producers_may_be_due(&self, now_ms: i64) -> bool {
        self.producers.is_due(now_ms)
    }

    /// Calls `each` for some expired keys outside the spared hash slots, and returns the next cursor. A search begins at
    /// cursor 0, and ends when 0 is returned. It may miss keys that move meanwhile. The next search finds those.
    pub fn due_step(
        &mut self,
        cursor: u64,
        search: DueSearch,
        is_spared: impl Fn(u16) -> bool,
        each: impl FnMut(EntryRef<'_>),
    ) -> u64 {
        let (mut slot, mut within) = (cursor as usize % usize::from(SLOT_COUNT), cursor >> SLOT_BITS);
        for _ in 0..tuned!(STEP_SLOTS_MAX, 1..=8) {
            let Some(table) = self.tables.get_mut(slot) else { return 0 };
            if table.may_have_due(search.now_ms) && !is_spared(slot as u16) {
                return match table.due_step(within, search, each) {
                    0 => self.next_volatile_slot(slot + 1).map_or(0, |next| next as u64),
                    next => next << SLOT_BITS | slot as u64,
                };
            }
            let Some(next) = self.next_volatile_slot(slot + 1) else { return 0 };
            (slot, within) = (next, 0);
        }
        slot as u64
    }

    /// Whether [`Database::due_step`] will find a key in time. It is for assertions.
    pub fn is_expiry_indexed(&self, slot: u16, entry: EntryRef<'_>) -> bool {
        self.slot_table(slot).unwrap_or(&self.tables[0]).is_expiry_indexed(entry)
    }

    /// The memory of the index, which [`Database::overhead_bytes`] leaves out. It reads the table of each hash slot.
    pub fn expiry_index_bytes(&self) -> usize {
        self.tables.iter().map(Table::expiry_index_bytes).sum()
    }

    fn next_volatile_slot(&self, from: usize) -> Option<usize> {
        if self.tables.get(from)?.volatile_len() > 0 {
            return Some(from);
        }
        self.slots()?.volatile.of_rank(from, 0, |slot| self.tables.get(slot).map_or(0, Table::volatile_len))
    }
}
