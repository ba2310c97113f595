//! Raw entries: creating, reading, rewriting and freeing them. Their layout is described in
//! [`super::layout`].
//!
//! The functions here rely on this for every [`RawEntry`]: it points at a live allocation made by
//! [`RawEntry::create`] or [`RawEntry::duplicate`]. The allocation has exactly the size class of the entry's
//! shape, and is initialised up to the entry's size. Callers of [`RawEntry::from_pointer`] promise it. It
//! ends with [`RawEntry::free`].
#![allow(unsafe_code)]

mod allocating;
mod compressed;
mod reallocating;

use std::marker::PhantomData;
use std::ptr::{self, NonNull};
use std::sync::Arc;

use super::heap::HeapParts;
use super::layout::{
    self, Cold, EMBEDDED, EXPIRY, HEAP, INT, KEY_LEN_AT, KIND, MARK, NOTHING, OBJECT, Shape, TAG_AT, WIDE,
};
use crate::types::value::{NewValue, Value};
use crate::types::{Payload, size_class};

/// Strings of at least this length are not copied when their entry is copied. Both entries share the string
/// until one of them changes it. The limit is lower in tests, because their strings are short.
const SHARED_BYTES_MIN: usize = if cfg!(test) { 500 } else { 16 * 1024 };

/// A value in the form in which it is written into an entry.
pub(super) enum Stored<'a, V> {
    /// An empty string in a table without access clocks. Nothing is stored for it, not even a length.
    Nothing,
    Int(i64),
    /// A cold kind, and where the value is.
    Cold(u8, Cold),
    Embedded(&'a [u8]),
    /// The tag and the bytes of a small object.
    Packed(u8, Vec<u8>),
    /// The tag and the bytes of a small object, borrowed.
    PackedRef(u8, &'a [u8]),
    Heap(Vec<u8>),
    /// A string that has other holders too, such as a copy of the entry.
    Shared(Arc<Vec<u8>>),
    Object(Box<V>),
}

impl<V: Payload> Stored<'_, V> {
    /// Packs an object into the entry if it is small. Otherwise the object gets an allocation of its own.
    pub(super) fn object(object: V) -> Self {
        match object.pack() {
            Ok((tag, bytes)) if bytes.len() <= layout::EMBEDDED_BYTES_MAX => Stored::Packed(tag, bytes),
            Ok((tag, bytes)) => Stored::Object(Box::new(V::unpack(tag, bytes))),
            Err(object) => Stored::Object(Box::new(object)),
        }
    }
}

impl<'a, V: Payload> From<NewValue<'a, V>> for Stored<'a, V> {
    #[inline]
    fn from(value: NewValue<'a, V>) -> Self {
        match value {
            NewValue::Int(number) => Stored::Int(number),
            NewValue::Bytes(b"") if !V::CLOCK => Stored::Nothing,
            NewValue::Bytes(bytes) if layout::embeds_string::<V>(bytes.len()) => Stored::Embedded(bytes),
            NewValue::Bytes(bytes) => Stored::Heap(bytes.to_vec()),
            NewValue::Heap(bytes) => Stored::Heap(bytes),
            NewValue::Object(object) => Stored::object(object),
        }
    }
}

impl<V> Stored<'_, V> {
    #[inline]
    fn kind(&self) -> u8 {
        match self {
            Stored::Nothing => NOTHING,
            Stored::Int(_) => INT,
            Stored::Cold(kind, _) => *kind,
            Stored::Embedded(_) => EMBEDDED,
            Stored::Packed(tag, _) | Stored::PackedRef(tag, _) => EMBEDDED | tag << TAG_AT,
            Stored::Heap(_) | Stored::Shared(_) => HEAP,
            Stored::Object(_) => OBJECT,
        }
    }

    /// Bytes that the value takes within the entry.
    #[inline]
    fn len(&self) -> usize {
        match self {
            Stored::Nothing => 0,
            Stored::Int(_) | Stored::Object(_) => 8,
            Stored::Cold(..) => size_of::<Cold>(),
            Stored::Embedded(bytes) => bytes.len(),
            Stored::Packed(_, bytes) => bytes.len(),
            Stored::PackedRef(_, bytes) => bytes.len(),
            Stored::Heap(_) | Stored::Shared(_) => size_of::<HeapParts>(),
        }
    }
}

