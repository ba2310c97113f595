//! The safe methods for entries whose value is compressed.

use std::rc::Rc;

use seawall_base::injected;

use super::decompressor::{Compressed, Decompressor, Usage};
use super::handle::{EntryRef, OwnedEntry};
use super::lookup::Occupied;
use crate::types::Payload;

impl<V: Payload> EntryRef<'_, V> {
    /// Whether the value is stored compressed (`value-compression`). All other methods show it as it was.
    #[doc(hidden)]
    #[inline(always)]
    pub fn is_compressed(&self) -> bool {
        self.raw.is_compressed()
    }

    /// Whether the value is compressed, and a reader has left a plain copy with it.
    #[doc(hidden)]
    pub fn is_open(&self) -> bool {
        self.is_compressed() && self.raw.is_open()
    }

    /// A plain copy of a compressed entry. Code that walks through many keys uses it, since [`EntryRef::value`] would
    /// leave a copy with each.
    #[doc(hidden)]
    #[inline]
    pub fn decompressed(&self) -> Option<OwnedEntry<V>> {
        let plain = self.is_compressed().then(|| self.raw.decompress())?.with_expiry(self.expiry());
        plain.entry().set_clock(self.clock());
        Some(plain)
    }

    /// Shows the entry, or in place of a compressed one a plain copy.
    #[doc(hidden)]
    #[inline]
    pub fn with_plain<T>(&self, look: impl FnOnce(EntryRef<'_, V>) -> T) -> T {
        look(self.decompressed().as_ref().map_or(*self, OwnedEntry::entry))
    }

    /// [`EntryRef::memory_bytes`], as it would about be without compression.
    #[doc(hidden)]
    #[inline]
    pub fn plain_memory_bytes(&self) -> usize {
        let usage = self.compressed_usage().unwrap_or_default();
        self.memory_bytes() + usage.plain_bytes - usage.stored_bytes
    }

    #[inline]
    pub(crate) fn compressed_usage(&self) -> Option<Usage> {
        self.is_compressed().then(|| self.raw.usage())
    }

    /// [`Compressed::form`] of a compressed value.
    #[inline]
    pub(crate) fn compressed_form(&self) -> Option<u8> {
        self.is_compressed().then(|| self.raw.form())
    }

    pub(crate) fn decompressor(&self) -> Option<Rc<Decompressor<V>>> {
        self.is_compressed().then(|| self.raw.decompressor())
    }

    /// The memory that the entry would take if its value were compressed to `stored_bytes`.
    pub(crate) fn compressed_memory_bytes(&self, stored_bytes: usize) -> usize {
        self.raw.compressed_memory_bytes(stored_bytes)
    }

    /// Counts a read of a compressed value, and returns how many there were in a row. This is no write.
    #[doc(hidden)]
    pub fn count_read(&self, follows_another: bool) -> u8 {
        let next = |reads: u8| if follows_another { reads.saturating_add(1) } else { 1 };
        if self.is_compressed() { self.raw.update_reads(next) } else { 0 }
    }
}

/// Key, expiry, access clock and mark stay as they are.
impl<V: Payload> Occupied<'_, V> {
    /// Replaces the value, which is small enough to be freed at once. `plain_bytes` is its memory without compression.
    pub(crate) fn set_compressed(
        &mut self,
        compressed: Compressed<'_>,
        plain_bytes: usize,
        decompressor: Rc<Decompressor<V>>,
    ) {
        let length = self.entry().value_len();
        self.rewrite(|old| {
            let new = old.compressed_from(compressed, (plain_bytes, length), decompressor);
            if injected!("compression-clears-mark") {
                new.set_mark(false);
            }
            old.free();
            new
        });
    }

    /// Stores a compressed value plainly. Any other stays as it is.
    #[inline(always)]
    pub(crate) fn make_plain(&mut self) {
        if self.entry().is_compressed() {
            self.make_compressed_plain();
        }
    }

    #[cold]
    #[inline(never)]
    fn make_compressed_plain(&mut self) {
        self.rewrite(|raw| raw.made_plain());
    }

    /// Frees the plain copy of an open entry.
    pub(crate) fn close(&mut self) {
        if self.entry().is_compressed() {
            drop(self.entry().raw.close());
        }
    }
}
