//! Reading and changing an entry with one lookup.
#![allow(unsafe_code)]

use super::chain::Place;
use super::entry::{RawEntry, Stored};
use super::handle::{EntryRef, OwnedEntry};
use super::layout::{COLD_OBJECT, COLD_STRING, Cold, embeds_string};
use super::store::Table;
use crate::types::Payload;
use crate::types::value::{Expiry, NewValue, Value};

/// The result of looking up a key that may then be changed.
pub enum Entry<'a, V: Payload> {
    /// The key exists.
    Occupied(Occupied<'a, V>),
    /// The key does not exist.
    Vacant(Vacant<'a, V>),
}

/// An existing entry, held exclusively. While this value exists, its place holds a live entry of the table.
pub struct Occupied<'a, V: Payload> {
    table: &'a mut Table<V>,
    place: Place,
    hash: u64,
}

/// A key that is not in the table.
pub struct Vacant<'a, V: Payload> {
    table: &'a mut Table<V>,
    key: &'a [u8],
    hash: u64,
}

impl<V: Payload> Table<V> {
    /// Looks up a key, to change or create its entry.
    #[inline(always)]
    pub fn entry<'a>(&'a mut self, hash: u64, key: &'a [u8]) -> Entry<'a, V> {
        match self.find(hash, key) {
            Some(place) => Entry::Occupied(Occupied { table: self, place, hash }),
            None => Entry::Vacant(Vacant { table: self, key, hash }),
        }
    }
}

impl<'a, V: Payload> Occupied<'a, V> {
    #[inline]
    fn raw(&self) -> RawEntry<V> {
        // SAFETY: the place holds an entry of the table.
        unsafe { self.table.entry_at(self.place) }
    }

