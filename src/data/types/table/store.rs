//! The table itself: lookup, growing, shrinking, and counting of entries and bytes.
#![allow(unsafe_code)]

use std::marker::PhantomData;

use super::bucket::{Bucket, Cell, print_of};
use super::chain::{self, Place};
use super::directory::Directory;
use super::entry::RawEntry;
use super::handle::{EntryRef, OwnedEntry};
use crate::types::{HashKey, Payload};

/// The table splits a bucket when there are more than `FILL_MAX / FILL_UNIT` entries for each bucket. It
/// merges one when there are fewer than half of that.
///
/// The value 5.25 is a compromise between memory and speed. The table below assumes Poisson-distributed
/// buckets and a table size between two powers of two. It shows the bytes for each key besides the entry, and
/// the share of keys in overflow buckets:
///
/// | entries for each bucket | bytes | in overflow buckets |
/// |---|---|---|
/// | 4.5 | 16.2 | one in ten |
/// | 5.25 | 14.9 | one in seven |
/// | 6 | 14.0 | one in five |
const FILL_MAX: usize = 21;
const FILL_UNIT: usize = 4;
/// With fewer buckets than this, the tags lack the bit that decides a split. Each key is then read and hashed
/// again.
const SMALL: usize = 256;

/// A hash table of entries. An entry has a byte string as its key, a [`Value`](crate::types::Value), an
/// expiry and an access clock.
///
/// The caller computes the hashes. Every `hash` given to a method must be [`HashKey::hash`] of the key, with
/// the table's own secret.
pub struct Table<V: Payload> {
    pub(super) directory: Directory,
    pub(super) len: usize,
    /// The number of entries that have an expiry.
    pub(super) volatile: usize,
    /// Bytes of the entries and of what they own, by size class.
    pub(super) entry_bytes: usize,
    /// The part of these bytes that entries with an expiry have.
    pub(super) volatile_bytes: usize,
    hash_key: HashKey,
    /// A buffer in which small objects are edited. It is kept so that an edit allocates nothing.
    pub(super) scratch: Vec<u8>,
    holds: PhantomData<V>,
}

// SAFETY: a table owns everything that it points to: buckets, bytes, and values of type V, which may be sent.
unsafe impl<V: Payload + Send> Send for Table<V> {}

impl<V: Payload> Table<V> {
    /// Creates an empty table. It allocates nothing.
    pub const fn new(hash_key: HashKey) -> Self {
        Self {
            directory: Directory::new(),
            len: 0,
            volatile: 0,
            entry_bytes: 0,
            volatile_bytes: 0,
            hash_key,
            scratch: Vec::new(),
            holds: PhantomData,
        }
    }

    /// The number of entries.
    #[inline]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the table has no entries.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number of entries that have an expiry.
    #[inline]
    pub fn volatile_len(&self) -> usize {
        self.volatile
    }

    /// The number of buckets, without overflow buckets.
    pub fn buckets(&self) -> usize {
        self.directory.len()
    }