/// A pointer to an entry. The code that holds it decides whether it also owns the entry.
pub(super) struct RawEntry<V> {
    at: NonNull<u8>,
    holds: PhantomData<*mut V>,
}

impl<V> Clone for RawEntry<V> {
    #[inline]
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for RawEntry<V> {}

impl<V: Payload> RawEntry<V> {
    /// Bytes of the flags, and of the access clock if there is one.
    const HEAD_BYTES: usize = if V::CLOCK { 4 } else { 1 };

    /// # Safety
    /// `at` must point to an entry of a table with payload `V`. The entry must stay alive for as long as the
    /// result is used.
    #[inline]
    pub(super) unsafe fn from_pointer(at: *mut u8) -> Self {
        // SAFETY: a pointer to a live allocation is not null.
        Self { at: unsafe { NonNull::new_unchecked(at) }, holds: PhantomData }
    }

    #[inline]
    pub(super) fn pointer(self) -> *mut u8 {
        self.at.as_ptr()
    }

    /// Creates an entry that belongs to no table yet.
    #[inline(always)]
    pub(super) fn create(
        key: &[u8],
        value: Stored<'_, V>,
        expiry: Option<i64>,
        clock: u32,
        mark: bool,
    ) -> Self {
        let shape = Shape::new(value.kind(), key.len(), value.len(), expiry.is_some(), mark);
        let entry = Self::allocate(shape);
        entry.write_head(shape, expiry, clock);
        // SAFETY: the new allocation has space for the key at this offset, and nothing else refers to it.
        unsafe { ptr::copy_nonoverlapping(key.as_ptr(), entry.part(shape.key_at()), key.len()) };
        entry.write_value(shape, value);
        entry
    }

    #[inline]
    fn part(self, offset: usize) -> *mut u8 {
        // SAFETY: every caller passes an offset, counted from the end of the head, that lies within the
        // entry. The head of this module says how large the allocation is.
        unsafe { self.at.as_ptr().add(Self::HEAD_BYTES + offset) }
    }

    #[inline]
    fn set_head(self, flags: u8, clock: u32) {
        // SAFETY: entries begin with their head and are aligned to 8; no reference is ever made to these
        // bytes.
        unsafe {
            if V::CLOCK {
                self.at.as_ptr().cast::<u32>().write(u32::from(flags) | clock << 8);
            } else {
                self.at.as_ptr().write(flags);
            }
        }
    }

    #[inline]
    pub(super) fn flags(self) -> u8 {
        const { assert!(1_u32.to_le() == 1, "the flags are the first byte of a head of four") };
        // SAFETY: every entry begins with its flags.
        unsafe { self.at.as_ptr().read() }
    }

    /// The access clock; 0 in tables without clocks.
    #[inline]
    pub(super) fn clock(self) -> u32 {
        if !V::CLOCK {
            return 0;
        }
        // SAFETY: every entry of such a table begins with a head of four bytes.
        unsafe { self.at.as_ptr().cast::<u32>().read() >> 8 }
    }

    #[inline]
    pub(super) fn set_clock(self, clock: u32) {
        self.set_head(self.flags(), clock);
    }

    #[inline]
    pub(super) fn is_marked(self) -> bool {
        self.flags() & MARK != 0
    }

    /// Whether the value is an object, packed or not.
    #[inline]
    pub(super) fn is_object(self) -> bool {
        layout::IS_OBJECT[usize::from(self.flags())]
    }

    #[inline]
    pub(super) fn cold(self) -> Option<Cold> {
        // SAFETY: the kind says what was written here.
        layout::is_cold(self.flags())
            .then(|| unsafe { self.part(self.shape().value_at()).cast::<Cold>().read() })
    }

    pub(super) fn set_mark(self, mark: bool) {
        let flags = self.flags() & !MARK | if mark { MARK } else { 0 };
        self.set_head(flags, self.clock());
    }

    #[inline]
    fn key_len(self, flags: u8) -> usize {
        let at = self.part(KEY_LEN_AT);
        if flags & WIDE == 0 {
            // SAFETY: the key length is one byte here.
            return usize::from(unsafe { at.read() });
        }
        // SAFETY: the key length is four bytes here.
        unsafe { at.cast::<u32>().read_unaligned() as usize }
    }

