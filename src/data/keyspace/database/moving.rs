//! What a database does for hash slots that move: snapshots of some slots, trimming, and choices that spare slots.

use std::rc::Rc;

use super::Database;
use crate::keyspace::key::SLOT_COUNT;
use crate::keyspace::ledger::Figures;
use crate::keyspace::snapshot::Snapshot;
use crate::keyspace::terms;
use crate::keyspace::trimmed::Trimmed;
use crate::types::table::below;
use crate::types::{EntryRef, Table};

#[doc(hidden)]
impl Database {
    /// [`Database::snapshot_begin`] for the hash slots with `true`. Writes to other slots pay nothing.
    pub fn snapshot_begin_slots(&mut self, label: usize, slots: Rc<[bool]>) -> bool {
        let has_begun = self.snapshot_begin(label);
        if has_begun && let Some(snapshot) = self.ledger.as_mut().and_then(|ledger| ledger.snapshot.as_mut())
        {
            snapshot.only = Some(slots);
        }
        has_begun
    }

    /// Bytes of the old entries that the iteration has copied and not shown yet.
    pub fn snapshot_copies_bytes(&self) -> usize {
        self.snapshot().map_or(0, Snapshot::copies_bytes)
    }

    /// [`Database::scan`] for one hash slot.
    pub fn scan_slot(&self, slot: u16, cursor: u64, each: impl FnMut(EntryRef<'_>)) -> u64 {
        self.slot_table(slot).map_or(0, |table| table.scan(cursor, each))
    }

    /// Takes all keys of a hash slot out, in constant time. [`Database::forget_trimmed`] has to follow.
    pub fn trim_slot(&mut self, slot: u16) -> Option<Trimmed> {
        self.slot_table(slot).filter(|table| !table.is_empty())?;
        let (ledger, table) = (self.ledger.as_mut()?, &mut self.tables[usize::from(slot)]);
        let trimmed = Trimmed { slot, table: Rc::new(std::mem::replace(table, Table::new(self.hash_key))) };
        ledger.after_change(slot, Figures::of(&trimmed.table), Figures::of(table));
        if let Some(snapshot) = &mut ledger.snapshot {
            snapshot.on_trim(&trimmed);
        }
        ledger.tier.iter_mut().for_each(|tier| tier.on_trim(slot));
        ledger.blessed.remove_slot(slot);
        if self.timed.0 > 0 || ledger.terms.is_some() || ledger.tier.is_some() {
            ledger.trimmed.push((trimmed.clone(), 0));
        }
        Some(trimmed)
    }

    /// Takes a bucket of trimmed keys out of the index of terms and the counts of hashes with TTLs and of records, which may have
    /// too much meanwhile. False if there was none.
    pub fn forget_trimmed(&mut self) -> bool {
        let Some((trimmed, cursor)) = self.ledger.as_mut().and_then(|it| it.trimmed.pop()) else {
            return false;
        };
        let cursor = trimmed.scan(cursor, |entry| self.forget_entry(trimmed.slot, entry));
        if let Some(ledger) = self.ledger.as_mut().filter(|_| cursor != 0) {
            ledger.trimmed.push((trimmed, cursor));
        }
        true
    }

    fn forget_entry(&mut self, slot: u16, entry: EntryRef<'_>) {
        self.timed.on_loss(entry);
        if let Some(tier) = self.ledger.as_mut().and_then(|ledger| ledger.tier.as_mut()) {
            let hash = self.hash_key.hash(entry.key());
            tier.forget_trimmed(hash, entry, self.tables[usize::from(slot)].get(hash, entry.key()).is_some());
        }
        let Some(index) = self.ledger.as_mut().and_then(|ledger| ledger.terms.as_mut()) else { return };
        let hash = self.hash_key.hash(entry.key());
        index.forget(slot, hash, entry);
        // The slot may have come back, with a key of this name.
        if let Some(new) = self.tables[usize::from(slot)].get(hash, entry.key()) {
            terms::of_entry(new, |term| index.add(term, slot, hash));
        }
    }

    /// A key of the first hash slot that has one and is not spared, from a random slot on.
    pub(in crate::keyspace) fn any_outside(
        &self,
        is_volatile: bool,
        is_spared: &impl Fn(u16) -> bool,
        random: &mut impl FnMut() -> u64,
    ) -> Option<EntryRef<'_>> {
        let first = below(random(), SLOT_COUNT.into()) as u16;
        let slots =
            (first..SLOT_COUNT).chain(0..first).filter(|slot| self.slot_len(*slot) > 0 && !is_spared(*slot));
        let mut tables = slots.filter_map(|slot| self.slot_table(slot));
        match is_volatile {
            true => tables.find(|table| table.volatile_len() > 0)?.random_volatile(random),
            false => tables.next()?.random(random),
        }
    }
}
