//! The work of a load that needs no parser, so that another thread can do it: the checksum, and decompression.

use std::sync::Arc;

use crate::dump::Decompressed;
use crate::dump::footer::Checksum;

/// Gets all chunks of a file in order, before the [`Loader`](super::Loader) does.
#[derive(Debug, Default)]
pub struct Preparer {
    checksum: Checksum,
}

/// What is known about a chunk before it is parsed.
#[derive(Debug)]
pub struct Preparation {
    pub(super) bytes: Arc<Vec<u8>>,
    /// Of all bytes before the chunk.
    pub(super) checksum: Checksum,
    pub(super) texts: Decompressed,
}

impl Preparer {
    /// Where the next chunk begins in the file.
    pub fn position(&self) -> u64 {
        self.checksum.bytes()
    }

    /// Takes the next chunk.
    pub fn prepare(&mut self, bytes: Vec<u8>) -> Preparation {
        let checksum = self.checksum.clone();
        self.checksum.add(&bytes);
        Preparation { texts: Decompressed::of(&bytes, self.position()), bytes: bytes.into(), checksum }
    }
}

impl Preparation {
    /// The chunk.
    pub fn bytes(&self) -> Arc<Vec<u8>> {
        self.bytes.clone()
    }

    /// Whether the file has the right checksum, which ends at this position within the chunk.
    pub(super) fn is_right(&self, end: u64) -> bool {
        let tail =
            end.checked_sub(self.checksum.bytes()).and_then(|length| self.bytes.get(..length as usize));
        // The CRC of bytes that end with their own CRC is zero.
        tail.is_some_and(|tail| self.checksum.value_with(tail) == 0)
    }
}
