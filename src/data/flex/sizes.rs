//! The sizes of the file's parts.

use seawall_base::disk::WRITE_ALIGNMENT;
use seawall_base::tuned;

use super::extent::UNIT_BYTES;
use crate::types::block::{BlockRules, FileId};

const SEGMENT_BITS: u32 = 24;
/// A smaller value frees too little to be worth a read.
const VALUE_BYTES_MIN: usize = 64;
/// A list moves whole if it can: then its ends can be cold too, and all its reads are in the background.
const LIST_BYTES_MIN: usize = (1 << SEGMENT_BITS) / 2 + 1;
/// A shorter stream would free little beside its first and last node.
const STREAM_BYTES_MIN: usize = 32 << 10;

/// They stay the same while a process runs.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// A power of two, from 4 KB to 16 MB.
    pub segment_bytes: usize,
    /// Smaller values stay hot.
    pub value_bytes_min: usize,
}

impl Default for Sizes {
    fn default() -> Sizes {
        Sizes {
            segment_bytes: 1 << tuned!(SEGMENT_BITS, 12..=16),
            value_bytes_min: tuned!(VALUE_BYTES_MIN, 0..=8),
        }
    }
}

impl Sizes {
    /// The usual size of a write, and of a read in order.
    pub fn block_bytes(self) -> usize {
        self.segment_bytes / 16
    }

    /// Writes are padded to this. Compaction must gain more than its own padding wastes.
    pub(super) fn alignment(self) -> usize {
        (self.segment_bytes / 1024).clamp(UNIT_BYTES, WRITE_ALIGNMENT)
    }

    /// Larger values stay hot.
    pub fn value_bytes_max(self) -> usize {
        self.segment_bytes / 2
    }

    pub(super) fn block_rules(self, file: FileId) -> BlockRules {
        BlockRules {
            file,
            list_bytes_min: tuned!(LIST_BYTES_MIN, 0..=512).min(self.value_bytes_max() + 1),
            stream_bytes_min: tuned!(STREAM_BYTES_MIN, 0..=128).min(self.block_bytes()),
        }
    }

    /// A value can be larger in a record than in memory.
    pub(crate) fn record_bytes_max(self) -> usize {
        self.segment_bytes - self.alignment()
    }

    pub(crate) fn segment_of(self, offset: u64) -> usize {
        (offset >> self.segment_bytes.trailing_zeros()) as usize
    }

    pub(super) fn start_of(self, segment: usize) -> u64 {
        segment as u64 * self.segment_bytes as u64
    }
}