    /// A view of the entry.
    #[inline]
    pub fn entry(&self) -> EntryRef<'_, V> {
        // SAFETY: the entry is only changed through `&mut self`.
        unsafe { EntryRef::new(self.raw()) }
    }

    /// The table, for its counts of entries and bytes.
    pub fn table(&self) -> &Table<V> {
        self.table
    }

    /// Sets or clears the mark; see [`Table::sweep`].
    pub fn set_mark(&mut self, mark: bool) {
        self.raw().set_mark(mark);
    }

    /// Sets the access clock (its low 24 bits).
    #[inline]
    pub fn set_clock(&mut self, clock: u32) {
        self.raw().set_clock(clock);
    }

    /// Overwrites the value. This happens in place if the entry's size class stays the same. Returns the old
    /// object if it had an allocation of its own: it may be large, so the caller should free it in slices.
    #[inline(always)]
    pub fn set(&mut self, value: NewValue<'_, V>, expiry: Expiry) -> Option<Box<V>> {
        let raw = self.raw();
        let (was_volatile, expiry) = (raw.expiry().is_some(), expiry.after(raw.expiry()));
        self.before_expiry(expiry);
        if !raw.overwrite(&value, expiry) {
            return self.set_anew(value, expiry);
        }
        if was_volatile != expiry.is_some() {
            self.flip_volatile(!was_volatile);
        }
        None
    }

    #[inline(never)]
    fn set_anew(&mut self, value: NewValue<'_, V>, expiry: Option<i64>) -> Option<Box<V>> {
        match value {
            NewValue::Bytes(bytes)
                if !bytes.is_empty() && embeds_string::<V>(bytes.len()) && self.resize(0, bytes, expiry) =>
            {
                None
            }
            value => self.store(Stored::from(value), expiry),
        }
    }

    /// The short way to another size class, for a string (tag 0) or a small object. False if the old value owns memory.
    #[inline(always)]
    fn resize(&mut self, tag: u8, bytes: &[u8], expiry: Option<i64>) -> bool {
        let was_volatile = self.raw().expiry().is_some();
        let Some((new, change)) = self.raw().resized(Stored::PackedRef(tag, bytes), expiry) else {
            return false;
        };
        self.note_rewritten(new, change, was_volatile);
        true
    }

    /// Replaces the value by a word that says where it is. The result is that of [`Occupied::set`].
    pub(crate) fn set_cold(&mut self, word: u64) -> Option<Box<V>> {
        let kind = if self.raw().is_object() { COLD_OBJECT } else { COLD_STRING };
        let [low, middle, high, ..] = self.entry().value_len().min((1 << 24) - 1).to_le_bytes();
        self.store(Stored::Cold(kind, Cold { word, len: [low, middle, high] }), self.raw().expiry())
    }

    #[inline(always)]
    fn store(&mut self, value: Stored<'_, V>, expiry: Option<i64>) -> Option<Box<V>> {
        let mut old = None;
        self.rewrite(|raw| {
            old = raw.take_object();
            raw.replace(value, expiry)
        });
        old
    }

    /// Sets or clears the expiry (Unix time in milliseconds).
    pub fn set_expiry(&mut self, expiry: Option<i64>) {
        self.before_expiry(expiry);
        self.rewrite(|raw| raw.set_expiry(expiry));
    }

    /// Tells the index of expiries about the entry's next expiry. It already covers one that is not earlier than the old.
    #[inline(always)]
    fn before_expiry(&mut self, expiry: Option<i64>) {
        if let Some(at_ms) = expiry
            && self.raw().expiry().is_none_or(|old_ms| at_ms < old_ms)
        {
            self.table.note_expiry(self.hash, at_ms);
        }
    }

    /// Edits a string in place. Its encoding is `raw` afterwards, and it keeps the capacity that the edit
    /// left. Check the type first: if the value is an object, it is lost, and `edit` gets an empty string.
    pub fn with_bytes<R>(&mut self, edit: impl FnOnce(&mut Vec<u8>) -> R) -> R {
        let mut bytes = self.take_bytes();
        let result = edit(&mut bytes);
        self.rewrite(|raw| {
            raw.put_heap(bytes);
            raw
        });
        result
    }

    /// Takes the string out as a vector. The entry is of kind `HEAP` afterwards, with an empty string.
    fn take_bytes(&mut self) -> Vec<u8> {
        self.make_plain();
        let mut taken = None;
        self.rewrite(|raw| {
            taken = raw.take_heap();
            if taken.is_some() {
                return raw;
            }
            // SAFETY: the view is not used after the entry is rewritten.
            let value = unsafe { raw.value() };
            let mut bytes = Vec::new();
            value.write_to(&mut bytes);
            taken = Some(bytes);
            raw.replace(Stored::Heap(Vec::new()), raw.expiry())
        });
        taken.unwrap_or_default()
    }

    /// Edits the object in place. `None` if the value is a string.
    #[inline]
    pub fn with_object<R>(&mut self, edit: impl FnOnce(&mut V) -> R) -> Option<R> {
        if self.raw().is_compressed() && self.raw().is_object() {
            self.make_plain();
        }
        let raw = self.raw();
        // SAFETY: the table is held exclusively, and the reference is not used after the edit.
        let Some(object) = (unsafe { raw.object_mut() }) else { return self.with_packed(edit) };
        let bytes = object.memory_bytes();
        let result = edit(object);
        let fits_entry = object.release_unused();
        self.table.count_bytes(object.memory_bytes().wrapping_sub(bytes), raw.expiry().is_some());
        if fits_entry {
            self.embed_object();
        }
        Some(result)
    }

    /// Moves an object that has become short from its own allocation into the entry.
    #[cold]
    fn embed_object(&mut self) {
        self.rewrite(|raw| match raw.take_object() {
            Some(object) => raw.replace(Stored::object(*object), raw.expiry()),
            None => raw,
        });
    }

    /// Edits a small object in a buffer. `None` for other values.
    fn with_packed<R>(&mut self, edit: impl FnOnce(&mut V) -> R) -> Option<R> {
        let mut object = self.unpack()?;
        let result = edit(&mut object);
        self.pack(object);
        Some(result)
    }

    fn unpack(&mut self) -> Option<V> {
        // SAFETY: the bytes are copied before the entry is rewritten.
        let (tag, bytes) = unsafe { self.raw().packed() }?;
        let mut buffer = std::mem::take(&mut self.table.scratch);
        buffer.clear();
        // An object that outgrows its entry keeps this buffer, so its capacity must not double.
        buffer.reserve_exact(bytes.len());
        buffer.extend_from_slice(bytes);
        Some(V::unpack(tag, buffer))
    }

    /// Writes an object back into the entry if it is still small. Otherwise it gets an allocation of its own.
    fn pack(&mut self, object: V) {
        let expiry = self.raw().expiry();
        match Stored::object(object) {
            Stored::Packed(tag, bytes) => {
                if !self.raw().overwrite_with(Stored::PackedRef(tag, &bytes), expiry) {
                    let is_resized = self.resize(tag, &bytes, expiry);
                    assert!(is_resized, "a small object was unpacked from this entry");
                }
                self.table.scratch = bytes;
            }
            stored => self.rewrite(|raw| raw.replace(stored, expiry)),
        }
    }

    /// Lets `change` rewrite the entry, and updates what the table and the bucket record about it.
    #[inline]
    pub(super) fn rewrite(&mut self, change: impl FnOnce(RawEntry<V>) -> RawEntry<V>) {
        let old = self.raw();
        let (bytes, volatile) = (old.memory_bytes(), old.expiry().is_some());
        let new = change(old);
        self.note_rewritten(new, new.memory_bytes().wrapping_sub(bytes), volatile);
    }

    /// `volatile` says whether the old entry had an expiry.
    #[inline(always)]
    fn note_rewritten(&mut self, new: RawEntry<V>, change_bytes: usize, volatile: bool) {
        self.table.count_bytes(change_bytes, volatile);
        // SAFETY: the bucket is alive, and the table is held exclusively.
        unsafe { (*self.place.bucket).readdress(self.place.index, new.pointer()) };
        if new.expiry().is_some() != volatile {
            self.flip_volatile(!volatile);
        }
    }

    fn flip_volatile(&mut self, volatile: bool) {
        // SAFETY: the bucket is alive, and the table is held exclusively.
        unsafe { (*self.place.bucket).set_volatile(self.place.index, volatile) };
        let index = self.table.directory.index_of(self.hash);
        let change = if volatile { 1 } else { -1 };
        self.table.directory.count_volatile(index, change);
        self.table.volatile = self.table.volatile.wrapping_add_signed(change);
        let bytes = change * self.raw().memory_bytes() as isize;
        self.table.volatile_bytes = self.table.volatile_bytes.wrapping_add_signed(bytes);
    }

    /// Removes the entry from the table and returns it.
    #[inline]
    pub fn remove(self) -> OwnedEntry<V> {
        // SAFETY: the place holds the entry of the key with this hash. Nothing else refers to it after its
        // release.
        unsafe { OwnedEntry::new(self.table.release(self.place, self.hash)) }
    }

    /// Removes the entry, and returns the table with it.
    pub fn remove_from(self) -> (OwnedEntry<V>, &'a mut Table<V>) {
        // SAFETY: the place holds the entry of the key with this hash. Nothing else refers to it after its
        // release.
        let removed = unsafe { OwnedEntry::new(self.table.release(self.place, self.hash)) };
        (removed, self.table)
    }

    /// The value, borrowed for as long as the table was.
    pub fn into_value(self) -> Value<'a, V::Ref<'a>> {
        // SAFETY: nothing can change the entry during the exclusive borrow of the table, and this handle is
        // consumed.
        unsafe { self.raw().value() }
    }
}

impl<'a, V: Payload> Vacant<'a, V> {
    /// The table, for its counts of entries and bytes.
    pub fn table(&self) -> &Table<V> {
        self.table
    }

    pub(crate) fn key(&self) -> &'a [u8] {
        self.key
    }

    /// Creates the entry, and returns the table.
    #[inline]
    pub fn insert(
        self,
        value: NewValue<'_, V>,
        expiry: Option<i64>,
        clock: u32,
        mark: bool,
    ) -> &'a mut Table<V> {
        let entry = RawEntry::create(self.key, Stored::from(value), expiry, clock, mark);
        self.table.admit(entry, self.hash);
        self.table
    }
}
