//! Passes on changes to a database: to a point-in-time iteration, to the counts for each hash slot, to the
//! index of terms, to the blessed keys, and to the file of cold values. A database that needs none of them has no ledger.
//! Each change then costs it one predictable branch.

use super::blessed::Blessed;
use super::slots::Slots;
use super::snapshot::Snapshot;
use super::terms::Terms;
use super::tier::Tier;
use super::trimmed::Trimmed;
use crate::types::{EntryRef, Table};

/// The parts that every change to a database must be reported to.
#[derive(Default)]
pub(super) struct Ledger {
    pub snapshot: Option<Snapshot>,
    pub slots: Option<Slots>,
    pub terms: Option<Terms>,
    pub tier: Option<Box<Tier>>,
    pub blessed: Blessed,
    /// Trimmed tables whose terms, records and hashes with TTLs still count, each from a cursor on.
    pub trimmed: Vec<(Trimmed, u64)>,
}

/// The counts of a table, taken before a change to compute the difference.
#[derive(Clone, Copy)]
pub(super) struct Figures {
    len: usize,
    volatile: usize,
    bytes: usize,
    volatile_bytes: usize,
    overhead_bytes: usize,
}

impl Figures {
    #[inline]
    pub(super) fn of(table: &Table) -> Self {
        Self {
            len: table.len(),
            volatile: table.volatile_len(),
            volatile_bytes: table.volatile_bytes(),
            bytes: table.memory_bytes(),
            overhead_bytes: table.overhead_bytes(),
        }
    }

    /// Only the counts that can change while no entry comes or goes.
    #[inline]
    pub(super) fn of_entries(table: &Table) -> Self {
        Self {
            len: 0,
            volatile: table.volatile_len(),
            volatile_bytes: table.volatile_bytes(),
            bytes: table.memory_bytes() - table.overhead_bytes(),
            overhead_bytes: 0,
        }
    }
}

impl Ledger {
    /// The bytes of the index of terms, and of the names of blessed keys.
    #[inline]
    pub(super) fn index_bytes(&self) -> usize {
        self.terms.as_ref().map_or(0, Terms::memory_bytes) + self.blessed.memory_bytes()
    }

    /// Must be called before an entry changes. Returns true if the snapshot has saved the entry. If the entry
    /// stays in the table, it must then be marked.
    #[inline]
    pub(super) fn before_change(&mut self, slot: u16, hash: u64, entry: EntryRef<'_>) -> bool {
        self.snapshot
            .as_mut()
            .is_some_and(|snapshot| snapshot.before_change(slot, hash, entry, self.tier.as_deref()))
    }

    /// Must be called before an entry loses its value.
    #[inline]
    pub(super) fn before_loss(&mut self, slot: u16, hash: u64, entry: EntryRef<'_>) {
        if let Some(terms) = &mut self.terms {
            terms.forget(slot, hash, entry);
        }
    }

    /// Whether an entry that is created now must be marked.
    pub(super) fn marks_new(&self, slot: u16, hash: u64) -> bool {
        self.snapshot.as_ref().is_some_and(|snapshot| snapshot.is_ahead(slot, hash))
    }

    /// Must be called after a change to the table of a hash slot.
    #[inline(always)]
    pub(super) fn after_change(&mut self, slot: u16, before: Figures, after: Figures) {
        let Some(slots) = &mut self.slots else { return };
        if after.len != before.len {
            slots.keys.count(slot, after.len.wrapping_sub(before.len) as isize);
        }
        if after.volatile != before.volatile {
            slots.volatile.count(slot, after.volatile.wrapping_sub(before.volatile) as isize);
        }
        slots.bytes = slots.bytes.wrapping_add(after.bytes.wrapping_sub(before.bytes));
        slots.volatile_bytes =
            slots.volatile_bytes.wrapping_add(after.volatile_bytes.wrapping_sub(before.volatile_bytes));
        slots.overhead_bytes =
            slots.overhead_bytes.wrapping_add(after.overhead_bytes.wrapping_sub(before.overhead_bytes));
    }
}
