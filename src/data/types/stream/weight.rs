//! What the parts of a stream take in memory.
//!
//! The memory of the standard library's `BTreeMap` is estimated, so that no element has to be visited.

use crate::types::size_class;

/// What a named part of a stream takes in memory and in time to free.
pub trait Weight {
    /// Bytes allocated, by size class, without its own `size_of`.
    fn memory_bytes(&self) -> usize;
    /// The number of elements, which says how long freeing it takes.
    fn elements(&self) -> usize;
    /// Frees up to `elements` elements. Returns true when the rest can be dropped at once.
    fn dismantle(&mut self, elements: usize) -> bool;
}

/// Bytes allocated for a part and its name.
pub(super) fn weight<T: Weight>(name: &[u8], part: &T) -> usize {
    size_class(name.len()) + size_class(size_of::<T>()) + part.memory_bytes()
}

/// The capacity of a node of the map. Nodes usually hold six entries after adding in ascending order, as with
/// stream IDs.
const NODE_ENTRIES: usize = 11;
const NODE_ENTRIES_USUAL: usize = 6;
/// The parent pointer and two counters.
const NODE_HEAD_BYTES: usize = 12;
const CHILDREN_BYTES: usize = 12 * size_of::<usize>();

/// Bytes allocated, by size class, for a map with `len` entries of `entry_bytes` bytes.
#[inline]
pub(super) const fn map_bytes(len: usize, entry_bytes: usize) -> usize {
    let node = NODE_HEAD_BYTES + NODE_ENTRIES * entry_bytes;
    match len {
        0 => 0,
        1..=NODE_ENTRIES => size_class(node),
        _ => {
            let leaves = len.div_ceil(NODE_ENTRIES_USUAL);
            let inner = leaves.div_ceil(NODE_ENTRIES_USUAL);
            leaves * size_class(node) + inner * size_class(node + CHILDREN_BYTES)
        }
    }
}
