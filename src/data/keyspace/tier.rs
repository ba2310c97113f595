//! What a database knows about its part of the file of cold values. The ledger tells it of each change.
//!
//! A hot value that can be spilled is either a *candidate*, or *backed*: it has a record, or is getting one. Any change
//! ends that. So a backed value whose record is written can become cold at any time.
//!
//! Both lists have only the hashes of keys. Two keys with the same hash stay hot.

use std::collections::BTreeMap;
use std::rc::Rc;

use seawall_base::injected;

use crate::flex::extent::Owner;
use crate::flex::store::Held;
use crate::flex::value::spillable_bytes;
use crate::flex::{Counts, Extent, Store};
use crate::types::{BlockRules, EntryRef, ObjectRef, Value, block_bytes};

/// How far the record of a hot value is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Backing {
    Encoding,
    Writing(Extent),
    Written(Extent),
}

impl Backing {
    pub fn extent(self) -> Option<Extent> {
        match self {
            Backing::Encoding => None,
            Backing::Writing(extent) | Backing::Written(extent) => Some(extent),
        }
    }

    fn bytes_in(self, counts: &mut Counts) -> &mut usize {
        if matches!(self, Backing::Written(_)) {
            &mut counts.fetched_bytes
        } else {
            &mut counts.spilling_bytes
        }
    }
}

/// The hash slot of each candidate, by its hash.
pub(super) type Candidates = BTreeMap<u64, u16>;

pub(super) struct Tier {
    pub store: Rc<Store>,
    /// The number that the database had at first.
    pub id: u32,
    pub counts: Counts,
    pub candidates: Candidates,
    /// With the memory of each value.
    backed: BTreeMap<u64, (Backing, u32)>,
    /// For each segment, the bytes and the number of this database's records. So a flush needs no walk.
    live: Vec<(u32, u32)>,
    /// For each hash slot, the bytes of the records of cold keys, and of blocks.
    slot_bytes: Vec<usize>,
    pub stream_block_bytes: usize,
    pub block_rules: BlockRules,
    /// Whether the entry that is being changed was a candidate.
    was_candidate: bool,
    /// A buffer for the name of a key.
    pub name: Vec<u8>,
}

impl Drop for Tier {
    fn drop(&mut self) {
        let (own, all) = (self.counts, &mut *self.store.counts.borrow_mut());
        all.cold_keys -= own.cold_keys;
        all.spillable_bytes -= own.spillable_bytes;
        all.candidates -= own.candidates;
        all.backed -= own.backed;
        all.spilling_bytes -= own.spilling_bytes;
        all.fetched_bytes -= own.fetched_bytes;
        all.block_bytes -= own.block_bytes;
        for (segment, (bytes, records)) in self.live.iter().enumerate().filter(|(_, it)| it.1 > 0) {
            self.store.segments.borrow_mut().remove_live(segment, *bytes as usize, *records as usize);
        }
    }
}

/// Changes of entries.
impl Tier {
    pub fn new(store: Rc<Store>, id: u32) -> Tier {
        let (counts, candidates, backed, live, slot_bytes, name) = Default::default();
        Tier {
            block_rules: store.block_rules(),
            stream_block_bytes: 0,
            store,
            id,
            counts,
            candidates,
            backed,
            live,
            slot_bytes,
            was_candidate: false,
            name,
        }
    }

    /// Forgets all keys. The result is to be freed in steps.
    pub fn clear(&mut self) -> Candidates {
        if injected!("flex-flush-keeps-records") {
            self.live.clear();
        }
        let mut old = std::mem::replace(self, Tier::new(self.store.clone(), self.id));
        std::mem::take(&mut old.candidates)
    }

    fn count(&mut self, change: impl Fn(&mut Counts)) {
        change(&mut self.counts);
        change(&mut self.store.counts.borrow_mut());
    }

    /// [`Tier::after_change`] must follow.
    #[inline(never)]
    pub fn before_change(&mut self, slot: u16, hash: u64, entry: EntryRef<'_>) {
        let was_spillable = self.subtract(Some(slot), entry);
        if let Some(Backing::Written(extent)) = self.backing(hash) {
            self.store.changed_bytes.update(|bytes| bytes + extent.bytes() as u64);
        }
        let stays_backed = injected!("flex-spill-ends-after-change")
            && matches!(self.backing(hash), Some(Backing::Writing(_)));
        self.was_candidate = (stays_backed || !self.end_backing(hash)) && was_spillable;
    }

    /// `None` if the entry was removed.
    #[inline(never)]
    pub fn after_change(&mut self, slot: u16, hash: u64, entry: Option<EntryRef<'_>>) {
        assert!(!entry.is_some_and(|it| it.is_cold()), "a cold value is fetched before it is edited");
        let is_spillable = entry.is_some_and(|entry| self.add(slot, entry));
        if is_spillable != self.was_candidate {
            self.set_candidate(hash, is_spillable.then_some(slot));
        }
    }

    #[inline(never)]
    pub fn on_insert(&mut self, slot: u16, hash: u64, entry: Option<EntryRef<'_>>) {
        // A key of this name may have been trimmed with its slot.
        self.end_backing(hash);
        self.was_candidate = false;
        self.after_change(slot, hash, entry);
    }

    /// The keys of a hash slot have left. [`Tier::forget_trimmed`] follows for each.
    pub fn on_trim(&mut self, slot: u16) {
        self.slot_bytes.get_mut(usize::from(slot)).map(std::mem::take);
    }

