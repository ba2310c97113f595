//! What pure code asks of a file with direct I/O.

use std::sync::Arc;

/// Offsets and lengths of writes are multiples of this, on a real disk.
pub const WRITE_ALIGNMENT: usize = 4096;

/// An operation on such a file. Several run at a time, and end in any order.
#[derive(Clone, Debug)]
#[allow(missing_docs, reason = "offsets and lengths are in bytes")]
pub enum Operation {
    /// Reads exactly these bytes, which need no alignment. It is urgent if a client waits for it.
    Read { offset: u64, length: usize, is_urgent: bool },
    /// Writes all bytes.
    Write { offset: u64, bytes: Arc<Vec<u8>> },
    /// Reserves space, so that writes there do not find the disk full.
    Allocate { offset: u64, length: usize },
    /// Gives space back to the file system.
    Release { offset: u64, length: usize },
}

/// The bytes of a read. Other operations give none.
pub type Outcome = std::io::Result<Vec<u8>>;
