//! A table that can be shown in slices as it was at one moment, while it is being changed. Large sets
//! and hashes use it.
//!
//! The rules are those of [`Table::sweep`]. Entries before the walk's position are passed. An entry ahead of
//! it is copied before it is changed for the first time, and marked. A new entry ahead of it is marked at
//! once. Reading methods are those of the table, through `Deref`. Every change must use the methods here.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ops::Deref;

use super::expiring::Expiries;
use super::handle::{EntryRef, OwnedEntry};
use super::lookup::{Entry, Occupied};
use super::store::Table;
use crate::types::payload::Never;
use crate::types::reallocation::Reallocations;
use crate::types::value::{Expiry, NewValue};
use crate::types::{HashKey, size_class};

/// A table of strings that can be shown as it was when a walk began.
pub struct Walked {
    table: Table<Never>,
    pub(super) expiries: Expiries,
    walk: RefCell<Option<Box<Walk>>>,
    /// An aborted walk has left marks in the table, so no other walk can begin.
    spoilt: Cell<bool>,
}

#[derive(Default)]
struct Walk {
    /// Entries from this position on have not been shown yet. `None` when all have been passed.
    position: Option<u64>,
    /// Copies of old entries, in the order in which the entries were changed.
    saved: VecDeque<OwnedEntry<Never>>,
    saved_bytes: usize,
}

impl Walk {
    fn is_ahead(&self, hash: u64) -> bool {
        self.position.is_some_and(|position| hash.reverse_bits() >= position)
    }

    fn save(&mut self, entry: OwnedEntry<Never>) {
        self.saved_bytes += entry.entry().memory_bytes();
        self.saved.push_back(entry);
    }
}

impl Deref for Walked {
    type Target = Table<Never>;

    #[inline]
    fn deref(&self) -> &Table<Never> {
        &self.table
    }
}

impl Walked {
    pub(in crate::types) fn new(hash_key: HashKey) -> Walked {
        Walked::from(Table::new(hash_key))
    }

    /// Bytes allocated, by size class.
    #[inline]
    pub(in crate::types) fn total_bytes(&self) -> usize {
        self.table.memory_bytes() + self.expiries.memory_bytes()
    }

    /// Sets an entry. Returns true if it is new.
    #[inline]
    pub(in crate::types) fn set(
        &mut self,
        hash: u64,
        key: &[u8],
        value: NewValue<'_, Never>,
        expiry: Expiry,
    ) -> bool {
        let mark = self.before_change(hash, key);
        let old = match self.table.entry(hash, key) {
            Entry::Occupied(mut occupied) => {
                let old = occupied.entry().expiry();
                occupied.set(value, expiry);
                Some(old)
            }
            Entry::Vacant(vacant) => {
                vacant.insert(value, expiry.after(None), 0, mark);
                None
            }
        };
        self.expiries.note_change(hash, old.flatten(), expiry.after(old.flatten()));
        old.is_none()
    }

    /// Removes an entry. Returns false if there is none.
    #[inline]
    pub(in crate::types) fn remove(&mut self, key: &[u8]) -> bool {
        let hash = self.table.hash_of(key);
        let Some(removed) = self.occupied(hash, key).map(Occupied::remove) else { return false };
        self.expiries.note_change(hash, removed.expiry(), None);
        true
    }

    /// Adds a key. Returns false if it exists already.
    #[inline]
    pub(in crate::types) fn add(&mut self, key: &[u8]) -> bool {
        let hash = self.table.hash_of(key);
        let mark = self.walk.get_mut().as_ref().is_some_and(|walk| walk.is_ahead(hash));
        match self.table.entry(hash, key) {
            Entry::Occupied(_) => false,
            Entry::Vacant(vacant) => {
                vacant.insert(NewValue::Bytes(b""), None, 0, mark);
                true
            }
        }
    }

    /// The entry of a key, to be changed or removed. The caller must note a change of its expiry.
    #[inline]
    pub(super) fn occupied<'a>(&'a mut self, hash: u64, key: &'a [u8]) -> Option<Occupied<'a, Never>> {
        self.before_change(hash, key);
        match self.table.entry(hash, key) {
            Entry::Occupied(occupied) => Some(occupied),
            Entry::Vacant(_) => None,
        }
    }

