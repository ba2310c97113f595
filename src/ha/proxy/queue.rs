//! A queue of bytes that are added at its end and taken from its front.

/// An empty queue keeps at most this much memory, since a proxy has several for each idle client.
const KEPT_BYTES: usize = 1024;

/// Its bytes lie in one piece.
#[derive(Clone, Debug, Default)]
pub struct ByteQueue {
    buffer: Vec<u8>,
    taken: usize,
}

impl ByteQueue {
    /// The buffer to which bytes may be appended.
    #[inline]
    pub fn end(&mut self) -> &mut Vec<u8> {
        &mut self.buffer
    }

    /// Removes the first bytes.
    #[inline]
    pub fn advance(&mut self, bytes: usize) {
        self.taken += bytes;
        if self.taken >= self.buffer.len().div_ceil(2) {
            self.buffer.drain(..self.taken);
            self.taken = 0;
            if self.buffer.capacity() > KEPT_BYTES.max(8 * self.buffer.len()) {
                self.buffer.shrink_to_fit();
            }
        }
    }

    /// The memory that it holds.
    pub fn memory_bytes(&self) -> usize {
        self.buffer.capacity()
    }
}

impl std::ops::Deref for ByteQueue {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        &self.buffer[self.taken..]
    }
}