    /// Bytes allocated by the table and its entries, by size class. 0 for an empty table.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        self.entry_bytes + self.directory.index_bytes() + self.directory.memory_bytes()
    }

    /// The bytes of the entries that have an expiry.
    pub(crate) fn volatile_bytes(&self) -> usize {
        self.volatile_bytes
    }

    /// Counts a change of an entry's size. It may be negative, so the arithmetic wraps.
    #[inline(always)]
    pub(super) fn count_bytes(&mut self, change: usize, is_volatile: bool) {
        self.entry_bytes = self.entry_bytes.wrapping_add(change);
        if is_volatile {
            self.volatile_bytes = self.volatile_bytes.wrapping_add(change);
        }
    }

    /// The part of [`memory_bytes`](Self::memory_bytes) that the index of expiries takes.
    pub(crate) fn expiry_index_bytes(&self) -> usize {
        self.directory.index_bytes()
    }

    /// The part of [`memory_bytes`](Self::memory_bytes) that the buckets take.
    pub fn overhead_bytes(&self) -> usize {
        self.directory.memory_bytes()
    }

    /// The entry of a key.
    #[inline(always)]
    pub fn get(&self, hash: u64, key: &[u8]) -> Option<EntryRef<'_, V>> {
        let place = self.find(hash, key)?;
        // SAFETY: the place was just found, and the entry stays while the table is borrowed.
        Some(unsafe { EntryRef::new(self.entry_at(place)) })
    }

    /// Prefetches the cache line of a key's bucket.
    #[inline]
    pub fn prefetch_bucket(&self, hash: u64) {
        if self.len != 0 {
            prefetch(self.directory.bucket(self.directory.index_of(hash)).cast());
        }
    }

    /// Prefetches the table's own fields. Among thousands of tables, they are seldom in the cache.
    #[inline]
    pub fn prefetch_fields(&self) {
        prefetch_value(self);
    }

    /// Prefetches the cache line of bucket `index`.
    #[inline]
    pub(super) fn prefetch_first(&self, index: usize) {
        prefetch(self.directory.bucket(index).cast());
    }

    /// Prefetches the entries of bucket `index`, and its overflow bucket but not the entries in that. Of each
    /// entry it fetches as many bytes as a small entry has.
    #[inline]
    pub(super) fn prefetch_entries(&self, index: usize) {
        // SAFETY: the bucket is alive while the table is borrowed.
        let bucket = unsafe { &*self.directory.bucket(index) };
        for index in bucket.occupied() {
            WALKED_PREFETCHED.iter().for_each(|at| prefetch(bucket.entry(index).wrapping_add(*at)));
        }
        if let Some(overflow) = bucket.link() {
            prefetch(overflow.cast());
        }
    }

    /// Like [`Table::prefetch_entries`], for a reader of nothing but expiries.
    #[inline]
    pub(super) fn prefetch_expiries(&self, index: usize) {
        // SAFETY: the bucket is alive while the table is borrowed.
        let bucket = unsafe { &*self.directory.bucket(index) };
        bucket.occupied().filter(|it| bucket.is_volatile(*it)).for_each(|it| prefetch(bucket.entry(it)));
        if let Some(overflow) = bucket.link() {
            prefetch(overflow.cast());
        }
    }

    /// Prefetches the entry that a key probably has, according to its bucket. It fetches as many bytes as a
    /// small entry has. The processor fetches the rest by itself when the entry is read.
    ///
    /// Returns true if it has prefetched an overflow bucket instead. [`Table::prefetch_overflowed`] may follow later.
    #[inline]
    pub fn prefetch_entry(&self, hash: u64) -> bool {
        // SAFETY: the bucket is alive while the table is borrowed.
        self.len != 0
            && prefetch_from(unsafe { &*self.directory.bucket(self.directory.index_of(hash)) }, hash)
    }

    /// Reads the entry that [`Table::prefetch_entry`] has asked for, and prefetches the beginning of its value.
    #[inline]
    pub(crate) fn prefetch_contents(&self, hash: u64) {
        if self.len == 0 {
            return;
        }
        // SAFETY: the bucket and its entries are alive while the table is borrowed.
        unsafe {
            let bucket = &*self.directory.bucket(self.directory.index_of(hash));
            if let Some(index) = bucket.matching(print_of(hash)).next() {
                let bytes = RawEntry::<V>::from_pointer(bucket.entry(index)).contents();
                prefetch_value(&bytes[..bytes.len().min(CONTENT_BYTES_PREFETCHED)]);
            }
        }
    }

    /// [`Table::prefetch_entry`] for the first overflow bucket.
    #[inline]
    pub fn prefetch_overflowed(&self, hash: u64) {
        // SAFETY: the buckets of the chain are alive while the table is borrowed.
        unsafe {
            if self.len != 0
                && let Some(overflow) = (*self.directory.bucket(self.directory.index_of(hash))).link()
            {
                prefetch_from(&*overflow, hash);
            }
        }
    }

    /// Finds where a key's entry is.
    #[inline(always)]
    pub(super) fn find(&self, hash: u64, key: &[u8]) -> Option<Place> {
        if self.len == 0 {
            return None;
        }
        let print = print_of(hash);
        let mut bucket = self.directory.bucket(self.directory.index_of(hash));
        loop {
            // SAFETY: the buckets of the chain are alive and not written while the table is borrowed.
            let view = unsafe { &*bucket };
            for index in view.matching(print) {
                if !view.tag_matches(index, hash) {
                    continue;
                }
                // SAFETY: an occupied place of a bucket holds a live entry, whose key is only used here.
                let found = unsafe { RawEntry::<V>::from_pointer(view.entry(index)).key() };
                if found == key {
                    return Some(Place { bucket, index });
                }
            }
            bucket = view.link()?;
        }
    }

    /// Calls `each` for the entries whose keys have this hash. There is almost never more than one.
    pub fn each_of_hash<'t>(&'t self, hash: u64, mut each: impl FnMut(EntryRef<'t, V>)) {
        let first = (self.len != 0).then(|| self.directory.bucket(self.directory.index_of(hash)));
        let next = |bucket: &*mut Bucket| {
            // SAFETY: the buckets of the chain are alive and not written while the table is borrowed.
            unsafe { &**bucket }.link()
        };
        for bucket in std::iter::successors(first, next) {
            // SAFETY: the same argument holds for each bucket that this loop reaches.
            let view = unsafe { &*bucket };
            for index in view.matching(print_of(hash)).filter(|index| view.tag_matches(*index, hash)) {
                // SAFETY: an occupied place of a bucket holds a live entry, which stays while the table is
                // borrowed.
                let entry = unsafe { EntryRef::new(RawEntry::<V>::from_pointer(view.entry(index))) };
                if self.hash_of(entry.key()) == hash {
                    each(entry);
                }
            }
        }
    }

    /// # Safety
    /// `place` must hold an entry of this table.
    #[inline]
    pub(super) unsafe fn entry_at(&self, place: Place) -> RawEntry<V> {
        // SAFETY: the bucket is alive, and an occupied place holds a live entry.
        unsafe { RawEntry::from_pointer((*place.bucket).entry(place.index)) }
    }

    /// Adds an entry whose key is not in the table yet.
    #[inline]
    pub(super) fn admit(&mut self, entry: RawEntry<V>, hash: u64) {
        if self.directory.len() == 0 {
            self.directory.grow();
        }
        let cell = Cell::new(entry.pointer(), hash, entry.expiry().is_some());
        self.len += 1;
        self.count_bytes(entry.memory_bytes(), cell.volatile);
        self.volatile += usize::from(cell.volatile);
        self.push(self.directory.index_of(hash), cell);
        if let Some(at_ms) = entry.expiry() {
            self.note_expiry(hash, at_ms);
        }
        if self.len * FILL_UNIT > self.directory.len() * FILL_MAX {
            self.grow();
        }
    }

    /// Must be called when the entry with this hash gets an expiry, or an earlier one.
    #[inline]
    pub(super) fn note_expiry(&mut self, hash: u64, at_ms: i64) {
        if V::INDEXES_EXPIRIES {
            self.directory.note_expiry(self.directory.index_of(hash), at_ms);
        }
    }

    /// Removes an entry from the table. The caller owns it afterwards.
    ///
    /// # Safety
    /// `place` must hold the entry of the key with this hash.
    #[inline]
    pub(super) unsafe fn release(&mut self, place: Place, hash: u64) -> RawEntry<V> {
        let index = self.directory.index_of(hash);
        // SAFETY: the table is held exclusively, and the cell is in the chain that its hash names.
        let cell =
            unsafe { chain::remove(self.directory.bucket(index), place, &mut self.directory.overflow) };
        // SAFETY: the cell held a live entry, which nothing else owns now.
        let entry = unsafe { RawEntry::from_pointer(cell.entry()) };
        self.len -= 1;
        self.count_bytes(entry.memory_bytes().wrapping_neg(), cell.volatile);
        if cell.volatile {
            self.volatile -= 1;
            self.directory.count_volatile(index, -1);
        }
        if self.len * FILL_UNIT * 2 < self.directory.len() * FILL_MAX {
            self.merge();
        }
        entry
    }

    /// Adds the buckets that `entries` entries need, if the table has no buckets yet.
    pub fn expect(&mut self, entries: usize) {
        if self.directory.len() == 0 {
            let buckets = entries.saturating_mul(FILL_UNIT) / FILL_MAX;
            (0..buckets).for_each(|_| self.directory.grow());
        }
    }

    /// Adds a cell to the chain of bucket `index`, which must be the bucket of the cell's hash.
    #[inline]
    fn push(&mut self, index: usize, cell: Cell) {
        // SAFETY: the table is held exclusively.
        unsafe { chain::push(self.directory.bucket(index), cell, &mut self.directory.overflow) };
        if cell.volatile {
            self.directory.count_volatile(index, 1);
        }
    }

    /// Splits one bucket, or all buckets of a small table. Its memory doubles anyway, and its keys can then
    /// be fetched together. In a cluster most tables are small.
    #[inline(never)]
    fn grow(&mut self) {
        let buckets = self.directory.len();
        if buckets >= SMALL {
            return self.split();
        }
        (0..buckets).for_each(|index| self.prefetch_entries(index));
        (buckets..(buckets + 1).next_power_of_two()).for_each(|_| self.split());
    }

    /// Adds a bucket, and distributes the entries of its buddy between the two.
    fn split(&mut self) {
        self.directory.grow();
        let (last, buddy) = (self.directory.len() - 1, self.directory.buddy_of_last());
        let level = last.ilog2();
        self.note_move(buddy, last);
        self.redistribute(buddy, |table, cell| {
            let moves = cell.hash_bit(level).unwrap_or_else(|| table.rehash(cell) >> level & 1 == 1);
            if moves { last } else { buddy }
        });
    }

    /// Removes the last bucket. Its entries move to its buddy.
    #[inline(never)]
    fn merge(&mut self) {
        let (last, buddy) = (self.directory.len() - 1, self.directory.buddy_of_last());
        if last != buddy {
            self.note_move(last, buddy);
            self.redistribute(last, |_, _| buddy);
            self.directory.shrink();
        } else if self.len == 0 {
            self.directory.shrink();
        }
    }

    #[inline]
    fn note_move(&mut self, from: usize, to: usize) {
        if V::INDEXES_EXPIRIES && self.volatile != 0 {
            self.directory.note_move(from, to);
        }
    }

    /// Moves each cell of bucket `index` to the bucket that `target` names, which may be the same.
    #[inline]
    fn redistribute(&mut self, index: usize, target: impl Fn(&Self, Cell) -> usize) {
        self.drain(index, |table, cell| table.push(target(table, cell), cell));
    }

    /// Empties the chain of bucket `index`, and then passes its cells to `each`.
    #[inline]
    fn drain(&mut self, index: usize, mut each: impl FnMut(&mut Self, Cell)) {
        // SAFETY: the table is held exclusively.
        let mut bucket = unsafe { chain::take_first(self.directory.bucket(index)) };
        loop {
            if bucket.volatile_len() > 0 {
                self.directory.count_volatile(index, -(bucket.volatile_len() as isize));
            }
            bucket.occupied().for_each(|place| each(self, bucket.cell(place)));
            let Some(next) = bucket.link() else { return };
            // SAFETY: the only link to this overflow bucket is in a bucket that has left the table.
            bucket = unsafe { chain::take_overflow(next, &mut self.directory.overflow) };
        }
    }

    #[cold]
    fn rehash(&self, cell: Cell) -> u64 {
        // SAFETY: a cell of this table holds a live entry.
        self.hash_key.hash(unsafe { RawEntry::<V>::from_pointer(cell.entry()).key() })
    }

    /// The secret that the table was created with.
    pub fn hash_key(&self) -> HashKey {
        self.hash_key
    }

    /// The hash of a key, with the table's secret.
    #[inline]
    pub fn hash_of(&self, key: &[u8]) -> u64 {
        self.hash_key.hash(key)
    }

    /// Frees up to `buckets` buckets with their entries. Returns true when nothing is left. After the first
    /// call, the table must not be used for anything else.
    pub fn dismantle(&mut self, buckets: usize) -> bool {
        self.take_apart(buckets, drop)
    }

    /// Frees up to `buckets` buckets, as [`Table::dismantle`] does, but passes every entry to `each`, which
    /// may free it or keep it.
    pub fn take_apart(&mut self, buckets: usize, mut each: impl FnMut(OwnedEntry<V>)) -> bool {
        for _ in 0..buckets.min(self.directory.len()) {
            self.drain(self.directory.len() - 1, |table, cell| {
                // SAFETY: the cell has been removed from its chain, so nothing else refers to the entry.
                let entry = unsafe { RawEntry::<V>::from_pointer(cell.entry()) };
                table.len -= 1;
                table.volatile -= usize::from(cell.volatile);
                table.count_bytes(entry.memory_bytes().wrapping_neg(), cell.volatile);
                // SAFETY: nothing else owns the entry, because its cell is no longer in the table.
                each(unsafe { OwnedEntry::new(entry) });
            });
            self.directory.shrink();
        }
        self.directory.len() == 0
    }
}

