//! Safe views of entries for other modules: borrowed from a table, or owned after they have left it.
#![allow(unsafe_code)]

use std::marker::PhantomData;
use std::sync::Arc;

use super::entry::RawEntry;
use crate::types::Payload;
use crate::types::value::{NewValue, Value};

/// An entry in a table, borrowed.
pub struct EntryRef<'a, V: Payload> {
    pub(super) raw: RawEntry<V>,
    borrowed: PhantomData<&'a V>,
}

impl<V: Payload> Clone for EntryRef<'_, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V: Payload> Copy for EntryRef<'_, V> {}

impl<'a, V: Payload> EntryRef<'a, V> {
    /// # Safety
    /// The entry must not be freed or rewritten during `'a`. Its access clock, its mark and the other holders
    /// of its string may change, and a compressed one may be opened.
    #[inline]
    pub(super) unsafe fn new(raw: RawEntry<V>) -> Self {
        Self { raw, borrowed: PhantomData }
    }

    /// The key.
    #[inline]
    pub fn key(&self) -> &'a [u8] {
        // SAFETY: the entry is not rewritten during 'a.
        unsafe { self.raw.key() }
    }

    /// Whether the value is on disk (`enable-flex`).
    #[doc(hidden)]
    #[inline]
    pub fn is_cold(&self) -> bool {
        self.cold_word().is_some()
    }

    /// What a cold entry has in place of its value.
    #[inline]
    pub(crate) fn cold_word(&self) -> Option<u64> {
        self.raw.cold().map(|cold| cold.word)
    }

    /// [`Value::len`] of any value, without reading or decompressing it. That of a cold one is less than 2^24.
    #[doc(hidden)]
    pub fn value_len(&self) -> usize {
        match self.raw.cold().map(|cold| cold.len) {
            Some([low, middle, high]) => u32::from_le_bytes([low, middle, high, 0]) as usize,
            None if self.is_compressed() => self.raw.plain_length(),
            None => self.value().len(),
        }
    }

    /// The value, unless it is cold.
    #[doc(hidden)]
    #[inline(always)]
    pub fn hot_value(&self) -> Option<Value<'a, V::Ref<'a>>> {
        (!self.is_cold()).then(|| self.value())
    }

    /// The value, unless it is cold or compressed. Such a value is small or a string, and has no TTLs or terms within it.
    #[doc(hidden)]
    #[inline(always)]
    pub fn plain_value(&self) -> Option<Value<'a, V::Ref<'a>>> {
        (!self.is_cold() && !self.is_compressed()).then(|| self.value())
    }

    #[inline]
    pub(crate) fn value_bytes(&self) -> usize {
        self.raw.value_bytes()
    }

    /// The value. It must not be cold, which no lookup of a command returns.
    #[inline(always)]
    pub fn value(&self) -> Value<'a, V::Ref<'a>> {
        // SAFETY: the entry is not rewritten during 'a.
        unsafe { self.raw.value() }
    }

    /// Whether the value is not a string.
    #[inline]
    pub fn is_object(&self) -> bool {
        self.raw.is_object()
    }

    /// When it expires: Unix time in milliseconds.
    #[inline]
    pub fn expiry(&self) -> Option<i64> {
        self.raw.expiry()
    }

    /// The access clock: 24 bits. The caller decides what they mean.
    #[inline]
    pub fn clock(&self) -> u32 {
        self.raw.clock()
    }

    /// Sets the access clock (its low 24 bits). This does not count as a write, so snapshots ignore it.
    #[inline]
    pub fn set_clock(&self, clock: u32) {
        self.raw.set_clock(clock);
    }

    /// Shares a string that has an allocation of its own. The returned string never changes, whatever happens
    /// to the entry. `None` for other values, also for compressed ones: no budget would count their shared copy.
    pub fn share(&self) -> Option<Arc<Vec<u8>>> {
        self.raw.share_heap()
    }

    /// Bytes allocated for the entry and its value, by size class.
    pub fn memory_bytes(&self) -> usize {
        self.raw.memory_bytes()
    }

    /// The name of the encoding, as OBJECT ENCODING answers it.
    pub fn encoding(&self) -> &'static str {
        self.raw.encoding()
    }

    /// Whether the entry is marked; see [`Table::sweep`](super::Table::sweep).
    pub fn is_marked(&self) -> bool {
        self.raw.is_marked()
    }

    /// Copies the entry. The copy belongs to no table.
    pub fn to_owned(&self) -> OwnedEntry<V> {
        // SAFETY: a new copy has no other owner.
        unsafe { OwnedEntry::new(self.raw.duplicate()) }
    }
}