    /// Removes a random entry and returns it. All are equally likely.
    #[inline]
    pub(in crate::types) fn take_random(
        &mut self,
        random: &mut impl FnMut() -> u64,
    ) -> Option<OwnedEntry<Never>> {
        let taken = self.table.take_random(random)?;
        if taken.expiry().is_some() {
            self.expiries.note_change(self.table.hash_of(taken.key()), taken.expiry(), None);
        }
        if let Some(walk) = self.walk.get_mut()
            && !taken.entry().is_marked()
            && walk.is_ahead(self.table.hash_of(taken.key()))
        {
            walk.save(taken.entry().to_owned());
        }
        Some(taken)
    }

    /// [`Table::defrag`]. Entries keep their marks, so a walk goes on.
    pub(in crate::types) fn defrag(&mut self, bucket: usize, counts: &mut Reallocations) -> Option<usize> {
        if bucket == 0 {
            self.expiries.defrag(counts);
        }
        self.table.defrag(bucket, counts, |_, _, _| ())
    }

    /// Frees the table in steps, as [`Table::dismantle`] does.
    pub(in crate::types) fn dismantle(&mut self, buckets: usize) -> bool {
        self.expiries.dismantle(buckets) && self.table.dismantle(buckets)
    }

    /// Saves an entry that is about to change, if a walk needs it. Returns whether a new entry for this key
    /// must be marked.
    #[inline]
    fn before_change(&mut self, hash: u64, key: &[u8]) -> bool {
        self.walk.get_mut().is_some() && self.save(hash, key)
    }

    #[cold]
    fn save(&mut self, hash: u64, key: &[u8]) -> bool {
        let Some(walk) = self.walk.get_mut().as_mut().filter(|walk| walk.is_ahead(hash)) else {
            return false;
        };
        if let Entry::Occupied(mut occupied) = self.table.entry(hash, key)
            && !occupied.entry().is_marked()
        {
            walk.save(occupied.entry().to_owned());
            occupied.set_mark(true);
        }
        true
    }

    /// Begins a walk over the entries as they are now. Returns false if that is not possible, because another
    /// walk is under way or an earlier one was aborted.
    pub(in crate::types) fn begin_walk(&self) -> bool {
        let mut walk = self.walk.borrow_mut();
        let free = walk.is_none() && !self.spoilt.get();
        if free {
            *walk = Some(Box::new(Walk { position: Some(0), ..Walk::default() }));
        }
        free
    }

    /// Shows about `entries` more entries. Returns true when all have been shown.
    pub(in crate::types) fn walk(&self, entries: usize, mut each: impl FnMut(EntryRef<'_, Never>)) -> bool {
        let mut held = self.walk.borrow_mut();
        let Some(walk) = held.as_mut() else { return true };
        let mut left = entries.max(1);
        for saved in walk.saved.drain(..left.min(walk.saved.len())) {
            walk.saved_bytes -= saved.entry().memory_bytes();
            left -= 1;
            each(saved.entry());
        }
        while left > 0
            && let Some(position) = walk.position
        {
            // An empty bucket counts too, so that the work of a call is bounded.
            left -= 1;
            walk.position = self.table.sweep(position, |entry| {
                left = left.saturating_sub(1);
                each(entry);
            });
        }
        let over = walk.position.is_none() && walk.saved.is_empty();
        if over {
            *held = None;
        }
        over
    }

    /// Aborts the walk.
    pub(in crate::types) fn end_walk(&self) {
        let walk = self.walk.borrow_mut().take();
        self.spoilt.set(self.spoilt.get() || walk.is_some());
    }

    /// Bytes that only the walk needs.
    pub(in crate::types) fn walk_bytes(&self) -> usize {
        self.walk.borrow().as_ref().map_or(0, |walk| {
            let row = size_class(walk.saved.capacity() * size_of::<OwnedEntry<Never>>());
            size_class(size_of::<Walk>()) + row + walk.saved_bytes
        })
    }
}

impl From<Table<Never>> for Walked {
    fn from(table: Table<Never>) -> Walked {
        Walked { table, expiries: Expiries::default(), walk: RefCell::new(None), spoilt: Cell::new(false) }
    }
}
