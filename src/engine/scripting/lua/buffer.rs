//! Bytes that a library collects. The first are on the machine's stack, and more in a block of Lua. So they count
//! against the script's budget, and nothing is lost when Lua raises an error.
#![allow(unsafe_code)]

use std::ffi::c_int;
use std::mem::MaybeUninit;

use mlua::ffi;

use super::frame::Frame;

/// Most texts fit into this without growing.
const FIRST_BYTES: usize = 3072;

pub(super) struct Buffer<'a> {
    pub frame: Frame<'a>,
    /// The place on Lua's stack that keeps the block alive.
    at: c_int,
    start: *mut u8,
    length: usize,
    capacity: usize,
}

impl Frame<'_> {
    /// Lends an empty buffer, for which one value is pushed.
    #[inline]
    pub fn with_buffer<R>(self, fill: impl FnOnce(&mut Buffer<'_>) -> R) -> R {
        let mut first = MaybeUninit::<[u8; FIRST_BYTES]>::uninit();
        self.push(|slot| slot.nil());
        let start = first.as_mut_ptr().cast();
        fill(&mut Buffer { frame: self, at: self.count(), start, length: 0, capacity: FIRST_BYTES })
    }

    /// Pushes the string that `fill` writes, above the buffer's value. Returns 1.
    #[inline]
    pub fn push_written(self, fill: impl FnOnce(&mut Buffer<'_>)) -> c_int {
        self.with_buffer(|buffer| {
            fill(buffer);
            self.push_text(buffer)
        })
    }
}

impl std::ops::Deref for Buffer<'_> {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        // SAFETY: the first `length` bytes have been written.
        unsafe { std::slice::from_raw_parts(self.start, self.length) }
    }
}

impl Buffer<'_> {
    pub fn clear(&mut self) {
        self.length = 0;
    }

    #[inline]
    pub fn push(&mut self, byte: u8) {
        self.extend([byte]);
    }

    #[inline]
    pub fn extend<const N: usize>(&mut self, bytes: [u8; N]) {
        self.extend_from_slice(&bytes);
    }

    #[inline]
    pub fn extend_from_slice(&mut self, bytes: &[u8]) {
        self.reserve(bytes.len());
        // SAFETY: there is room, and `bytes` cannot be borrowed from this buffer.
        unsafe { self.start.add(self.length).copy_from_nonoverlapping(bytes.as_ptr(), bytes.len()) };
        self.length += bytes.len();
    }

    /// Repeats the content until it has this length.
    pub fn repeat_to(&mut self, length: usize) {
        self.reserve(length.saturating_sub(self.length));
        while (1..length).contains(&self.length) {
            let count = self.length.min(length - self.length);
            // SAFETY: there is room up to `length`, and the bytes that are copied end where their copy begins.
            unsafe { self.start.add(self.length).copy_from_nonoverlapping(self.start, count) };
            self.length += count;
        }
    }

    #[inline]
    fn reserve(&mut self, bytes: usize) {
        if bytes > self.capacity - self.length {
            self.grow((self.length + bytes).max(2 * self.capacity));
        }
    }

    #[cold]
    fn grow(&mut self, capacity: usize) {
        self.frame.stack().reserve(1);
        // SAFETY: there is room for the new block, which is larger than the content. The old one lives until it is
        // replaced, and Lua never moves a block.
        unsafe {
            let start = ffi::lua_newuserdata(self.frame.state(), capacity).cast::<u8>();
            start.copy_from_nonoverlapping(self.start, self.length);
            ffi::lua_replace(self.frame.state(), self.at);
            (self.start, self.capacity) = (start, capacity);
        }
        self.frame.spend_much();
    }
}
