//! The limits for the length of small lists and of nodes, and for compression.

use crate::types::listpack::is_ambiguous;

/// The greatest length of a node in bytes, if `list-max-listpack-size` limits the number of elements.
const SAFE_BYTES_MAX: usize = 8192;
/// The greatest length of a node in bytes, for the values -1 to -5 of `list-max-listpack-size`.
const NODE_BYTES: [usize; 5] = [4096, 8192, 16384, 32768, 65536];
/// The bytes of a listpack that do not belong to its elements.
const LISTPACK_FRAME_BYTES: usize = 7;

/// The parameters `list-max-listpack-size` and `list-compress-depth`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The most bytes of a node.
    bytes_max: usize,
    /// The most elements of a node. `u32::MAX` if only bytes are limited.
    count_max: u32,
    /// The number of nodes at each end that are not compressed. 0 means that no node is compressed.
    depth: u32,
}

impl Limits {
    /// Makes the limits from the values of the two parameters. `size` is the most elements of a node, or a
    /// value from -1 to -5 for one of five sizes in bytes. `depth` is the number of nodes at each end that
    /// are not compressed, or 0 for no compression.
    #[inline]
    pub fn new(size: i64, depth: u32) -> Limits {
        let (bytes_max, count_max) = match size {
            0.. => (SAFE_BYTES_MAX, size.clamp(1, i64::from(u32::MAX - 1)) as u32),
            _ => (NODE_BYTES[(-1 - size).min(4) as usize], u32::MAX),
        };
        Limits { bytes_max, count_max, depth }
    }

    /// Whether a node may have this many bytes and elements.
    #[inline]
    pub(super) fn admit(self, bytes: usize, count: usize) -> bool {
        bytes <= self.bytes_max && count <= self.count_max as usize
    }

    /// Whether two nodes with this many bytes and elements together may be merged.
    pub(super) fn admit_both(self, bytes: usize, count: usize) -> bool {
        self.admit(bytes - LISTPACK_FRAME_BYTES, count)
    }

    /// Whether a large list is short enough to become small again. This limit is well below the other one, so
    /// that a list does not change its form all the time.
    #[inline]
    pub(super) fn admit_return(self, bytes: usize, count: usize) -> bool {
        // If the elements are limited, the bytes do not matter here: nodes have a limit of their own.
        let bytes_max = if self.count_max == u32::MAX { self.bytes_max / 2 } else { usize::MAX };
        bytes <= bytes_max && count <= self.count_max as usize / 2
    }

    /// Whether a text of this many bytes gets a node of its own. An ambiguous one does, so that no server misreads the node.
    #[inline]
    pub(super) fn is_large(self, bytes: usize) -> bool {
        bytes > self.bytes_max || is_ambiguous(bytes)
    }

    /// A node of more bytes is split, even if its elements were only replaced by longer ones.
    pub(super) fn divide_from_bytes(self) -> usize {
        self.bytes_max * 4
    }

    #[inline]
    pub(super) fn depth(self) -> usize {
        self.depth as usize
    }
}
