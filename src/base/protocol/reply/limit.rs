//! The limit on a reply. It is looked at when the output has to grow, so small replies do not pay for it.
//!
//! What does not fit is left out. The reply is then malformed, and the engine, which sets the limit, replaces it.

use super::Reply;

/// A smaller output grows like any vector.
const CHECKED_BYTES_MIN: usize = 64 << 10;
/// An error in place of a reply of this length would save nothing.
const ALWAYS_KEPT_BYTES: usize = 128;

#[doc(hidden)]
impl Reply<'_> {
    /// Lets the output grow up to this length.
    #[inline]
    pub fn set_limit(&mut self, position: usize) {
        self.limit = position;
    }

    /// Ends the limit, and forgets that it was reached.
    pub fn lift_limit(&mut self) {
        (self.limit, self.missing) = (usize::MAX, 0);
    }

    /// The bytes that may still be written.
    pub fn room_bytes(&self) -> usize {
        self.limit.saturating_sub(self.out.len())
    }

    /// The bytes that were left out.
    #[inline]
    pub fn missing_bytes(&self) -> usize {
        self.missing
    }

    /// Whether so many more bytes are within the limit. If not, they count as left out.
    pub fn admits(&mut self, bytes: usize) -> bool {
        if self.missing > 0 || bytes > self.room_bytes() {
            self.missing = self.missing.saturating_add(bytes);
        }
        self.missing == 0
    }

    /// Notices a reply from `start` on that has gone beyond the limit, into capacity that the output had already.
    #[inline]
    pub fn check_limit(&mut self, start: usize) {
        if self.out.len() > self.limit && self.out.len() > start + ALWAYS_KEPT_BYTES {
            self.missing = self.missing.max(1);
        }
    }

    /// Calls `append`, which adds at most so many bytes, if they fit.
    #[inline(always)]
    pub(super) fn write(&mut self, bytes: usize, append: impl FnOnce(&mut Vec<u8>)) {
        if self.reserve(bytes) {
            append(self.out);
        }
    }

    /// The loop ends with the comparison that `Vec::reserve` makes, so the compiler leaves that one out.
    #[inline(always)]
    pub(super) fn reserve(&mut self, bytes: usize) -> bool {
        while bytes > self.out.capacity().wrapping_sub(self.out.len()) {
            if !self.grow(bytes) {
                return false;
            }
        }
        true
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self, bytes: usize) -> bool {
        // Without a limit, no caller would notice that bytes are missing.
        if self.limit == usize::MAX || self.out.len() + bytes < CHECKED_BYTES_MIN {
            self.out.reserve(bytes);
            return true;
        }
        // At the limit a transaction still needs room for errors.
        let more = self.out.len().min(self.room_bytes() + self.out.len() / 32).max(bytes);
        if self.admits(bytes) && self.out.try_reserve_exact(more).is_err() {
            self.missing = bytes;
        }
        self.missing == 0
    }
}