    pub fn forget_trimmed(&mut self, hash: u64, entry: EntryRef<'_>, has_come_back: bool) {
        self.subtract(None, entry);
        if !has_come_back {
            self.end_backing(hash);
            self.set_candidate(hash, None);
        }
    }

    /// Counts an entry. True if it is hot and can be spilled.
    pub fn add(&mut self, slot: u16, entry: EntryRef<'_>) -> bool {
        if let Some(extent) = Extent::of(entry) {
            self.count(|counts| counts.cold_keys += 1);
            *grown(&mut self.slot_bytes, slot.into()) += extent.bytes();
            self.add_record(extent);
        } else if let bytes @ 1.. = block_bytes(entry) {
            *grown(&mut self.slot_bytes, slot.into()) += bytes;
            self.count(|counts| counts.block_bytes += bytes);
            self.stream_block_bytes += stream_block_bytes(entry);
        }
        let bytes = spillable_bytes(entry, self.store.sizes);
        self.count(|counts| counts.spillable_bytes += bytes);
        bytes > 0
    }

    /// The opposite of [`Tier::add`].
    pub fn subtract(&mut self, slot: Option<u16>, entry: EntryRef<'_>) -> bool {
        if let Some(extent) = Extent::of(entry) {
            self.count(|counts| counts.cold_keys -= 1);
            slot.into_iter().for_each(|slot| self.slot_bytes[usize::from(slot)] -= extent.bytes());
            self.remove_record(extent);
        } else if let bytes @ 1.. = block_bytes(entry) {
            slot.into_iter().for_each(|slot| self.slot_bytes[usize::from(slot)] -= bytes);
            self.count(|counts| counts.block_bytes -= bytes);
            self.stream_block_bytes -= stream_block_bytes(entry);
        }
        let bytes = spillable_bytes(entry, self.store.sizes);
        debug_assert!(bytes <= self.counts.spillable_bytes, "a value changes its size only in an edit");
        let counted = bytes.min(self.counts.spillable_bytes);
        self.count(|counts| counts.spillable_bytes -= counted);
        bytes > 0
    }

    pub fn set_candidate(&mut self, hash: u64, slot: Option<u16>) {
        let old = match slot {
            Some(slot) => self.candidates.insert(hash, slot),
            None => self.candidates.remove(&hash),
        };
        self.count(|it| {
            it.candidates = it.candidates + usize::from(slot.is_some()) - usize::from(old.is_some())
        });
    }

    pub fn slot_bytes(&self, slot: u16) -> usize {
        self.slot_bytes.get(usize::from(slot)).copied().unwrap_or(0)
    }
}

/// Records. One that changes hands is added before it is removed, so that its segment is never without it.
impl Tier {
    pub fn backing(&self, hash: u64) -> Option<Backing> {
        self.backed.get(&hash).map(|(backing, _)| *backing)
    }

    pub fn backings(&self) -> impl Iterator<Item = Backing> {
        self.backed.values().map(|(backing, _)| *backing)
    }

    /// `bytes` is the memory of the value.
    pub fn set_backing(&mut self, hash: u64, backing: Backing, bytes: usize) {
        backing.extent().into_iter().for_each(|extent| self.add_record(extent));
        self.count(|counts| {
            (counts.backed, *backing.bytes_in(counts)) =
                (counts.backed + 1, *backing.bytes_in(counts) + bytes)
        });
        let old = self.backed.insert(hash, (backing, bytes as u32));
        self.subtract_backing(old);
    }

    /// False if the value had none.
    pub fn end_backing(&mut self, hash: u64) -> bool {
        let old = if self.backed.is_empty() { None } else { self.backed.remove(&hash) };
        self.subtract_backing(old);
        old.is_some()
    }

    fn subtract_backing(&mut self, old: Option<(Backing, u32)>) {
        let Some((backing, bytes)) = old else { return };
        self.count(|counts| counts.backed -= 1);
        self.count(|counts| *backing.bytes_in(counts) -= bytes as usize);
        backing.extent().into_iter().for_each(|extent| self.remove_record(extent));
    }

    fn add_record(&mut self, extent: Extent) {
        let segment = self.store.sizes.segment_of(extent.offset());
        let (bytes, records) = grown(&mut self.live, segment);
        (*bytes, *records) = (*bytes + extent.bytes() as u32, *records + 1);
        self.store.segments.borrow_mut().add_live(segment, extent.bytes());
    }

    fn remove_record(&mut self, extent: Extent) {
        let segment = self.store.sizes.segment_of(extent.offset());
        let (bytes, records) = &mut self.live[segment];
        (*bytes, *records) = (*bytes - extent.bytes() as u32, *records - 1);
        self.store.segments.borrow_mut().remove_live(segment, extent.bytes(), 1);
    }

    /// The record in the file that has the value of an entry.
    pub fn record_of(&self, slot: u16, hash: u64, entry: EntryRef<'_>) -> Option<Held> {
        let written = || if let Backing::Written(extent) = self.backing(hash)? { Some(extent) } else { None };
        Some(self.store.hold(Extent::of(entry).or_else(written)?, Owner { database: self.id, slot, hash }))
    }
}

fn stream_block_bytes(entry: EntryRef<'_>) -> usize {
    if let Some(Value::Object(ObjectRef::Stream(stream))) = entry.plain_value() {
        stream.block_bytes()
    } else {
        0
    }
}

fn grown<T: Default + Clone>(all: &mut Vec<T>, index: usize) -> &mut T {
    all.resize(all.len().max(index + 1), T::default());
    &mut all[index]
}