/// An entry that has left its table, or never was in one. Dropping it frees it.
pub struct OwnedEntry<V: Payload> {
    raw: RawEntry<V>,
}

// SAFETY: an entry owns everything that it points to: bytes, and a value of type V, which may be sent.
unsafe impl<V: Payload + Send> Send for OwnedEntry<V> {}

impl<V: Payload> OwnedEntry<V> {
    /// # Safety
    /// Nothing else may own the entry.
    #[inline]
    pub(super) unsafe fn new(raw: RawEntry<V>) -> Self {
        Self { raw }
    }

    pub(crate) fn create(key: &[u8], value: NewValue<'_, V>) -> Self {
        Self { raw: RawEntry::create(key, value.into(), None, 0, false) }
    }

    pub(super) fn raw(&self) -> RawEntry<V> {
        self.raw
    }

    /// The caller owns the entry afterwards.
    pub(super) fn into_raw(self) -> RawEntry<V> {
        std::mem::ManuallyDrop::new(self).raw
    }

    pub(crate) fn with_expiry(mut self, expiry: Option<i64>) -> Self {
        if expiry != self.expiry() {
            self.raw = self.raw.set_expiry(expiry);
        }
        self
    }

    /// A borrowed view of the entry.
    #[inline]
    pub fn entry(&self) -> EntryRef<'_, V> {
        // SAFETY: the entry is only freed or changed through `&mut self`.
        unsafe { EntryRef::new(self.raw) }
    }

    /// The key.
    pub fn key(&self) -> &[u8] {
        self.entry().key()
    }

    /// The value.
    pub fn value(&self) -> Value<'_, V::Ref<'_>> {
        self.entry().value()
    }

    /// When it expires: Unix time in milliseconds.
    pub fn expiry(&self) -> Option<i64> {
        self.raw.expiry()
    }

    /// Frees about `elements` elements of the value. Returns true when the rest can be dropped at once.
    pub fn dismantle(&mut self, elements: usize) -> bool {
        // SAFETY: this value owns the entry, and is borrowed exclusively.
        unsafe { self.raw.object_mut() }.is_none_or(|object| object.dismantle(elements))
    }

    /// Takes the value out. If it has an allocation of its own, it is moved, and an empty value stays behind.
    pub fn take_value(&mut self) -> NewValue<'_, V> {
        if self.raw.is_compressed() {
            self.raw = self.raw.made_plain();
        }
        if let Some(bytes) = self.raw.take_heap() {
            return NewValue::Heap(bytes);
        }
        if let Some(object) = self.raw.take_object() {
            return NewValue::Object(*object);
        }
        // SAFETY: the bytes are copied at once.
        if let Some((tag, bytes)) = unsafe { self.raw.packed() } {
            return NewValue::Object(V::unpack(tag, bytes.to_vec()));
        }
        match self.value() {
            Value::Int(number) => NewValue::Int(number),
            Value::Bytes(bytes) => NewValue::Bytes(bytes),
            // Cannot happen: objects were returned above.
            Value::Object(_) => NewValue::Bytes(b""),
        }
    }
}

impl<V: Payload> Drop for OwnedEntry<V> {
    fn drop(&mut self) {
        self.raw.free();
    }
}