    #[inline(always)]
    fn shape(self) -> Shape {
        let flags = self.flags();
        let value_len = if flags & (KIND | WIDE) == EMBEDDED {
            // SAFETY: the length of an embedded value is in the byte before the key.
            usize::from(unsafe { self.part(layout::key_at(flags) - 1).read() })
        } else if flags & KIND == EMBEDDED {
            // SAFETY: in a wide entry it is in the two bytes before the key.
            usize::from(unsafe { self.part(layout::key_at(flags) - 2).cast::<u16>().read_unaligned() })
        } else if V::SLABS.is_some() && layout::is_compressed(flags) {
            self.compressed_value_len()
        } else {
            layout::fixed_value_len(flags)
        };
        Shape { flags, key_len: self.key_len(flags), value_len }
    }

    /// # Safety
    /// The entry must not be freed or rewritten during `'a`.
    #[inline]
    pub(super) unsafe fn key<'a>(self) -> &'a [u8] {
        let flags = self.flags();
        // SAFETY: the key's bytes are initialised, and the caller guarantees that they do not change.
        unsafe { std::slice::from_raw_parts(self.part(layout::key_at(flags)), self.key_len(flags)) }
    }

    #[inline]
    pub(super) fn expiry(self) -> Option<i64> {
        let flags = self.flags();
        if flags & EXPIRY == 0 {
            return None;
        }
        // SAFETY: the flags say that the eight bytes of an expiry are here.
        Some(unsafe { self.part(layout::expiry_at(flags)).cast::<i64>().read_unaligned() })
    }

    /// # Safety
    /// The entry must not be freed or rewritten during `'a`.
    #[inline(always)]
    pub(super) unsafe fn value<'a>(self) -> Value<'a, V::Ref<'a>>
    where
        V: 'a,
    {
        let shape = self.shape();
        let at = self.part(shape.value_at());
        // SAFETY: the kind says what was written here, and the caller guarantees that it does not change.
        unsafe {
            if shape.flags & KIND == EMBEDDED {
                let bytes = std::slice::from_raw_parts(at, shape.value_len);
                return match shape.flags >> TAG_AT {
                    0 => Value::Bytes(bytes),
                    tag => Value::Object(V::view_packed(tag, bytes)),
                };
            }
            match shape.flags & KIND {
                INT if V::CLOCK && layout::is_cold(shape.flags) => {
                    panic!("a cold value is fetched before it is used")
                }
                INT if !V::CLOCK && shape.value_len == 0 => Value::Bytes(b""),
                INT => Value::Int(at.cast::<i64>().read_unaligned()),
                HEAP if V::SLABS.is_some() && layout::is_compressed(shape.flags) => self.opened_value(),
                HEAP => {
                    let parts = at.cast::<HeapParts>().read_unaligned();
                    Value::Bytes(std::slice::from_raw_parts(parts.at, parts.len))
                }
                _ => Value::Object((*at.cast::<*mut V>().read_unaligned()).view()),
            }
        }
    }

    #[inline]
    fn write_head(self, shape: Shape, expiry: Option<i64>, clock: u32) {
        self.set_head(shape.flags, clock);
        // SAFETY: these parts lie within the entry's allocation, and no reference is ever made to them.
        unsafe {
            if shape.flags & WIDE == 0 {
                self.part(KEY_LEN_AT).write(shape.key_len as u8);
            } else {
                self.part(KEY_LEN_AT).cast::<u32>().write_unaligned(shape.key_len as u32);
            }
            if let Some(at_ms) = expiry {
                self.part(layout::expiry_at(shape.flags)).cast::<i64>().write_unaligned(at_ms);
            }
        }
    }

