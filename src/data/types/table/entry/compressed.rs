//! Entries whose value is compressed. The compressed bytes lie within the entry, behind a [`Prefix`].
//!
//! A reader need not know of that. The first look at the value *opens* the entry: it gets a plain copy, which it owns. So a
//! view stays valid for as long as the entry is borrowed, as any other does. Only code that holds the table exclusively
//! *closes* an entry, which frees the copy.
//!
//! All methods but [`RawEntry::is_compressed`] and [`RawEntry::compressed_from`] need a compressed entry.

use std::ptr;
use std::rc::Rc;

use super::RawEntry;
use crate::types::Payload;
use crate::types::table::decompressor::{Compressed, Decompressor, Usage};
use crate::types::table::handle::OwnedEntry;
use crate::types::table::layout::{self, COMPRESSED_OBJECT, COMPRESSED_STRING, Shape};
use crate::types::value::Value;

/// The bit of [`Prefix::holder`] that marks an open entry. Both kinds of pointer are aligned, so neither has it.
const OPEN: usize = 1;
/// Lengths are stored in three bytes.
const LENGTH_MAX: usize = (1 << 24) - 1;

#[derive(Clone, Copy)]
#[repr(C, packed)]
struct Prefix {
    /// The pointer of an `Rc<Decompressor>`, or with [`OPEN`] that of a `Box<Opened>`. The entry owns either.
    holder: *const (),
    stored_bytes: [u8; 3],
    plain_bytes: [u8; 3],
    /// [`Value::len`], which walks through all keys ask for.
    length: [u8; 3],
    form: u8,
    /// A count that belongs to the owner of the table.
    reads: u8,
}

struct Opened<V: Payload> {
    decompressor: Rc<Decompressor<V>>,
    plain: OwnedEntry<V>,
}

fn length_of([low, middle, high]: [u8; 3]) -> usize {
    u32::from_le_bytes([low, middle, high, 0]) as usize
}

fn bytes_of(length: usize) -> [u8; 3] {
    assert!(length <= LENGTH_MAX, "larger values are not compressed");
    let [low, middle, high, ..] = length.to_le_bytes();
    [low, middle, high]
}

impl<V: Payload> RawEntry<V> {
    #[inline(always)]
    pub(in crate::types::table) fn is_compressed(self) -> bool {
        V::SLABS.is_some() && layout::is_compressed(self.flags())
    }

    /// The shape that an entry would have if its value were compressed to `stored_bytes`.
    fn compressed_shape(self, stored_bytes: usize) -> Shape {
        let kind = if self.is_object() { COMPRESSED_OBJECT } else { COMPRESSED_STRING };
        let (key_len, value_len) = (self.key_len(self.flags()), size_of::<Prefix>() + stored_bytes);
        Shape::new(kind, key_len, value_len, self.expiry().is_some(), self.is_marked())
    }

    /// The memory that any entry would take if its value were compressed to `stored_bytes`.
    pub(in crate::types::table) fn compressed_memory_bytes(self, stored_bytes: usize) -> usize {
        Self::class(self.compressed_shape(stored_bytes))
    }

    /// A new entry with the key, expiry, clock and mark of this one. The numbers are the memory of the plain value, and
    /// its [`Value::len`].
    pub(in crate::types::table) fn compressed_from(
        self,
        Compressed { form, bytes }: Compressed<'_>,
        (plain_bytes, length): (usize, usize),
        decompressor: Rc<Decompressor<V>>,
    ) -> Self {
        assert!(V::SLABS.is_some(), "other entries may be sent to another thread");
        let [stored_bytes, plain_bytes, length] = [bytes.len(), plain_bytes, length].map(bytes_of);
        let shape = self.compressed_shape(bytes.len());
        let entry = Self::allocate(shape);
        entry.write_head(shape, self.expiry(), self.clock());
        entry.set_prefix(Prefix { holder: ptr::null(), stored_bytes, plain_bytes, length, form, reads: 0 });
        // SAFETY: the shape has room for the key and the bytes, and nothing else refers to the new allocation.
        unsafe {
            ptr::copy_nonoverlapping(self.key().as_ptr(), entry.part(shape.key_at()), shape.key_len);
            ptr::copy_nonoverlapping(bytes.as_ptr(), entry.prefix_at().add(1).cast(), bytes.len());
        }
        entry.hold(decompressor);
        entry
    }

    #[inline]
    fn prefix_at(self) -> *mut Prefix {
        debug_assert!(self.is_compressed());
        self.part(layout::key_at(self.flags()) + self.key_len(self.flags())).cast()
    }

    #[inline]
    fn prefix(self) -> Prefix {
        // SAFETY: the kind says what was written here, and a prefix needs no alignment.
        unsafe { self.prefix_at().read() }
    }

    fn set_prefix(self, prefix: Prefix) {
        // SAFETY: the entry has room for a prefix, and no reference is ever made to these bytes.
        unsafe { self.prefix_at().write(prefix) }
    }

    fn set_holder(self, holder: *const ()) {
        self.set_prefix(Prefix { holder, ..self.prefix() });
    }

