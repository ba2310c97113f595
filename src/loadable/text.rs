//! The strings of modules. Threads hold and free them without the lock, so their counts are atomic.

use std::cell::Cell;
use std::ffi::c_void;
use std::ops::Deref;
use std::ptr::NonNull;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::heap::{self, Block};

/// Its bytes follow it in the same block until they grow. A zero follows them, since modules rely on that.
pub struct Text {
    references: AtomicU32,
    has_grown: Cell<bool>,
    /// The size of its own block, unless that is too large for this field.
    block_bytes: Option<u8>,
    start: Cell<*mut u8>,
    length: Cell<usize>,
}

/// One reference to a [`Text`]. As a parameter or result of the API it passes that reference on.
#[repr(transparent)]
pub struct Held(NonNull<Text>);

// SAFETY: a text changes only while it has one reference.
unsafe impl Send for Held {}
// SAFETY: as for `Send`.
unsafe impl Sync for Held {}

impl Held {
    #[inline]
    pub fn new(bytes: impl AsRef<[u8]>) -> Held {
        let bytes = bytes.as_ref();
        let whole_bytes = size_of::<Text>() + bytes.len() + 1;
        let block_bytes = u8::try_from(whole_bytes).ok();
        let text = block_bytes
            .map_or_else(|| heap::allocate(whole_bytes), heap::allocate_small)
            .as_ptr()
            .cast::<Text>();
        // SAFETY: the block is new, aligned for anything, and has room for both.
        unsafe {
            let start = text.add(1).cast::<u8>();
            heap::write_terminated(start, bytes);
            text.write(Text {
                references: 1.into(),
                has_grown: false.into(),
                block_bytes,
                start: start.into(),
                length: bytes.len().into(),
            });
            Held(NonNull::new_unchecked(text))
        }
    }
}

impl Text {
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        // SAFETY: these bytes are initialized, and stay until `append` or `trim`.
        unsafe { std::slice::from_raw_parts(self.start.get(), self.length.get()) }
    }

    #[inline]
    pub fn hold(&self) -> Held {
        self.references.fetch_add(1, Ordering::Relaxed);
        Held(self.into())
    }

    /// False if it is shared.
    pub fn append(&self, more: &[u8]) -> bool {
        if self.references.load(Ordering::Acquire) > 1 {
            return false;
        }
        let length = self.length.get() + more.len();
        let outgrown = (length >= self.grown_bytes()).then(|| self.move_to(length + length / 2 + 1));
        // SAFETY: the block has room for the new length and a zero. `more` may be in the old one, which is still alive.
        unsafe { heap::write_terminated(self.start.get().add(self.length.replace(length)), more) };
        outgrown.into_iter().for_each(|block| heap::free(block));
        true
    }

    /// Frees the room that `append` has reserved, unless it is shared.
    pub fn trim(&self) {
        if self.has_grown.get() && self.references.load(Ordering::Acquire) == 1 {
            heap::free(self.move_to(self.length.get() + 1));
        }
    }

    /// Moves the bytes to a new block with this room. Returns the block that they had to themselves, or null.
    fn move_to(&self, room_bytes: usize) -> Block {
        assert!(room_bytes > self.length.get(), "a zero follows the bytes");
        let (old, new) = (self.grown(), heap::allocate(room_bytes).as_ptr().cast());
        // SAFETY: the block is larger than the bytes.
        unsafe { heap::write_terminated(new, self.bytes()) };
        self.start.set(new);
        self.has_grown.set(true);
        // SAFETY: this text owned it, and no longer refers to it.
        unsafe { Block::from_raw(old) }
    }

    /// The block that the bytes have to themselves, or null.
    fn grown(&self) -> *mut c_void {
        if self.has_grown.get() { self.start.get().cast() } else { std::ptr::null_mut() }
    }

    fn grown_bytes(&self) -> usize {
        // SAFETY: this text keeps it alive, and it is only measured.
        unsafe { Block::from_raw(self.grown()) }.usable_bytes()
    }

    pub fn memory_bytes(&self) -> usize {
        // SAFETY: a text exists only at the start of a block, which is only measured.
        let own = unsafe { Block::from_raw(std::ptr::from_ref(self).cast_mut().cast()) };
        own.usable_bytes() + self.grown_bytes()
    }
}

impl Deref for Held {
    type Target = Text;

    #[inline]
    fn deref(&self) -> &Text {
        // SAFETY: this reference keeps it alive.
        unsafe { self.0.as_ref() }
    }
}

impl Clone for Held {
    fn clone(&self) -> Held {
        self.hold()
    }
}

impl Drop for Held {
    #[inline]
    fn drop(&mut self) {
        if self.references.fetch_sub(1, Ordering::AcqRel) == 1 {
            // SAFETY: this was the last reference to the text, which owns both blocks.
            let (own, grown) =
                unsafe { (Block::from_raw(self.0.as_ptr().cast()), Block::from_raw(self.grown())) };
            if self.has_grown.get() {
                heap::free(grown);
            }
            match self.block_bytes {
                Some(bytes) => heap::free_small(own, bytes),
                None => heap::free(own),
            }
        }
    }
}
