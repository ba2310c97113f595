//! Moves the values of a database between memory and the file. That is no change: expiry, access clock and the mark of a
//! snapshot stay as they are.

use std::rc::Rc;

use seawall_base::injected;

use super::Database;
use crate::flex::extent::Owner;
use crate::flex::store::Held;
use crate::flex::value::spillable_bytes;
use crate::flex::{Extent, Store};
use crate::keyspace::cold_copies::Attributes;
use crate::keyspace::key::Key;
use crate::keyspace::ledger::Figures;
use crate::keyspace::snapshot::Snapshot;
use crate::keyspace::tier::{Backing, Tier};
use crate::types::{EntryRef, Expiry, Object, OwnedEntry, table};

#[doc(hidden)]
impl Database {
    /// Whether a lookup may find expired fields or a cold value. One test covers both.
    #[inline(always)]
    pub fn needs_care(&self, now_ms: i64) -> bool {
        self.fields.needs_care(now_ms)
    }

    /// A plain copy of a cold or compressed entry of this database, for which the whole node waits. `None` for any other.
    #[inline]
    pub fn read_cold(&self, entry: EntryRef<'_>) -> Option<OwnedEntry> {
        let Some(extent) = Extent::of(entry) else { return entry.decompressed() };
        Some(Attributes::of(entry).give_to(self.tier()?.store.read_blocking(extent)))
    }

    /// Shows an entry of this database with its value. A cold or compressed one stays so.
    #[inline]
    pub fn with_value<T>(&self, entry: EntryRef<'_>, look: impl FnOnce(EntryRef<'_>) -> T) -> T {
        look(self.read_cold(entry).as_ref().map_or(entry, OwnedEntry::entry))
    }

    /// The bytes that its streams have in blocks.
    pub fn stream_block_bytes(&self) -> usize {
        self.tier().map_or(0, |tier| tier.stream_block_bytes)
    }

    /// The bytes that the cold keys of a hash slot have in the file, and its lists and streams in blocks.
    pub fn slot_cold_bytes(&self, slot: u16) -> usize {
        self.tier().map_or(0, |tier| tier.slot_bytes(slot))
    }
}

impl Database {
    /// Lets its values be spilled. It walks through those that it has.
    pub(in crate::keyspace) fn attach(&mut self, store: Rc<Store>, id: u32) {
        let mut tier = Box::new(Tier::new(store, id));
        self.each_entry(|slot, hash, entry| tier.on_insert(slot, hash, Some(entry)));
        self.ledger.get_or_insert_default().tier = Some(tier);
        self.fields.always_needs_care();
    }

    /// Shows each entry with its hash slot and hash.
    pub(in crate::keyspace) fn each_entry(&self, mut each: impl FnMut(u16, u64, EntryRef<'_>)) {
        for (slot, table) in self.tables.iter().enumerate().filter(|(_, table)| !table.is_empty()) {
            let mut show = |entry: EntryRef<'_>| each(slot as u16, table.hash_of(entry.key()), entry);
            let mut cursor = table.scan(0, &mut show);
            while cursor != 0 {
                cursor = table.scan(cursor, &mut show);
            }
        }
    }

    pub(in crate::keyspace) fn tier(&self) -> Option<&Tier> {
        self.ledger.as_ref()?.tier.as_deref()
    }

    pub(in crate::keyspace) fn tier_mut(&mut self) -> &mut Tier {
        self.ledger.as_mut().and_then(|it| it.tier.as_mut()).expect("the database is attached to the file")
    }

    pub(in crate::keyspace) fn snapshot_mut(&mut self) -> Option<&mut Snapshot> {
        self.ledger.as_mut()?.snapshot.as_mut()
    }

    /// Whether trimmed keys still count.
    pub(in crate::keyspace) fn has_trimmed(&self) -> bool {
        self.ledger.as_ref().is_some_and(|ledger| !ledger.trimmed.is_empty())
    }

    /// The record of a key, if it is cold.
    pub(in crate::keyspace) fn cold_record(&self, key: &Key<'_>) -> Option<Held> {
        self.tier()?.record_of(key.slot, key.hash, self.get(key).filter(EntryRef::is_cold)?)
    }

    /// The entry with this hash, unless there are several.
    pub(in crate::keyspace) fn only_entry(&self, owner: Owner) -> Option<EntryRef<'_>> {
        let (mut found, mut count) = (None, 0);
        self.tables
            .get(usize::from(owner.slot))?
            .each_of_hash(owner.hash, |it| (found, count) = (Some(it), count + 1));
        found.filter(|_| count == 1)
    }