    #[inline(always)]
    fn write_value(self, shape: Shape, value: Stored<'_, V>) {
        let at = self.part(shape.value_at());
        // SAFETY: the shape was made from this value, so there is space for it. A `Stored::Embedded` never
        // points into a table, because code that rewrites an entry holds the table exclusively.
        unsafe {
            match value {
                Stored::Nothing => {}
                Stored::Cold(_, cold) => at.cast::<Cold>().write(cold),
                Stored::Int(number) => at.cast::<i64>().write_unaligned(number),
                Stored::Embedded(bytes) => self.write_embedded(shape, bytes),
                Stored::Packed(_, bytes) => self.write_embedded(shape, &bytes),
                Stored::PackedRef(_, bytes) => self.write_embedded(shape, bytes),
                Stored::Heap(bytes) => {
                    at.cast::<HeapParts>().write_unaligned(HeapParts::from_vec(bytes));
                }
                Stored::Shared(string) => {
                    at.cast::<HeapParts>().write_unaligned(HeapParts::from_arc(string));
                }
                Stored::Object(object) => at.cast::<*mut V>().write_unaligned(Box::into_raw(object)),
            }
        }
    }

    /// # Safety
    /// The shape must have space for `bytes`, and `bytes` must not lie within this entry.
    #[inline]
    unsafe fn write_embedded(self, shape: Shape, bytes: &[u8]) {
        // SAFETY: the caller guarantees it.
        unsafe {
            if shape.flags & WIDE == 0 {
                self.part(shape.key_at() - 1).write(bytes.len() as u8);
            } else {
                self.part(shape.key_at() - 2).cast::<u16>().write_unaligned(bytes.len() as u16);
            }
            ptr::copy_nonoverlapping(bytes.as_ptr(), self.part(shape.value_at()), bytes.len());
        }
    }

    /// Overwrites value and expiry, if the old and the new value lie within the entry and its size class stays the
    /// same. Otherwise it does nothing and returns false.
    #[inline(always)]
    pub(super) fn overwrite(self, value: &NewValue<'_, V>, expiry: Option<i64>) -> bool {
        match *value {
            NewValue::Int(number) => self.overwrite_with(Stored::Int(number), expiry),
            NewValue::Bytes(bytes) if !bytes.is_empty() && layout::embeds_string::<V>(bytes.len()) => {
                self.overwrite_with(Stored::Embedded(bytes), expiry)
            }
            _ => false,
        }
    }

    /// [`RawEntry::overwrite`] for a value that lies within its entry.
    #[inline(always)]
    pub(super) fn overwrite_with(self, value: Stored<'_, V>, expiry: Option<i64>) -> bool {
        let old = self.shape();
        let new = Shape::new(value.kind(), old.key_len, value.len(), expiry.is_some(), old.flags & MARK != 0);
        debug_assert!(new.flags & KIND < HEAP);
        let fits =
            old.flags & KIND < HEAP && (new.size() == old.size() || Self::class(new) == Self::class(old));
        if fits {
            self.write_over(old, new, value, expiry);
        }
        fits
    }

    /// Writes another value and expiry. Both shapes have the same size class, and the old value owns nothing.
    #[inline(always)]
    fn write_over(self, old: Shape, new: Shape, value: Stored<'_, V>, expiry: Option<i64>) {
        if new.key_at() != old.key_at() {
            // SAFETY: both ranges lie within the allocation.
            unsafe { ptr::copy(self.part(old.key_at()), self.part(new.key_at()), new.key_len) };
        }
        self.write_head(new, expiry, self.clock());
        self.write_value(new, value);
    }

    /// Overwrites value and expiry. The entry may move. Then the old pointer is invalid.
    #[inline]
    pub(super) fn replace(self, value: Stored<'_, V>, expiry: Option<i64>) -> Self {
        let old = self.shape();
        let mark = old.flags & MARK != 0;
        let new = Shape::new(value.kind(), old.key_len, value.len(), expiry.is_some(), mark);
        if Self::class(new) != Self::class(old) {
            // SAFETY: the key is copied before the entry is freed.
            let entry = Self::create(unsafe { self.key() }, value, expiry, self.clock(), mark);
            self.free();
            return entry;
        }
        self.drop_value(old);
        self.write_over(old, new, value, expiry);
        self
    }

