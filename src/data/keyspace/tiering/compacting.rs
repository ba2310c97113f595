//! Frees the emptiest segment by copying its live records.
//!
//! A record is live if its key or its block refers to exactly its extent. That is tested again when the copy has been written.

use std::time::Duration;

use seawall_base::{injected, sometimes};

use super::keyspaces::Keyspaces;
use super::state::{Compaction, Slice, Tiering};
use crate::flex::blocks::block_owner;
use crate::flex::extent::Owner;
use crate::flex::scanning::{Scanned, Scanning};
use crate::flex::{Extent, Store};
use crate::keyspace::tier::Backing;

/// A segment that could not be emptied is tried again after this time.
const RETRY: Duration = Duration::from_secs(5);

impl Tiering {
    /// True if more can be done.
    pub(super) fn compact(&mut self, keyspaces: &mut Keyspaces<'_>) -> bool {
        let Some(mut compaction) = self.compaction.take().or_else(|| self.begin_compaction(keyspaces)) else {
            return false;
        };
        let mut slice = Slice::new();
        while !slice.is_over() && !self.is_busy() && self.copy_next(&mut compaction, keyspaces, &mut slice) {}
        if compaction.is_read && compaction.unwritten == 0 {
            self.end_compaction(&compaction.scanning);
            return true;
        }
        self.compaction = Some(compaction);
        slice.is_over()
    }

    fn begin_compaction(&self, keyspaces: &Keyspaces<'_>) -> Option<Compaction> {
        let (store, segments) = (&self.store, self.store.segments.borrow());
        // A save would have to read the copies one by one.
        let is_wanted = store.is_short()
            || store.is_too_large()
            || segments.are_sparse() && !keyspaces.live.is_read_in_order();
        let (hold, live_bytes) = is_wanted.then(|| segments.emptiest())??;
        let has_room = store.free_segments() > 0 || live_bytes < self.appender.room_bytes(store);
        has_room.then(|| Compaction {
            scanning: Scanning::begin(store, hold),
            is_read: false,
            unwritten: 0,
            credit_bytes: 0,
        })
    }

    fn end_compaction(&mut self, scanning: &Scanning) {
        sometimes!("flex: segment is compacted");
        self.store.segments.borrow_mut().on_compacted(scanning.hold.segment);
        self.unfinished.extend(scanning.has_failed.then_some((*scanning.hold, Duration::ZERO)));
    }

    /// False if there is no record now.
    fn copy_next(
        &mut self,
        compaction: &mut Compaction,
        keyspaces: &mut Keyspaces<'_>,
        slice: &mut Slice,
    ) -> bool {
        let scanned = if compaction.is_read { Scanned::End } else { compaction.scanning.next(&self.store) };
        compaction.is_read = matches!(scanned, Scanned::End);
        let Scanned::Record(extent, record) = scanned else { return false };
        let key = keyspaces.live.hasher().key(record.key());
        let owner = block_owner(record).unwrap_or(Owner {
            database: record.database(),
            slot: key.slot,
            hash: key.hash,
        });
        slice.spend(Some(extent));
        match live_extent(keyspaces, owner, extent, &self.store) {
            None => compaction.credit_bytes += extent.bytes() as isize,
            live if self.appender.append(&self.store, record.bytes, owner, live).is_some() => {
                compaction.unwritten += 1
            }
            _ => (compaction.is_read, compaction.scanning.has_failed) = (true, true),
        }
        true
    }

    pub(super) fn on_copied(
        &mut self,
        keyspaces: &mut Keyspaces<'_>,
        owner: Owner,
        (old, new): (Extent, Extent),
    ) {
        self.compaction.iter_mut().for_each(|it| it.unwritten -= 1);
        self.store.counters.borrow_mut().compacted_bytes += new.bytes() as u64;
        if owner.is_block() {
            self.store.readdress_block(owner, old, new);
        } else if let Some(database) = keyspaces.with_cold(owner, old) {
            database.readdress(owner, old, new);
        } else if let Some(database) = keyspaces.with_backing(owner, Backing::Written(old)) {
            self.keep_as_fetched(database, owner, new);
        } else {
            sometimes!("flex: key has changed during compaction");
        }
    }

    pub(super) fn tick_compaction(&mut self, passed: Duration) {
        self.unfinished.iter_mut().for_each(|(_, age)| *age += passed);
        for (generation, _) in self.unfinished.extract_if(.., |(_, age)| *age >= RETRY) {
            self.store.segments.borrow_mut().retry(generation);
        }
    }
}

/// The extent, if a key or a block refers to it.
fn live_extent(keyspaces: &mut Keyspaces<'_>, owner: Owner, extent: Extent, store: &Store) -> Option<Extent> {
    if owner.is_block() {
        return store.is_live_block(owner, extent).then_some(extent);
    }
    if injected!("flex-compaction-by-segment") {
        let own = Extent::of(keyspaces.find(owner, |_| true)?.only_entry(owner)?);
        return own
            .filter(|own| store.sizes.segment_of(own.offset()) == store.sizes.segment_of(extent.offset()));
    }
    let is_live = keyspaces.with_cold(owner, extent).is_some()
        || keyspaces.with_backing(owner, Backing::Written(extent)).is_some();
    is_live.then_some(extent)
}