    #[cold]
    pub(super) fn compressed_value_len(self) -> usize {
        size_of::<Prefix>() + length_of(self.prefix().stored_bytes)
    }

    pub(in crate::types::table) fn usage(self) -> Usage {
        let plain_bytes = length_of(self.prefix().plain_bytes);
        Usage { values: 1, stored_bytes: self.compressed_value_len(), plain_bytes }
    }

    pub(in crate::types::table) fn plain_length(self) -> usize {
        length_of(self.prefix().length)
    }

    pub(in crate::types::table) fn form(self) -> u8 {
        self.prefix().form
    }

    /// Replaces the count of reads by what `change` makes of it, and returns that.
    pub(in crate::types::table) fn update_reads(self, change: impl FnOnce(u8) -> u8) -> u8 {
        let reads = change(self.prefix().reads);
        self.set_prefix(Prefix { reads, ..self.prefix() });
        reads
    }

    /// Gives an entry that owns no holder its decompressor.
    pub(super) fn hold(self, decompressor: Rc<Decompressor<V>>) {
        decompressor.add(self.usage());
        self.set_holder(Rc::into_raw(decompressor).cast());
    }

    /// The opposite of [`RawEntry::hold`]. The entry may only be overwritten or deallocated afterwards.
    #[cold]
    pub(super) fn release_decompressor(self) {
        drop(self.close());
        // SAFETY: a closed entry owns this pointer of an `Rc`, and does not use it again.
        unsafe { Rc::from_raw(self.prefix().holder.cast::<Decompressor<V>>()) }.subtract(self.usage());
    }

    fn opened_at(self) -> Option<*mut Opened<V>> {
        let holder = self.prefix().holder;
        (holder.addr() & OPEN != 0).then(|| holder.map_addr(|address| address & !OPEN).cast_mut().cast())
    }

    pub(in crate::types::table) fn is_open(self) -> bool {
        self.opened_at().is_some()
    }

    pub(in crate::types::table) fn decompressor(self) -> Rc<Decompressor<V>> {
        let closed = self.prefix().holder.cast::<Decompressor<V>>();
        // SAFETY: the entry owns its holder, so that is alive. The count is raised for the new `Rc`.
        unsafe {
            self.opened_at().map(|opened| (*opened).decompressor.clone()).unwrap_or_else(|| {
                Rc::increment_strong_count(closed);
                Rc::from_raw(closed)
            })
        }
    }

    /// A plain copy without expiry and clock. The entry stays as it is.
    pub(in crate::types::table) fn decompress(self) -> OwnedEntry<V> {
        let Prefix { stored_bytes, form, .. } = self.prefix();
        // SAFETY: these bytes follow the prefix. Decompression cannot reach a table, so the entry does not change meanwhile.
        let (key, bytes) = unsafe {
            (self.key(), std::slice::from_raw_parts(self.prefix_at().add(1).cast(), length_of(stored_bytes)))
        };
        self.decompressor().decompress(key, Compressed { form, bytes })
    }

    /// Opens the entry if it is closed. The result is its plain copy, which lives until it is closed or rewritten.
    #[cold]
    pub(super) fn opened(self) -> Self {
        let opened = self.opened_at().unwrap_or_else(|| self.open());
        // SAFETY: the entry owns this box.
        unsafe { (*opened).plain.raw() }
    }

    fn open(self) -> *mut Opened<V> {
        let plain = self.decompress();
        // SAFETY: a closed entry owns this pointer of an `Rc`, and gets another holder at once.
        let decompressor = unsafe { Rc::from_raw(self.prefix().holder.cast::<Decompressor<V>>()) };
        decompressor.note_opened(&plain);
        let opened = Box::into_raw(Box::new(Opened { decompressor, plain }));
        self.set_holder(opened.map_addr(|address| address | OPEN).cast());
        opened
    }

    /// # Safety
    /// The entry must not be freed, rewritten or closed during `'a`.
    #[cold]
    #[inline(never)]
    pub(super) unsafe fn opened_value<'a>(self) -> Value<'a, V::Ref<'a>>
    where
        V: 'a,
    {
        // SAFETY: the copy lives for as long as the caller guarantees, and nothing changes it.
        unsafe { self.opened().value() }
    }

    /// Takes the plain copy of an open entry. This counts as rewriting the entry, since views of the value end with it.
    pub(in crate::types::table) fn close(self) -> Option<OwnedEntry<V>> {
        // SAFETY: the entry owns this box, and gets another holder at once.
        let Opened { decompressor, plain } = *unsafe { Box::from_raw(self.opened_at()?) };
        self.set_holder(Rc::into_raw(decompressor).cast());
        Some(plain)
    }

    /// Replaces the entry by a plain one. The old pointer is invalid afterwards.
    #[cold]
    pub(in crate::types::table) fn made_plain(self) -> Self {
        let plain = self.close().unwrap_or_else(|| self.decompress()).into_raw().set_expiry(self.expiry());
        plain.set_clock(self.clock());
        plain.set_mark(self.is_marked());
        self.free();
        plain
    }
}
