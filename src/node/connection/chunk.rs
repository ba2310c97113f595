//! A piece of a connection's output: its own bytes, or a part of a string that it shares with the keyspace.

use std::ops::{Deref, Range};
use std::sync::Arc;

/// A piece of a connection's output.
#[derive(Debug)]
pub(super) enum Chunk {
    Own(Vec<u8>),
    /// Not a `Bytes`: making one of the keyspace's `Arc` would cost an allocation for each reply.
    Shared(Arc<Vec<u8>>, Range<usize>),
}

impl Default for Chunk {
    fn default() -> Chunk {
        Chunk::Own(Vec::new())
    }
}

impl Deref for Chunk {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match self {
            Chunk::Own(bytes) => bytes,
            Chunk::Shared(string, part) => &string[part.clone()],
        }
    }
}

impl Chunk {
    /// Memory in bytes. A shared string counts too, because only the connection holds it after its key is
    /// overwritten.
    #[inline]
    pub fn memory_bytes(&self) -> usize {
        match self {
            Chunk::Own(bytes) => bytes.capacity(),
            Chunk::Shared(_, part) => part.len(),
        }
    }

    /// Adds as many bytes as fit into the capacity, and returns the rest.
    pub fn fill<'b>(&mut self, bytes: &'b [u8]) -> &'b [u8] {
        let Chunk::Own(own) = self else { return bytes };
        let (now, later) = bytes.split_at(bytes.len().min(own.capacity() - own.len()));
        own.extend_from_slice(now);
        later
    }

    /// Releases unused capacity, because nothing will be added.
    pub fn shrink(&mut self) {
        if let Chunk::Own(own) = self {
            own.shrink_to_fit();
        }
    }

    /// The bytes as a vector; a shared string is copied.
    pub fn into_own(self) -> Vec<u8> {
        match self {
            Chunk::Own(own) => own,
            Chunk::Shared(..) => self.to_vec(),
        }
    }
}