    /// The cold entry that has this record.
    pub(in crate::keyspace) fn cold_entry(&self, owner: Owner, extent: Extent) -> Option<EntryRef<'_>> {
        let mut found = None;
        let mut look = |entry| found = found.or(Some(entry).filter(|it| Extent::of(*it) == Some(extent)));
        self.tables.get(usize::from(owner.slot))?.each_of_hash(owner.hash, &mut look);
        found
    }

    /// Lets `change` replace the value of the entry that `find` names, and counts that.
    fn exchange<T>(
        &mut self,
        Owner { slot, hash, .. }: Owner,
        find: impl FnOnce(&Database) -> Option<EntryRef<'_>>,
        change: impl FnOnce(&mut table::Occupied<'_, Object>) -> T,
    ) -> Option<T> {
        let mut name = std::mem::take(&mut self.tier_mut().name);
        find(self)?.key().clone_into(&mut name);
        let table::Entry::Occupied(mut occupied) = self.tables[usize::from(slot)].entry(hash, &name) else {
            return None;
        };
        let (ledger, before) = (self.ledger.as_mut()?, Figures::of_entries(occupied.table()));
        let tier = ledger.tier.as_mut()?;
        tier.subtract(Some(slot), occupied.entry());
        let result = change(&mut occupied);
        tier.add(slot, occupied.entry());
        let after = Figures::of_entries(occupied.table());
        tier.name = name;
        ledger.after_change(slot, before, after);
        Some(result)
    }

    /// Makes a backed value cold. Returns an object that may have to be freed in slices.
    pub(in crate::keyspace) fn make_cold(&mut self, owner: Owner, extent: Extent) -> Option<Box<Object>> {
        let old = self.exchange(
            owner,
            |it| it.only_entry(owner),
            |occupied| {
                if injected!("flex-spill-clears-mark") {
                    occupied.set_mark(false);
                }
                occupied.set_cold(extent.0)
            },
        );
        self.tier_mut().end_backing(owner.hash);
        old.flatten()
    }

    /// Gives the cold entry with this record its value, which stays backed. Returns its memory.
    pub(in crate::keyspace) fn install(
        &mut self,
        owner: Owner,
        extent: Extent,
        mut value: OwnedEntry,
    ) -> usize {
        let bytes = spillable_bytes(value.entry(), self.tier_mut().store.sizes);
        let is_alone = self.only_entry(owner).is_some();
        let is_late = injected!("flex-late-fetch-overwrites") && self.cold_entry(owner, extent).is_none();
        if is_alone && !is_late {
            self.tier_mut().set_backing(owner.hash, Backing::Written(extent), bytes);
        }
        self.exchange(
            owner,
            |it| if is_alone { it.only_entry(owner) } else { it.cold_entry(owner, extent) },
            |occupied| occupied.set(value.take_value(), Expiry::Keep),
        );
        bytes
    }

    /// For an injected bug: whether the key has this record or none, so that only its value would be wrong.
    pub(in crate::keyspace) fn may_be_overwritten(&self, &Held { owner, extent, .. }: &Held) -> bool {
        let is_backed = self.tier().is_some_and(|tier| tier.backing(owner.hash).is_some());
        self.only_entry(owner).is_some_and(|it| Extent::of(it).map_or(!is_backed, |own| own == extent))
    }

    /// A backed value gives its record up, and stays hot.
    pub(in crate::keyspace) fn keep_hot(&mut self, owner: Owner) {
        self.tier_mut().end_backing(owner.hash);
        self.tier_mut().set_candidate(owner.hash, Some(owner.slot));
    }

    /// Lets the entry that has the record `old` have its copy.
    pub(in crate::keyspace) fn readdress(&mut self, owner: Owner, old: Extent, new: Extent) {
        self.exchange(owner, |it| it.cold_entry(owner, old), |occupied| occupied.set_cold(new.0));
    }

    /// Gives the snapshot the value of a record, if it needs that.
    pub(in crate::keyspace) fn offer_record(
        &mut self,
        key: &Key<'_>,
        extent: Extent,
        decode: impl FnOnce() -> Option<OwnedEntry>,
    ) -> Option<()> {
        let snapshot = self.ledger.as_mut()?.snapshot.as_mut()?;
        let copy = if let Some(cold) = snapshot.cold.as_mut().filter(|cold| cold.has(extent)) {
            let value = decode()?;
            cold.take(extent)?.give_to(value)
        } else {
            let table = self
                .tables
                .get_mut(usize::from(key.slot))
                .filter(|_| snapshot.is_ahead(key.slot, key.hash))?;
            let table::Entry::Occupied(mut occupied) = table.entry(key.hash, key.bytes) else { return None };
            let entry =
                Some(occupied.entry()).filter(|it| !it.is_marked() && Extent::of(*it) == Some(extent))?;
            let copy = Attributes::of(entry).give_to(decode()?);
            occupied.set_mark(true);
            copy
        };
        snapshot.add_copy(copy);
        Some(())
    }
}