    /// Changes the expiry. The entry may move. Then the old pointer is invalid.
    pub(super) fn set_expiry(self, expiry: Option<i64>) -> Self {
        let old = self.shape();
        let flags = old.flags & !EXPIRY | if expiry.is_some() { EXPIRY } else { 0 };
        let new = Shape { flags, ..old };
        if flags == old.flags {
            self.write_head(new, expiry, self.clock());
            return self;
        }
        let target = if Self::class(new) == Self::class(old) { self } else { Self::allocate(new) };
        let (from, to) = (layout::tail_at(old.flags), layout::tail_at(flags));
        // SAFETY: everything after the expiry has the same size in both shapes. `copy` allows the ranges to
        // overlap, as they do within one allocation.
        unsafe { ptr::copy(self.part(from), target.part(to), old.size() - from) };
        target.write_head(new, expiry, self.clock());
        if target.at != self.at {
            self.deallocate(old);
        }
        target
    }

    /// Takes the string out of a `HEAP` entry and leaves an empty one. `None` for other kinds.
    pub(super) fn take_heap(self) -> Option<Vec<u8>> {
        // SAFETY: the parts in the entry are replaced at once, so the string has only one owner.
        self.exchange_heap(Vec::new()).map(|parts| unsafe { parts.into_vec() })
    }

    /// Puts another string into a `HEAP` entry. Returns the parts of the old string, which the caller must
    /// turn back into a string or free.
    fn exchange_heap(self, bytes: Vec<u8>) -> Option<HeapParts> {
        let shape = self.shape();
        let at = self.part(shape.value_at()).cast::<HeapParts>();
        // SAFETY: the kind says that the parts of a string are here.
        layout::is_heap(shape.flags).then(|| unsafe {
            {
                let parts = at.read_unaligned();
                at.write_unaligned(HeapParts::from_vec(bytes));
                parts
            }
        })
    }

    /// Shares the string of a `HEAP` entry. The returned string never changes, whatever happens to the entry.
    /// `None` for other kinds.
    pub(super) fn share_heap(self) -> Option<Arc<Vec<u8>>> {
        let shape = self.shape();
        if !layout::is_heap(shape.flags) {
            return None;
        }
        let at = self.part(shape.value_at()).cast::<HeapParts>();
        // SAFETY: the parts of a string are here, and they are replaced at once. The string's bytes do not
        // move, so existing views of them stay valid.
        unsafe {
            let string = at.read_unaligned().into_arc();
            at.write_unaligned(HeapParts::from_arc(string.clone()));
            Some(string)
        }
    }

    /// Puts a string into a `HEAP` entry whose own string was taken.
    pub(super) fn put_heap(self, bytes: Vec<u8>) {
        let shape = self.shape();
        debug_assert!(layout::is_heap(shape.flags));
        self.write_value(shape, Stored::Heap(bytes));
    }

    /// Takes the object out and leaves the integer 0, which has the same size. `None` for other kinds.
    pub(super) fn take_object(self) -> Option<Box<V>> {
        let shape = self.shape();
        if shape.flags & KIND != OBJECT {
            return None;
        }
        // SAFETY: the pointer of a Box is here. The entry stops being an object at once, so the Box has only
        // one owner.
        let object = unsafe { Box::from_raw(self.part(shape.value_at()).cast::<*mut V>().read_unaligned()) };
        self.set_head(shape.flags & !KIND | INT, self.clock()); // no tag to clear: only embedded objects have one
        self.write_value(self.shape(), Stored::Int(0));
        Some(object)
    }

    /// The tag and the bytes of a small object. `None` for other values.
    ///
    /// # Safety
    /// The entry must not be freed or rewritten during `'a`.
    #[inline]
    pub(super) unsafe fn packed<'a>(self) -> Option<(u8, &'a [u8])> {
        let shape = self.shape();
        let tag = shape.flags >> TAG_AT;
        if shape.flags & KIND != EMBEDDED || tag == 0 {
            return None;
        }
        // SAFETY: the tag says that an object's bytes are embedded here, and the caller guarantees that they
        // do not change.
        Some((tag, unsafe { std::slice::from_raw_parts(self.part(shape.value_at()), shape.value_len) }))
    }