impl<V: Payload> Drop for Table<V> {
    fn drop(&mut self) {
        self.dismantle(usize::MAX);
    }
}

/// Prefetches the entry with this hash, or else the next bucket. Returns whether it is the next bucket.
#[inline(always)]
fn prefetch_from(bucket: &Bucket, hash: u64) -> bool {
    if let Some(index) = bucket.matching(print_of(hash)).find(|index| bucket.tag_matches(*index, hash)) {
        prefetch(bucket.entry(index));
        prefetch(bucket.entry(index).wrapping_add(ENTRY_BYTES_PREFETCHED - 1));
        return false;
    }
    bucket.link().inspect(|overflow| prefetch(overflow.cast())).is_some()
}

/// How many bytes of an entry a lookup prefetches: the size of a small entry. It may lie across two cache
/// lines.
const ENTRY_BYTES_PREFETCHED: usize = 48;
const CONTENT_BYTES_PREFETCHED: usize = 512;

/// The offsets that a walk prefetches in each entry, because it reads entries completely. Beyond them the
/// processor recognises the sequential reads and prefetches by itself.
const WALKED_PREFETCHED: [usize; 3] = [0, 64, 127];

/// Prefetches a value's own bytes, not what it points to.
#[inline]
pub fn prefetch_value<T: ?Sized>(value: &T) {
    let start = std::ptr::from_ref(value).cast::<u8>();
    (0..size_of_val(value)).step_by(size_of::<Bucket>()).for_each(|at| prefetch(start.wrapping_add(at)));
}

#[inline]
fn prefetch(at: *const u8) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: a prefetch of any address has no effect that a program could see.
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch::<_MM_HINT_T0>(at.cast());
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = at;
}