    /// The bytes of a string or a small object. Empty for other values.
    ///
    /// # Safety
    /// The entry must not be freed or rewritten during `'a`.
    #[inline]
    pub(super) unsafe fn contents<'a>(self) -> &'a [u8] {
        let shape = self.shape();
        let embedded =
            (self.part(shape.value_at()), if shape.flags & KIND == EMBEDDED { shape.value_len } else { 0 });
        let (at, len) = self.heap_parts().map_or(embedded, |parts| (parts.at, parts.len));
        // SAFETY: these bytes are initialised, and the caller guarantees that they do not change.
        unsafe { std::slice::from_raw_parts(at, len) }
    }

    /// The object of an `OBJECT` entry, to be changed.
    ///
    /// # Safety
    /// The caller must hold the entry exclusively during `'a`.
    #[inline]
    pub(super) unsafe fn object_mut<'a>(self) -> Option<&'a mut V> {
        let flags = self.flags();
        let at = || self.part(layout::key_at(flags) + self.key_len(flags));
        // SAFETY: the pointer of a Box is here, and the caller holds the entry exclusively.
        (flags & KIND == OBJECT).then(|| unsafe { &mut *at().cast::<*mut V>().read_unaligned() })
    }

    /// Bytes allocated for the entry and its value, by size class.
    #[inline]
    pub(super) fn memory_bytes(self) -> usize {
        let shape = self.shape();
        Self::class(shape) + if shape.flags & KIND >= HEAP { self.outside_bytes(shape) } else { 0 }
    }

    /// The bytes of the value alone.
    #[inline]
    pub(super) fn value_bytes(self) -> usize {
        let shape = self.shape();
        if shape.flags & KIND >= HEAP && !self.is_compressed() {
            self.outside_bytes(shape)
        } else {
            shape.value_len
        }
    }

    fn outside_bytes(self, shape: Shape) -> usize {
        let at = self.part(shape.value_at());
        // SAFETY: the kind says what was written here.
        unsafe {
            match shape.flags & KIND {
                HEAP if self.is_compressed() => 0,
                HEAP => size_class(at.cast::<HeapParts>().read_unaligned().capacity()),
                _ => size_class(size_of::<V>()) + (*at.cast::<*mut V>().read_unaligned()).memory_bytes(),
            }
        }
    }

    pub(super) fn encoding(self) -> &'static str {
        if self.is_compressed() {
            return self.opened().encoding();
        }
        // SAFETY: the view does not outlive this call.
        let value = unsafe { self.value() };
        if self.flags() & KIND == HEAP { "raw" } else { value.encoding() }
    }

    /// Copies the entry. The copy belongs to no table and is not marked.
    pub(super) fn duplicate(self) -> Self {
        let shape = self.shape();
        let stored = match shape.flags & KIND {
            INT | EMBEDDED => None,
            HEAP if self.is_compressed() => None,
            // SAFETY: the reference does not outlive this expression.
            OBJECT => unsafe { self.object_mut() }.map(|object| Stored::Object(Box::new(object.clone()))),
            // SAFETY: the view does not outlive this expression.
            _ => match unsafe { self.value() } {
                Value::Bytes(bytes) if bytes.len() < SHARED_BYTES_MIN => Some(Stored::Heap(bytes.to_vec())),
                _ => self.share_heap().map(Stored::Shared),
            },
        };
        let copy = Self::allocate(shape);
        // SAFETY: both allocations have at least this size. Where the value owns memory, the copied pointer
        // is overwritten below.
        unsafe { ptr::copy_nonoverlapping(self.pointer(), copy.pointer(), Self::HEAD_BYTES + shape.size()) };
        if let Some(stored) = stored {
            copy.write_value(shape, stored);
        } else if self.is_compressed() {
            copy.hold(self.decompressor());
        }
        copy.set_mark(false);
        copy
    }

    #[inline]
    fn drop_value(self, shape: Shape) {
        if shape.flags & KIND == HEAP {
            if let Some(parts) = self.exchange_heap(Vec::new()) {
                // SAFETY: the entry owned these parts, and has others now.
                unsafe { parts.free() };
            } else if V::SLABS.is_some() {
                self.release_decompressor();
            }
        } else if shape.flags & KIND == OBJECT {
            drop(self.take_object());
        }
    }

    /// Frees the entry with its value.
    #[inline]
    pub(super) fn free(self) {
        let shape = self.shape();
        self.drop_value(shape);
        self.deallocate(shape);
    }
}
